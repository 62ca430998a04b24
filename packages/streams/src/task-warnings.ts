import {
  type DropReason,
  dropWarning,
  jumpWarning,
  type LateRecord,
  lateWarning,
  suspiciousAheadMs,
} from './drops.ts'
import { LateNotes } from './late-notes.ts'
import type { Node, TaskContext } from './step.ts'
import type { TaskWatermarks } from './time/task-watermarks.ts'

/** A warning of the same kind is not repeated within this time. */
const warningIntervalMs = 600_000

/** The parts of a task that its warnings describe. */
interface Subject
  extends Pick<TaskContext, 'at' | 'wallClockMs' | 'streamTimeMs' | 'time' | 'note' | 'nodes'> {
  readonly watermarks: TaskWatermarks
}

/** Explains why a task drops records, without flooding the log. */
export class TaskWarnings {
  /** The record that set the stream time. */
  readonly newest = { topic: '', partition: 0, offset: -1 }
  readonly #task: Subject
  readonly #host: { warn(message: string): void }
  readonly #warnedAtMs = new Map<string, number>()
  /** The last record that was dropped as late without a known cause. */
  #unexplained: { step: Node; record: LateRecord } | null = null
  readonly #lateNotes: LateNotes

  constructor(task: Subject, host: { warn(message: string): void }) {
    this.#task = task
    this.#host = host
    const timed = task.nodes.filter(({ operator }) => operator.time !== undefined || operator.joinsTables)
    this.#lateNotes = new LateNotes(
      task,
      timed.map(({ name }) => name),
    )
  }

  warn(kind: string, message: () => string): void {
    const nowMs = this.#task.wallClockMs
    if (Math.abs(nowMs - (this.#warnedAtMs.get(kind) ?? Number.NEGATIVE_INFINITY)) < warningIntervalMs) return
    this.#warnedAtMs.set(kind, nowMs)
    this.#host.warn(message())
  }

  /** Warns of the current record. */
  dropped(reason: Exclude<DropReason, 'late'>): void {
    this.warn(reason, () => dropWarning(reason, this.#task.at))
  }

  /** Reports that the current record is late for a step. */
  late(step: Node): void {
    const { at, time, streamTimeMs, wallClockMs } = this.#task
    const { topic, partition, offset, timestampMs } = at
    const { nowMs } = time.clock(step)
    const record = { step: step.name, topic, partition, offset, timestampMs, nowMs }
    this.#lateNotes.add(step.name, nowMs - timestampMs)
    if (this.#blamesJump(step, record)) return
    this.#unexplained = { step, record }
    const isAhead = streamTimeMs > wallClockMs + suspiciousAheadMs
    this.warn(`${isAhead ? 'late since the future' : 'late'} ${step.name}`, () =>
      lateWarning(record, nowMs === streamTimeMs ? this.newest : null, wallClockMs),
    )
  }

  /** Call it regularly, because another task may report a jump after the record that it has made late. */
  explainLate(): void {
    const late = this.#unexplained
    if (late !== null && this.#blamesJump(late.step, late.record)) this.#unexplained = null
  }

  /** Returns whether a record that has jumped ahead explains why another is late, and warns if so. */
  #blamesJump(step: Node, late: LateRecord): boolean {
    const { watermarks, time, wallClockMs } = this.#task
    const jump = watermarks.jumpBefore(step)
    if (jump === null || jump.timestampMs <= late.timestampMs) return false
    if (jump.timestampMs > wallClockMs && !time.clock(step).isTentative) return false
    this.warn(`jump ${step.name}`, () => jumpWarning(late, jump, wallClockMs))
    return true
  }
}
