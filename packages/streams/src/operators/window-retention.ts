/**
 * Decides which tumbling and hopping windows still have their state, and so can take a record.
 *
 * A window is due when its grace period and its `keep` are over. With the extended grace period, it then stays for the
 * rest of a week, because a late record only causes another update. These overdue rows are limited in number, and the
 * oldest windows go first.
 *
 *     gone          overdue: up to a week, and up to the limit          within grace or keep
 *     ............|--------------------------------------------------|----------------------> the step's clock
 *                 the note `NAME gone`                               due
 *
 * The clock alone does not tell which windows are gone: that also depends on the limit, and on the grace period of
 * earlier deployments. So the task commits the boundary as a note. Without that note, as after release 0.7, or if
 * retention has shortened the changelog, only the windows within the plain grace period are known to be complete.
 *
 * Invariant: a window that has lost its rows takes no more records, unless the clock returns from the future.
 */
import { getOrInsert } from '@vivarium/platform/internal/base'
import { timeId, timeOf } from '../state/ids.ts'
import type { Rows } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Node, TaskContext } from '../step.ts'
import { CloseQueue } from '../time/close-queue.ts'
import type { StepClock } from '../time/step-clock.ts'
import type { WindowSpec } from '../windows.ts'
import { sharedRows } from './table.ts'

/** The steps of a task share this many overdue rows equally. */
export const maxOverdueRows = 100_000

export function goneNoteOf({ name }: Pick<Node, 'name'>): string {
  return `${name} gone`
}

/** Returns the start of the earliest window that a grace period keeps open at a time. */
export function firstOpenAt({ sizeMs, advanceMs }: WindowSpec, graceMs: number, nowMs: number): number {
  return Math.floor((nowMs - graceMs - sizeMs) / advanceMs) * advanceMs + advanceMs
}

/** Whether a step of a task has the extended grace period. */
export function hasExtendedGrace(step: Node, { nodes }: TaskContext): boolean {
  const takesLate = ({ operator, inputs }: Node) => operator.type === 'late' && inputs[0] === step
  return step.operator.stores?.[0]?.extendedRetentionMs !== undefined && !nodes.some(takesLate)
}

export class WindowRetention {
  readonly #windows: WindowSpec
  readonly #clock: StepClock
  readonly #rows: Rows
  readonly #store: StateStore
  readonly #graceMs: number
  /** The windows that start before this time are gone. */
  readonly #gone: { value: number }
  /** Null without the extended grace period. */
  readonly #maxOverdue: number | null
  #overdue = new RowCounts()
  /** `#overdue` covers the windows that start before this time. */
  #countedUntilMs = 0

  constructor(task: TaskContext, spec: StoreSpec, windows: WindowSpec, node: Node) {
    const clock = task.time.clock(node)
    const extended = task.nodes.filter(step => hasExtendedGrace(step, task))
    const isExtended = extended.includes(node)
    this.#windows = windows
    this.#clock = clock
    this.#rows = sharedRows(task, spec)
    this.#store = task.store(spec)
    this.#graceMs = isExtended ? spec.extendedRetentionMs! - windows.sizeMs : windows.graceMs
    this.#maxOverdue = isExtended ? maxOverdueRows / extended.length : null
    this.#gone = task.note(goneNoteOf(node))
    const firstCompleteAt = (nowMs: number) => Math.max(0, firstOpenAt(windows, windows.graceMs, nowMs))
    if (this.#gone.value < 0 || task.incompleteStores.has(spec.name))
      this.#gone.value = Math.max(this.#gone.value, firstCompleteAt(clock.expiryMs))
    clock.onReturn(() => {
      this.#gone.value = Math.min(this.#gone.value, firstCompleteAt(clock.nowMs))
      this.#overdue = new RowCounts()
      this.#countedUntilMs = 0
    })
    task.onFlush(() => this.#expire(task.time.isHeld))
  }

  /** Returns the start of the earliest window that takes records at a time. */
  firstOpenAt(nowMs: number): number {
    return Math.max(this.#gone.value, firstOpenAt(this.#windows, this.#graceMs, nowMs))
  }

  /** Call it when a window gets a new row. */
  added(startMs: number): void {
    if (startMs < this.#countedUntilMs) this.#overdue.add(startMs)
  }

  #expire(isHeld: boolean): void {
    const { sizeMs, advanceMs, retentionMs } = this.#windows
    const startAt = (ageMs: number) => Math.floor((this.#clock.expiryMs - ageMs) / advanceMs) * advanceMs
    let beforeMs = startAt(Math.max(retentionMs, sizeMs + this.#graceMs))
    if (this.#maxOverdue !== null && !isHeld) {
      this.#countOverdue(Math.max(beforeMs, this.#gone.value), startAt(retentionMs))
      beforeMs = this.#overdue.dropOldest(beforeMs, this.#maxOverdue)
    }
    if (beforeMs > this.#gone.value) this.#gone.value = beforeMs
    // A restore can bring back rows that are gone. Without a note, the boundary may lie within the period of `keep`.
    const expiredMs = Math.min(this.#gone.value, startAt(retentionMs))
    if (expiredMs > 0) this.#rows.expireBefore(expiredMs)
  }

  /** Counts the rows that have become overdue. They are rarely needed again, so they leave the cache. */
  #countOverdue(fromMs: number, dueMs: number): void {
    if (dueMs <= this.#countedUntilMs) return
    const uncountedMs = Math.min(Math.max(fromMs, this.#countedUntilMs), dueMs)
    for (const [id] of this.#store.scan(timeId(uncountedMs), timeId(dueMs))) this.#overdue.add(timeOf(id, 0))
    this.#countedUntilMs = dueMs
    this.#rows.evictBefore(dueMs)
  }
}

/** The number of rows in each window. */
class RowCounts {
  readonly #counts = new Map<number, { rows: number }>()
  readonly #starts = new CloseQueue<number>()
  #total = 0

  add(startMs: number): void {
    const count = getOrInsert(this.#counts, startMs, () => ({ rows: 0 }))
    if (count.rows++ === 0) this.#starts.push(startMs, '', startMs)
    this.#total++
  }

  /** Drops the windows before a time, and further ones until `maxRows` remain. Returns a time after all their starts. */
  dropOldest(beforeMs: number, maxRows: number): number {
    for (;;) {
      const startMs = this.#starts.take(this.#total > maxRows ? Number.POSITIVE_INFINITY : beforeMs)
      if (startMs === undefined) return beforeMs
      this.#total -= this.#counts.get(startMs)!.rows
      this.#counts.delete(startMs)
      beforeMs = Math.max(beforeMs, startMs + 1)
    }
  }
}
