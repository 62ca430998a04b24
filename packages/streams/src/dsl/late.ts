import { lateRecords } from '../operators/late.ts'
import type { Node } from '../step.ts'
import { checkArguments } from './arguments.ts'
import { type Flow, plainText } from './builder.ts'
import type { Stream } from './stream.ts'

/** Returns the late records of the step `name`, which must be one of the windowed `aggregations` of `flow`. */
export function lateStream<K, V>(flow: Flow, aggregations: readonly string[], name: string): Stream<K, V> {
  checkArguments('late', { name })
  if (!aggregations.includes(name)) {
    const known = aggregations.map(aggregation => `'${aggregation}'`).join(', ')
    const fix = known === '' ? 'call count, reduce or aggregate on them first' : `they have ${known}`
    throw new TypeError(`late('${name}') names no aggregation of these windows; ${fix}`)
  }
  const { builder, key } = flow
  const step = builder.nodes.find(node => node.name === name && node.operator.time !== undefined)!
  const node = builder.add(lateRecords([0]), [step])
  return builder.create.stream({ ...flow, node, key: key ?? plainText, isScattered: false })
}

/** Returns the late records of any step. If `flow` feeds only one side of a join, returns those of that side. */
export function lateRecordsOf<K, V>(flow: Flow, name: string): Stream<K, V> {
  checkArguments('late', { name })
  const { builder, key } = flow
  const step = builder.nodes.find(node => node.name === name && node.operator.time !== undefined)
  if (step === undefined)
    throw new TypeError(
      `late('${name}') names no step that can drop a record as late; describe the join, window, versioned table or processor first`,
    )
  const isFed = (node: Node): boolean => {
    const writers = builder.nodes.filter(
      ({ sink }) => node.source?.internal && sink?.topic === node.source.topics[0],
    )
    return node === flow.node || [...node.inputs, ...writers].some(isFed)
  }
  const all = [...step.inputs.keys()]
  const own = all.filter(i => isFed(step.inputs[i]!))
  const node = builder.add(lateRecords(own.length > 0 ? own : all), [step])
  return builder.create.stream({ ...flow, node, key: key ?? plainText, value: null })
}
