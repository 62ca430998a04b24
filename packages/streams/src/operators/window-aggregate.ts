import { reopenedWarning } from '../drops.ts'
import type { Windowed } from '../formats.ts'
import { timeId } from '../state/ids.ts'
import { idMaker, keyOf, type Rows } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Handler, Node, Operator, TaskContext } from '../step.ts'
import type { WindowSpec } from '../windows.ts'
import { type Folding, foldingIn } from './aggregate.ts'
import { advanceWhenIdle } from './idle.ts'
import { forwardAt, forwardDue, sharedRows } from './table.ts'
import { firstOpenAt, WindowRetention } from './window-retention.ts'

/** One aggregate per key and window, for tumbling and hopping windows. */
export function aggregateWindows(spec: StoreSpec, windows: WindowSpec, how: Folding): Operator {
  const { sizeMs, advanceMs, emit } = windows
  return {
    type: `${windows.type} aggregate`,
    stores: [spec],
    time: windows.emit === 'close' ? 'delays' : 'follows',
    hasIdle: windows.idleMs !== null,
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
      const clock = task.time.clock(node)
      const closing = emit === 'close' ? new Closing(task, spec, windows, node, next) : null
      const retention = new WindowRetention(task, spec, windows, node)
      return [
        (key, value) => {
          if (key === null) return task.drop('no-key')
          if (value === null) return task.drop('no-value')
          const { timestampMs } = task.at
          const openFromMs = retention.firstOpenAt(clock.observe(timestampMs))
          let missed = 0
          const id = idOf(key)
          const firstMs = Math.floor(Math.max(0, timestampMs - sizeMs + advanceMs) / advanceMs) * advanceMs
          for (let start = firstMs; start <= timestampMs; start += advanceMs) {
            if (start < openFromMs || closing?.hasEmitted(start)) {
              missed++
              continue
            }
            const bucket = rows.bucket(timeId(start))
            const entry = rows.entry(bucket, id)
            const old = entry.value
            const result = old === null ? folding.first(value, key) : folding.add(old, value, key)
            const newestMs = Math.max(timestampMs, entry.timestampMs)
            rows.set(bucket, id, entry, result, newestMs)
            if (old === null) retention.added(start)
            if (closing === null) {
              const window: Windowed<unknown> = { key, start, end: start + sizeMs }
              forwardAt(task, next, newestMs, window, result, node.sendsOld ? old : null)
            }
          }
          closing?.heard()
          if (missed > 0) task.time.dropLate(node, key, value, missed)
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
  /** Call it for each record. */
  readonly heard: () => void

  constructor(task: TaskContext, spec: StoreSpec, windows: WindowSpec, node: Node, next: Handler) {
    const clock = task.time.clock(node)
    const { sizeMs, advanceMs, graceMs } = windows
    this.#task = task
    this.#spec = spec
    this.#windows = windows
    this.#rows = sharedRows(task, spec)
    this.#next = next
    this.#closed = task.note(`${spec.name} closed`)
    const close = () => this.#close(this.#firstOpenAt(clock.nowMs))
    clock.onAdvance(close)
    clock.holdOutput(nowMs => this.#firstOpenAt(nowMs))
    clock.closeAt(timestampMs => Math.floor(timestampMs / advanceMs) * advanceMs + sizeMs + graceMs)
    clock.onReturn(() => this.#reopen(Math.max(0, this.#firstOpenAt(clock.nowMs)), node))
    task.time.onEnd(node, { isFinal: true, emitNext: () => this.#closeNext() })
    this.heard = advanceWhenIdle(task, windows.idleMs, node, close)
  }

  /** A deployment with a longer grace period does not open a window again. */
  hasEmitted(startMs: number): boolean {
    return startMs < this.#closed.value
  }

  /** Opens the windows from `fromMs` on again, without the records from the future that they have emitted. */
  #reopen(fromMs: number, { name }: Node): void {
    if (fromMs >= this.#closed.value) return
    for (const { startMs, id } of this.#rows.windows(fromMs, this.#closed.value)) {
      const bucket = this.#rows.bucket(timeId(startMs))
      this.#rows.set(bucket, id, this.#rows.entry(bucket, id), null, -1)
      this.#task.warn(reopenedWarning(name))
    }
    this.#closed.value = fromMs
  }

  /** Returns the start of the earliest window that is open at a time. */
  #firstOpenAt(nowMs: number): number {
    return firstOpenAt(this.#windows, this.#windows.graceMs, nowMs)
  }

  /** Closes the earliest open window that has rows, and returns whether there was one. */
  #closeNext(): boolean {
    const startMs = this.#rows.firstWindowFrom(Math.max(0, this.#closed.value))
    if (startMs !== null) this.#close(startMs + this.#windows.advanceMs)
    return startMs !== null
  }

  /** Closes the windows that start before `beforeMs`. */
  #close(beforeMs: number): void {
    const { sizeMs } = this.#windows
    if (beforeMs <= Math.max(0, this.#closed.value)) return
    const fromMs = Math.max(0, this.#closed.value)
    this.#closed.value = beforeMs
    for (const { startMs, id, value, timestampMs } of this.#rows.windows(fromMs, beforeMs)) {
      const key = { key: keyOf(this.#spec.key, id), start: startMs, end: startMs + sizeMs }
      forwardDue(this.#task, this.#next, timestampMs, key, value, null)
    }
  }
}
