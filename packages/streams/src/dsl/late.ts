import { lateRecords } from '../operators/late.ts'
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
  const node = builder.add(lateRecords, [step])
  return builder.create.stream({ ...flow, node, key: key ?? plainText, isScattered: false })
}
