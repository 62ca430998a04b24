import { changeFormat, writeChanges } from '../operators/changes.ts'
import { internalSource, sink, source } from '../operators/stateless.ts'
import { type Flow, plainText, valueFormat } from './builder.ts'

/**
 * Repartitions by key through an internal topic, unless the records are already partitioned by key.
 * `isChange` is true if the records are table updates, each of which also carries the row's old value.
 */
export function repartitionIfNeeded(
  flow: Flow,
  name: string,
  options: { isChange?: boolean; partitions?: number | null; isForced?: boolean } = {},
): Flow {
  const { isChange, partitions = null, isForced } = options
  const { builder } = flow
  const key = builder.formats.forKeys(flow.key ?? plainText, name)
  if (!flow.isScattered && !isForced) return { ...flow, key }
  const topic = builder.internalTopic(name)
  const value = valueFormat(flow, name)
  const write = isChange ? writeChanges(topic, key, value) : sink(topic, key, value, {}, 'repartition')
  builder.add(write, [flow.node], { name: `${name}-repartition`, sink: topic })
  const read = internalSource(topic, key, isChange ? changeFormat(value) : value, partitions)
  const node = builder.add(isChange ? readChanges : source, [], { source: read })
  return { builder, node, key, value, isScattered: false }
}

/** Splits a change into the new and the old row. */
const readChanges = {
  type: 'source',
  build: (_task: unknown, next: (key: unknown, value: unknown, old: unknown) => void) => [
    (key: unknown, change: unknown) => {
      const { value, old } = change as { value: unknown; old: unknown }
      next(key, value, old)
    },
  ],
}
