import type { StoreSpec } from '../state/store-spec.ts'
import type { RecordInfo } from '../task-context.ts'
import type { Operator } from '../topology.ts'
import { type AnyStores, type OpenStores, openStore } from './processor-stores.ts'

export interface ProcessorContext<S extends AnyStores> {
  readonly stores: OpenStores<S>
  /** Stream time: the largest timestamp this task has seen. */
  readonly streamTimeMs: number
  readonly wallClockMs: number
}

export type Results<K, V> = Iterable<readonly [K, V]> | undefined

export interface ProcessorTimer<S extends AnyStores, K, V> {
  everyMs: number
  by: 'stream-time' | 'wall-clock'
  run(context: ProcessorContext<S>, nowMs: number): Results<K, V>
}

/** A user-defined processor, with state stores and timers. */
export function process<S extends AnyStores>(
  specs: ReadonlyMap<string, StoreSpec>,
  take: (
    value: never,
    key: never,
    context: ProcessorContext<S>,
    record: RecordInfo,
  ) => Results<unknown, unknown>,
  timers: readonly ProcessorTimer<S, unknown, unknown>[],
): Operator {
  return {
    type: 'process',
    stores: [...specs.values()],
    build: (task, next) => {
      const stores = Object.fromEntries([...specs].map(([name, spec]) => [name, openStore(task, spec)]))
      const context: ProcessorContext<S> = {
        stores: stores as OpenStores<S>,
        get streamTimeMs() {
          return task.streamTimeMs
        },
        get wallClockMs() {
          return task.wallClockMs
        },
      }
      const emit = (results: Results<unknown, unknown>) => {
        if (results === undefined) return
        for (const [key, value] of results) next(key, value, null)
      }
      for (const { everyMs, by, run } of timers)
        task.addTimer({ everyMs, by, run: nowMs => emit(run(context, nowMs)) })
      return [(key, value) => emit(take(value as never, key as never, context, task.at))]
    },
  }
}
