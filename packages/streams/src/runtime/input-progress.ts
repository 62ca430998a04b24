import { Fifo } from '@vivarium/platform'
import type { TaskWatermarks, TimeInput } from '../watermarks/task-watermarks.ts'
import type { PartitionQueue } from './partition-queue.ts'

/**
 * A source partition is held back when this many of its processed records are ahead of the slowest source.
 * The limit counts records instead of time, because records take up state, and because a limit in time would
 * slow down a backlog that has few records in a long period.
 */
export const maxRecordsAhead = 100_000
/** A task checks whether an input is ahead after this many of the input's records. */
export const sampleEvery = 1_000
const maxTargets = 10_000

/** Ties the watermark of an input to the offsets of its partition. */
export class InputProgress {
  readonly input: TimeInput
  /** Null if the task has no such partition. */
  readonly queue: PartitionQueue | null
  /** For a repartition topic, the writing task with the lowest watermark. */
  slowestWriter: string | null = null
  /** The lowest watermark of the domain's source partitions in other tasks. */
  othersMs: number
  /** Whether a request for the end offset is in flight. */
  isAsking = false
  readonly #watermarks: TaskWatermarks
  /** The domain's source partitions in this task. */
  readonly #neighbours: readonly TimeInput[]
  /** Watermarks that take effect when the task reaches an offset. */
  readonly #targets = new Fifo<{ offset: number; timeMs: number }>()
  #lastTarget = { offset: -1, timeMs: -1 }
  /** Earlier watermarks that are still ahead of the slowest source, with the number of records taken by then. */
  readonly #samples = new Fifo<{ taken: number; timeMs: number }>()
  #sampledAt = 0

  constructor(watermarks: TaskWatermarks, input: TimeInput, queues: readonly PartitionQueue[]) {
    this.input = input
    this.queue = queues.find(({ topic }) => topic === input.topic) ?? null
    this.othersMs = input.domain.writers.length > 0 ? -1 : Number.POSITIVE_INFINITY
    this.#watermarks = watermarks
    this.#neighbours = watermarks.originsOf(input.domain)
  }

  /**
   * Whether the input may adopt a time from elsewhere. A source partition with unprocessed records advances
   * only with these.
   */
  get #mayAdopt(): boolean {
    const { input, queue } = this
    return !input.isOrigin || queue === null || (queue.head === null && !queue.isBehind)
  }

  /** Whether it is worth asking for the end offset, in order to advance to `timeMs`. */
  wants(timeMs: number): boolean {
    return (
      !this.isAsking && this.#mayAdopt && timeMs > Math.max(this.input.watermarkMs, this.#lastTarget.timeMs)
    )
  }

  /** Adds a target. `offset` must be an end offset that was requested after `timeMs` was known. */
  expect(timeMs: number, offset: number): void {
    if (this.#targets.length >= maxTargets) Object.assign(this.#lastTarget, { offset, timeMs })
    else {
      this.#lastTarget = { offset, timeMs }
      this.#targets.push(this.#lastTarget)
    }
  }

  /** Adopts the targets that the task has reached. */
  advance(): void {
    if (!this.#mayAdopt) return
    const targets = this.#targets
    const position = this.queue?.position ?? 0
    while (targets.length > 0 && targets.peek()!.offset <= position)
      this.#watermarks.advance(this.input, targets.shift()!.timeMs)
  }

  /** Samples the progress, and returns whether the input must wait. The slowest source never waits. */
  checkIfAhead(): boolean {
    const { input, queue } = this
    if (!input.isOrigin || queue === null || !this.#watermarks.isEnabled) return false
    const samples = this.#samples
    if (queue.taken >= this.#sampledAt + sampleEvery) {
      this.#sampledAt = queue.taken
      samples.push({ taken: queue.taken, timeMs: input.watermarkMs })
    }
    if (samples.length === 0) return false
    const slowestMs = Math.min(this.othersMs, ...this.#neighbours.map(({ watermarkMs }) => watermarkMs))
    while (samples.length > 0 && samples.peek()!.timeMs <= slowestMs) samples.shift()
    return samples.length > 0 && queue.taken - samples.peek()!.taken >= maxRecordsAhead
  }
}
