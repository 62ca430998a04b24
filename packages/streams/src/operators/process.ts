import type { RecordInfo } from '../record-info.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Operator, TaskContext, Timer } from '../step.ts'
import { endOfTimeMs } from '../time/endings.ts'
import { type AnyStores, type OpenStores, openStore } from './processor-stores.ts'
import { forwardDue } from './table.ts'

export interface ProcessorContext<S extends AnyStores> {
  readonly stores: OpenStores<S>
  /** Stream time: the largest timestamp this task has seen. Earlier records may still follow. */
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
  const hasTimeTimers = timers.some(({ by }) => by === 'stream-time')
  const usesTime = hasTimeTimers || specs.values().some(({ kind }) => kind === 'series')
  return {
    type: 'process',
    multiplies: true,
    ...(usesTime && { time: hasTimeTimers ? 'delays' : 'follows' }),
    stores: [...specs.values()],
    build: (task, next, node) => {
      const clock = usesTime ? task.time.clock(node) : null
      let isLate = false
      const onLate = () => {
        isLate = true
      }
      const stores = Object.fromEntries(
        [...specs].map(([name, spec]) => [name, openStore(task, spec, node, onLate)]),
      )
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
      const wasLate = () => {
        const result = isLate
        isLate = false
        return result
      }
      const scheduled = timers.map(({ everyMs, by, run }) => {
        const runAt = (nowMs: number) => {
          emit(run(context, nowMs))
          if (wasLate()) task.time.countLate(node)
        }
        return { everyMs, by, run: runAt }
      })
      for (const timer of scheduled)
        if (timer.by === 'stream-time') task.time.addClockTimer(timer, clock!)
        else task.addTimer(timer)
      task.time.onEnd(node, {
        isFinal: hasTimeTimers,
        finish: newestMs => runLast(task, scheduled, newestMs),
      })
      return [
        (key, value) => {
          clock?.observe(task.at.timestampMs)
          emit(take(value as never, key as never, context, task.at))
          if (wasLate()) task.time.dropLate(node, key, value)
        },
      ]
    },
  }
}

/** Runs each timer once at the end of the input, when stream time has no limit. The results get the newest timestamp. */
function runLast(task: TaskContext, timers: readonly Timer[], newestMs: number): void {
  for (const { by, run } of timers) {
    const nowMs = by === 'stream-time' ? endOfTimeMs : task.wallClockMs
    forwardDue(task, () => run(nowMs), Math.max(0, newestMs, task.streamTimeMs), null, null, null)
  }
}
