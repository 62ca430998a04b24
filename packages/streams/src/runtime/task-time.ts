import type { TaskWatermark } from '../diagnostics.ts'
import type { Task, TaskHost } from '../task.ts'
import type { SubTopology } from '../topology.ts'
import { InputProgress, maxRecordsAhead } from './input-progress.ts'
import type { PartitionQueue } from './partition-queue.ts'
import { watermarkNotes } from './watermark-notes.ts'

/** A task warns when it has held back an input for this long. */
const warnAfterMs = 60_000

/** The progress of a running task in event time. */
export class TaskTime {
  readonly inputs: readonly InputProgress[]
  /** Whether the task exchanges watermarks with other tasks. */
  readonly isShared: boolean
  readonly #task: Task
  readonly #sub: SubTopology
  readonly #queues: readonly PartitionQueue[]
  readonly #host: TaskHost
  /** Null while no input is held back. */
  #warnAtMs: number | null = null

  constructor(task: Task, sub: SubTopology, queues: readonly PartitionQueue[], host: TaskHost) {
    const { watermarks } = task
    this.inputs = watermarks.inputs.map(input => new InputProgress(watermarks, input, queues))
    this.isShared = watermarks.inputs.some(({ domain }) => domain.writers.length > 0)
    this.#task = task
    this.#sub = sub
    this.#queues = queues
    this.#host = host
  }

  /** The lowest watermark of the task's inputs; null if the task uses no watermarks. */
  get watermark(): TaskWatermark | null {
    const existing = this.inputs.filter(({ queue }) => queue !== null)
    if (existing.length === 0 || !this.#task.watermarks.isEnabled) return null
    const { input, slowestWriter } = existing.reduce((a, b) =>
      b.input.watermarkMs < a.input.watermarkMs ? b : a,
    )
    return {
      timeMs: input.watermarkMs,
      topic: input.topic!,
      partition: this.#task.partition,
      upstreamTask: slowestWriter,
    }
  }

  /** Whether other tasks have yet to learn of this task's progress. */
  get hasNews(): boolean {
    const task = this.#task
    return (
      this.isShared &&
      task.watermarks
        .report()
        .entries()
        .some(([name, value]) => value > task.note(name).value)
    )
  }

  /** Advances the watermarks of the inputs, and holds back the inputs that are too far ahead. */
  advance(): void {
    for (const progress of this.inputs) progress.advance()
    this.holdBack()
  }

  /** Decides which inputs must wait for the slowest source. */
  holdBack(): void {
    const ahead = this.#inputsToHold().map(({ queue }) => queue!)
    for (const queue of this.#queues) queue.isHeldBack = ahead.includes(queue)
    if (ahead.length === 0) this.#warnAtMs = null
    else this.#warnIfStalled(ahead[0]!)
  }

  /**
   * A task takes its records in the order of their timestamps, so holding back one input stops the others too.
   * To avoid a deadlock, nothing is held back while the slowest source needs this task to go on.
   */
  #inputsToHold(): InputProgress[] {
    const ahead = this.inputs.filter(progress => progress.checkIfAhead())
    if (ahead.length === 0) return ahead
    const aheadMs = Math.max(...ahead.map(({ input }) => input.watermarkMs))
    for (const progress of this.inputs) progress.lookAhead(aheadMs, this.#host.wallClockMs)
    if (this.inputs.some(progress => progress.isAwaited(aheadMs))) return []
    return ahead.filter(progress => progress.checkIfAhead())
  }

  #warnIfStalled({ topic, partition }: PartitionQueue): void {
    const { wallClockMs } = this.#host
    this.#warnAtMs ??= wallClockMs + warnAfterMs
    if (wallClockMs < this.#warnAtMs) return
    this.#warnAtMs = Number.POSITIVE_INFINITY
    this.#host.warn(
      `holds back ${topic}-${partition}, which is ${maxRecordsAhead} records ahead of the slowest input. Find that input with \`vivarium streams\`, and check it for lag, an offline partition or an open transaction`,
    )
  }

  /** Writes the progress to the task's notes, and returns these notes. */
  report(): Map<string, number> {
    const topics = this.#sub.sources.flatMap(({ source }) => source!.topics)
    const notes = new Map([...this.#task.watermarks.report(), ...watermarkNotes(this.watermark, topics)])
    for (const [name, value] of notes) this.#task.note(name).value = value
    return notes
  }
}
