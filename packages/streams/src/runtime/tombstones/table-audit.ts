/**
 * Deletes the rows of a table whose tombstones the task has missed.
 *
 * Compaction removes a tombstone after `delete.retention.ms`, a day by default. If an application is stopped, paused or
 * behind for longer, it never sees that tombstone, and its changelog would keep the row forever. So a task commits the
 * wall-clock time up to which it has read each table's topic. If that time is too long ago when further records arrive,
 * the task stops, has the topic's keys read (`topic-comparison.ts`), and deletes the rows that the topic lacks.
 *
 * Invariants:
 * - The task takes no record while an audit is pending, so nothing joins a deleted row.
 * - From the start of an audit to its last deletion, the note says that one is needed, so a crash repeats it.
 */
import { sharedRows } from '../../operators/table.ts'
import type { Id } from '../../state/ids.ts'
import { keyOf, readTime } from '../../state/rows.ts'
import type { Task } from '../../task.ts'
import type { PartitionQueue } from '../partition-queue.ts'
import type { TableOfTopic } from './tables-of-topics.ts'
import type { TopicComparison } from './topic-comparison.ts'
import type { TopicKeys } from './topic-keys.ts'

/** The note advances in steps of this size, so that an idle task rarely has to commit. */
const noteStepMs = 3_600_000
/** The value of the note while an audit is unfinished. Release 0.7 has committed no such note. */
const unfinished = 0
/** A running task that is less far behind needs no audit, whatever the topic's settings are. */
const minBehindMs = 60_000
const rowsPerScan = 1_000

export class TableAudit {
  readonly #task: Task
  readonly #table: TableOfTopic
  readonly #queue: PartitionQueue
  readonly #comparison: TopicComparison
  readonly #note: { value: number }
  readonly #stopping = new AbortController()
  /** The table has all deletions from before this wall-clock time; −1 if that is not known. */
  #completeUntilMs: number
  /** The position in the topic at the last poll. The queue skips a gap as soon as it has the record behind it. */
  #position: number
  /** How far the task may fall behind without an audit. */
  #maxBehindMs = minBehindMs
  #isComparing = false
  #failure: Error | null = null
  /** The topic's keys, the next row to compare, and the rows that wait to be deleted. */
  #sweep: { keys: TopicKeys; from: Id | null; stale: (readonly [Id, Buffer])[] } | null = null

  constructor(task: Task, table: TableOfTopic, queue: PartitionQueue, comparison: TopicComparison) {
    this.#task = task
    this.#table = table
    this.#queue = queue
    this.#comparison = comparison
    this.#position = queue.position
    this.#note = task.note(`tombstones:${table.step.name}`)
    this.#completeUntilMs = this.#note.value
    if (task.store(table.spec).isEmpty()) this.#completeUntil(task.wallClockMs)
    else if (this.#note.value === unfinished) this.#begin(null)
    else if (queue.position < queue.endOffset) this.#begin(queue.position)
  }

  get isPending(): boolean {
    return this.#isComparing || this.#sweep !== null
  }

  /** Call it before the task takes records. Throws if the topic cannot be read. */
  poll(): void {
    if (this.#failure !== null) throw this.#failure
    if (this.isPending) return
    const queue = this.#queue
    const isFarBehind = this.#task.wallClockMs - this.#completeUntilMs > this.#maxBehindMs
    if (isFarBehind && this.#position < queue.endOffset) return this.#begin(this.#position)
    this.#position = queue.position
    if (queue.readUntilMs() > this.#completeUntilMs) this.#completeUntil(queue.readUntilMs())
  }

  stop(): void {
    this.#stopping.abort()
  }

  #completeUntil(timeMs: number): void {
    this.#completeUntilMs = timeMs
    this.#note.value = Math.floor(timeMs / noteStepMs) * noteStepMs
  }

  /** `position` is the offset after the last processed record; null if that is no longer known. */
  #begin(position: number | null): void {
    const { partition, wallClockMs } = this.#task
    const completeUntilMs = this.#completeUntilMs
    const question = {
      table: this.#table,
      partition,
      position,
      completeUntilMs,
      signal: this.#stopping.signal,
    }
    this.#isComparing = true
    this.#note.value = unfinished
    this.#comparison.ask(
      question,
      ({ keys, retentionMs, isChecked }) => {
        this.#isComparing = false
        this.#maxBehindMs = Math.max(minBehindMs, retentionMs)
        this.#completeUntilMs = isChecked ? wallClockMs : completeUntilMs
        if (keys === null) this.#completeUntil(this.#completeUntilMs)
        else this.#sweep = { keys, from: '', stale: [] }
      },
      error => {
        this.#failure = error
      },
    )
  }

  /** Deletes up to `maxRows` rows that the topic lacks. Returns a measure of the work; 0 while it must wait. */
  run(maxRows: number): number {
    const sweep = this.#sweep
    if (sweep === null || this.#task.isBlocked) return 0
    if (sweep.stale.length > 0) {
      const rows = sweep.stale.splice(0, maxRows)
      for (const [id, stored] of rows) this.#delete(id, readTime(stored))
      return rows.length
    }
    if (sweep.from === null) {
      this.#sweep = null
      this.#completeUntil(this.#completeUntilMs)
      return 1
    }
    const { spec } = this.#table
    sharedRows(this.#task, spec).flush()
    const rows = this.#task.store(spec).scan(sweep.from, '\u{ffff}').take(rowsPerScan).toArray()
    sweep.stale = rows.filter(([id]) => !sweep.keys.has(id))
    sweep.from = rows.length < rowsPerScan ? null : `${rows.at(-1)![0]}\0`
    return 1
  }

  /** The time of the deletion is unknown. It follows the row, and must not be late for later steps. */
  #delete(id: Id, rowMs: number): void {
    const task = this.#task
    const { step, spec, topic } = this.#table
    const timestampMs = Math.max(rowMs, task.streamTimeMs, task.note('watermark').value)
    task.deleteRow(step, topic, keyOf(spec.key, id), timestampMs)
  }
}
