import { setMaxListeners } from 'node:events'
import { checkOffset } from '../../common/checks.ts'
import { KafkaError } from '../../common/errors.ts'
import type { ConsumerContext } from '../context.ts'
import { hangs, type Work } from '../poll-watchdog.ts'
import { type Position, signalOf } from '../progress/positions.ts'
import type { BatchAttempt } from './options.ts'

/** The loop as its attempts see it. */
export interface Loop extends Pick<ConsumerContext, 'watchdog' | 'timeSlicer'> {
  readonly isTransactional: boolean
  isActive(position: Position): boolean
  endOffsetOf(position: Position): number | null
}

/** Makes the signal only for programs that use it, because most records need none. */
export class RunningAttempt implements BatchAttempt {
  readonly failures: number
  readonly nextOffset: number
  /** The records before this offset are processed if the handler returns. */
  processedOffset: number
  readonly #loop: Loop
  readonly #position: Position
  readonly #work: Work
  #signal: AbortSignal | null = null
  #stopOffset = Number.POSITIVE_INFINITY

  constructor(loop: Loop, position: Position, nextOffset: number, failures: number, work: Work) {
    work.idleParts = 0
    work.isInProgram = true
    this.#work = work
    this.#loop = loop
    this.nextOffset = nextOffset
    this.processedOffset = nextOffset
    this.#position = position
    this.failures = failures
  }

  get signal(): AbortSignal {
    if (this.#signal === null) {
      this.#signal = signalOf(this.#position)
      // With concurrency by key, many calls listen to the signal of their partition.
      setMaxListeners(0, this.#signal)
    }
    return this.#signal
  }

  get endOffset(): number {
    return Math.max(this.#loop.endOffsetOf(this.#position) ?? 0, this.nextOffset)
  }

  get isInterrupted(): boolean {
    return !this.#loop.isActive(this.#position)
  }

  stopAt(offset: number): void {
    checkOffset('stopAt', { offset })
    if (this.#loop.isTransactional)
      throw new KafkaError('stopAt cannot be used with exactlyOnce, where a batch is processed as a whole')
    this.processedOffset = Math.min(Math.max(offset, this.#position.done), this.nextOffset)
    this.#stopOffset = offset
  }

  /** Notes that the consumer itself is working now, so that an outage of the brokers does not look like a hanging handler. */
  leaveProgram(): void {
    this.#work.isInProgram = false
  }

  /** Whether the handler has called `stopAt` with a lower offset. */
  hasStoppedBefore(offset: number): boolean {
    return this.#stopOffset < offset
  }

  keepAlive(): Promise<void> | null {
    const { watchdog, timeSlicer } = this.#loop
    if (watchdog.isStuck) watchdog.rest(this.#work)
    this.#work.idleParts = 0
    return timeSlicer.next()
  }

  /**
   * Whether the handler may have stopped early because its signal was aborted. Returns false for two kinds of
   * abort:
   * - An abort by `seek`, because the records are skipped anyway.
   * - An abort for exceeding `maxPollIntervalMs`. The handler's outcome must then count, or the record would
   *   be retried forever.
   */
  get isAborted(): boolean {
    return this.#signal?.aborted === true && this.#position.movedTo === null && !hangs(this.#work)
  }

  /**
   * Runs `work`. If the attempt is aborted, rejects with an error that aborts the transaction but does not
   * count as a failure of the record.
   */
  async unlessAborted(work: () => unknown): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!this.isAborted) throw error
    }
    if (this.isAborted) throw new KafkaError('the handler was aborted', { isRetriable: true })
  }
}
