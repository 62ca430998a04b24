import { type Duration, toMs } from '../duration.ts'
import type { Format } from '../formats.ts'
import { type ProcessorContext, type ProcessorTimer, process, type Results } from '../operators/process.ts'
import type { AnyStores, StoreFormats, WindowStoreFormats } from '../operators/processor-stores.ts'
import type { RecordInfo } from '../record-info.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Builder, Flow } from './builder.ts'
import { repartitionIfNeeded } from './repartition.ts'

export interface ProcessorOptions<K, V, K2, W, S extends AnyStores> {
  stores?: S
  /** Processes a record and returns the results, if there are any. */
  process: (value: V, key: K, context: ProcessorContext<S>, record: RecordInfo) => Results<K2, W>
  timers?: readonly {
    every: Duration
    /** A stream-time timer follows the watermark, and a wall-clock timer follows the system clock. */
    by: 'stream-time' | 'wall-clock'
    run: (context: ProcessorContext<S>, nowMs: number) => Results<K2, W>
  }[]
  /** Format of the new keys, if they are not strings. */
  key?: Format<K2>
}

/**
 * Declares a key-value store for processors.
 *
 * @example const stores = { counts: store(text, int64) }
 */
export function store<K, V>(key: Format<K>, value: Format<V>): StoreFormats<K, V> {
  return { key, value }
}

/**
 * Declares a window store for processors, which keeps timestamped values per key for a retention period.
 *
 * @example const stores = { recent: windowStore(text, json<Order>(), { keep: '1h' }) }
 */
export function windowStore<K, V>(
  key: Format<K>,
  value: Format<V>,
  { keep }: { keep: Duration },
): WindowStoreFormats<K, V> {
  return { key, value, keepMs: toMs(keep) }
}

export function specOf(builder: Builder, name: string, formats: AnyStores[string]): StoreSpec {
  const { key, value } = formats
  if (!('keepMs' in formats)) return builder.store(name, 'key-value', key, value)
  return builder.store(name, 'series', key, value, { retentionMs: formats.keepMs })
}

export function addProcessor<K, V, K2, W, S extends AnyStores>(
  from: Flow,
  name: string,
  options: ProcessorOptions<K, V, K2, W, S>,
): Flow {
  const { builder } = from
  builder.claim(name)
  const flow = options.stores === undefined ? from : repartitionIfNeeded(from, name)
  const specs = new Map<string, StoreSpec>()
  for (const [own, formats] of Object.entries(options.stores ?? {})) {
    const { spec } = formats
    if (spec !== undefined && !builder.sharedStores.has(spec))
      throw new TypeError(
        `the store '${spec.name}' belongs to a different application than '${builder.applicationId}'`,
      )
    specs.set(own, spec ?? specOf(builder, `${name}-${own}`, formats))
  }
  const timers = (options.timers ?? []).map(({ every, by, run }) => ({ everyMs: toMs(every), by, run }))
  const operator = process<S>(
    specs,
    options.process as never,
    timers as ProcessorTimer<S, unknown, unknown>[],
  )
  const node = builder.add(operator, [flow.node], { name })
  return {
    builder,
    node,
    key: (options.key ?? null) as Format<unknown> | null,
    value: null,
    isScattered: true,
  }
}
