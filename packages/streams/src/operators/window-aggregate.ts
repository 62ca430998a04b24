import type { Windowed } from '../formats.ts'
import { timeId } from '../state/ids.ts'
import { idMaker, keyOf, type Rows } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { TaskContext } from '../task-context.ts'
import type { Handler, Operator } from '../topology.ts'
import type { WindowSpec } from '../windows.ts'
import { type Folding, foldingIn } from './aggregate.ts'
import { advanceWhenIdle } from './idle.ts'
import { forwardAt, forwardDue, sharedRows } from './table.ts'

/** One aggregate per key and window, for tumbling and hopping windows. */
export function aggregateWindows(spec: StoreSpec, windows: WindowSpec, how: Folding): Operator {
  const { sizeMs, advanceMs, graceMs, emit } = windows
  return {
    type: `${windows.type} aggregate`,
    stores: [spec],
    view: task => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      return window => {
        const { key, start } = window as Windowed<unknown>
        const entry = rows.entry(rows.bucket(timeId(start)), idOf(key))
        return entry.value === null ? null : entry
      }
    },
    build: (task, next, node) => {
      const folding = foldingIn(task, how)
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const time = task.note(`${spec.name} time`)
      const closing = emit === 'close' ? new Closing(task, spec, windows, rows, next) : null
      task.onFlush(() => {
        const expiredMs = time.value - windows.retentionMs
        if (expiredMs > 0) rows.expireBefore(Math.floor(expiredMs / advanceMs) * advanceMs)
      })
      return [
        (key, value) => {
          if (key === null) return task.drop('no-key')
          if (value === null) return task.drop('no-value')
          const { timestampMs } = task.at
          if (timestampMs > time.value) time.value = timestampMs
          const closedMs = time.value - graceMs
          const id = idOf(key)
          const firstMs = Math.floor(Math.max(0, timestampMs - sizeMs + advanceMs) / advanceMs) * advanceMs
          for (let start = firstMs; start <= timestampMs; start += advanceMs) {
            if (start + sizeMs <= closedMs) {
              task.drop('late')
              continue
            }
            const bucket = rows.bucket(timeId(start))
            const entry = rows.entry(bucket, id)
            const old = entry.value
            const result = old === null ? folding.first(value, key) : folding.add(old, value, key)
            const newestMs = Math.max(timestampMs, entry.timestampMs)
            rows.set(bucket, id, entry, result, newestMs)
            if (closing === null) {
              const window: Windowed<unknown> = { key, start, end: start + sizeMs }
              forwardAt(task, next, newestMs, window, result, node.sendsOld ? old : null)
            }
          }
          closing?.advance(closedMs)
        },
      ]
    },
  }
}

/** Emits the final result of each closed window, once. */
class Closing {
  readonly #task: TaskContext
  readonly #spec: StoreSpec
  readonly #windows: WindowSpec
  readonly #rows: Rows
  readonly #next: Handler
  /** Windows that start before this time have been emitted. */
  readonly #closed: { value: number }
  readonly #heard: () => void

  constructor(task: TaskContext, spec: StoreSpec, windows: WindowSpec, rows: Rows, next: Handler) {
    this.#task = task
    this.#spec = spec
    this.#windows = windows
    this.#rows = rows
    this.#next = next
    this.#closed = task.note(`${spec.name} closed`)
    const time = task.note(`${spec.name} time`)
    this.#heard = advanceWhenIdle(task, windows.idleMs, time, () => this.#close(time.value - windows.graceMs))
  }

  /** Closes windows that end at `closedMs` or before. */
  advance(closedMs: number): void {
    this.#heard()
    this.#close(closedMs)
  }

  #close(closedMs: number): void {
    const { sizeMs, advanceMs } = this.#windows
    const beforeMs = Math.floor((closedMs - sizeMs) / advanceMs) * advanceMs + advanceMs
    if (beforeMs <= Math.max(0, this.#closed.value)) return
    const fromMs = Math.max(0, this.#closed.value)
    this.#closed.value = beforeMs
    for (const { startMs, id, value, timestampMs } of this.#rows.windows(fromMs, beforeMs)) {
      const key = { key: keyOf(this.#spec.key, id), start: startMs, end: startMs + sizeMs }
      forwardDue(this.#task, this.#next, timestampMs, key, value, null)
    }
  }
}
