import { AsyncLocalStorage } from 'node:async_hooks'
import { setTimeout as delay } from 'node:timers/promises'
import { inspect } from 'node:util'
import { type BatchAttempt, errorCodes, type ReceivedRecord, ServerError } from '@vivarium/kafka-client'
import type { Connection } from '../client/connection.ts'
import { offsetOf } from '../common/checks.ts'
import { parseOffsets, topicOffsetsOf } from '../common/metadata.ts'
import { isRebalanceError, protocolErrorOf } from '../common/protocol-errors.ts'
import type { ConsumerRunConfig, EachBatchHandler, EachMessageHandler } from '../types/consumer.ts'
import {
  type KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNumberOfRetriesExceeded,
} from '../types/errors.ts'
import type { BatchProgress } from '../types/events.ts'
import type { Commits, Progress } from './commits.ts'
import { batchOf, messageOf, progressOf } from './messages.ts'

/** The group member as its deliveries see it. */
export interface Host {
  readonly connection: Connection
  readonly config: ConsumerRunConfig
  readonly commits: Commits
  readonly isRunning: boolean
  /** Whether a rebalance has waited so long that handlers should give up. */
  readonly isRebalanceOverdue: boolean
  /** Whether a seek waits for the handler of this partition. */
  isStale(progress: Progress): boolean
  isPaused(progress: Progress): boolean
  pause(progress: Progress): () => void
  seek(progress: Progress, offset: number): void
}

/** kafkajs retries no error of these kinds, because they are bugs of the program. */
const bugs = new Set(['RangeError', 'ReferenceError', 'SyntaxError', 'TypeError'])
const backoffStepMs = 50

/** The call of a handler in which the current code runs. */
const calls = new AsyncLocalStorage<{ host: Host; isOver: boolean }>()

export function isInHandlerOf(host: Host): boolean {
  const call = calls.getStore()
  return call?.host === host && !call.isOver
}

/** Gives the fetched records of one partition to `eachMessage` or `eachBatch`, with retries. */
export class Delivery {
  /** The offset after the last resolved record. */
  next: number
  readonly #host: Host
  readonly #progress: Progress
  readonly #records: readonly ReceivedRecord[]
  readonly #attempt: BatchAttempt

  constructor(host: Host, progress: Progress, records: readonly ReceivedRecord[], attempt: BatchAttempt) {
    this.#host = host
    this.#progress = progress
    this.#records = records
    this.#attempt = attempt
    this.next = records[0]!.offset
  }

  get #mustStop(): boolean {
    return this.#attempt.isInterrupted || this.#progress.isGone || this.#host.isStale(this.#progress)
  }

  /**
   * Delivers the records to the handler. Returns when all records have been marked as processed, or when the
   * remaining records must be fetched again. Rejects only with errors that must crash the consumer.
   */
  async run(): Promise<void> {
    for (let records = this.#records; records.length > 0 && !this.#mustStop; ) {
      const before = this.next
      const error = await this.#deliver(records)
      if (this.next > before) this.#progress.failures = 0
      await this.#host.commits.autoCommit()
      if (error !== null) await this.#backOff(error)
      if (this.next < before || (error === null && this.next === before)) return
      records =
        this.next >= this.#attempt.nextOffset ? [] : records.filter(({ offset }) => offset >= this.next)
    }
  }

  /** Returns the handler's error, or null. */
  async #deliver(records: readonly ReceivedRecord[]): Promise<Error | null> {
    const {
      connection,
      config: { eachMessage, eachBatch },
    } = this.#host
    const { topic, partition, offset } = records[0]!
    const { nextOffset, endOffset } = this.#attempt
    const progress = progressOf({ topic, partition, offset, nextOffset, endOffset }, records.length)
    const startMs = Date.now()
    const call = { host: this.#host, isOver: false }
    connection.emitter.emit('START_BATCH_PROCESS', progress)
    try {
      if (eachMessage) await calls.run(call, () => this.#eachMessage(eachMessage, records))
      else if (eachBatch) await calls.run(call, () => this.#eachBatch(eachBatch, records, progress))
    } catch (thrown) {
      const error =
        typeof (thrown as Error)?.message === 'string' ? (thrown as Error) : new Error(inspect(thrown))
      if (!isRebalanceError(error))
        connection.logger.error(`Error when calling ${eachMessage ? 'eachMessage' : 'eachBatch'}`, {
          topic,
          partition,
          offset: `${this.next}`,
          stack: error.stack,
          error,
        })
      return error
    } finally {
      call.isOver = true
    }
    connection.emitter.emit('END_BATCH_PROCESS', { ...progress, duration: Date.now() - startMs })
    return null
  }

  async #eachMessage(handler: EachMessageHandler, records: readonly ReceivedRecord[]): Promise<void> {
    const { commits } = this.#host
    const { topic, partition } = this.#progress
    for (let i = 0; i < records.length; i++) {
      const record = records[i]!
      const turn = this.#attempt.keepAlive()
      if (turn !== null) await turn
      if (this.#mustStop) return
      await handler({
        topic,
        partition,
        message: messageOf(record),
        heartbeat: this.#heartbeat,
        pause: this.#pause,
      })
      this.#resolve(i === records.length - 1 ? this.#attempt.nextOffset : record.offset + 1)
      if (commits.isDue) await commits.autoCommit()
    }
  }

  async #eachBatch(
    handler: EachBatchHandler,
    records: readonly ReceivedRecord[],
    progress: BatchProgress,
  ): Promise<void> {
    const host = this.#host
    const { commits } = host
    const lastOffset = records.at(-1)!.offset
    let isOver = false
    try {
      await handler({
        batch: batchOf(progress, records),
        resolveOffset: text => {
          const offset = offsetOf(text, -1)
          // The last message includes the transaction markers after it.
          const next = offset === lastOffset ? this.#attempt.nextOffset : offset + 1
          if (isOver) this.#resolveLate(next)
          else this.#resolve(next)
        },
        heartbeat: this.#heartbeat,
        pause: this.#pause,
        commitOffsetsIfNecessary: async offsets => {
          if (offsets || commits.isDue) await commits.commit(offsets ? parseOffsets(offsets) : undefined)
        },
        uncommittedOffsets: () => ({ topics: topicOffsetsOf(commits.uncommitted) }),
        isRunning: () => host.isRunning,
        isStale: () => host.isStale(this.#progress),
      })
    } finally {
      isOver = true
    }
    if (host.config.eachBatchAutoResolve !== false) this.#resolve(this.#attempt.nextOffset)
  }

  #resolve(next: number): void {
    if (!this.#host.isStale(this.#progress))
      this.#host.commits.resolve(this.#progress, next, Math.max(next - this.next, 0))
    this.next = next
  }

  /** Work that has outlived its handler can only move the partition forward. */
  #resolveLate(next: number): void {
    if (!this.#progress.isGone && next > (this.#progress.resolved ?? -1))
      this.#host.seek(this.#progress, next)
  }

  /** The client sends the heartbeats by itself, as long as the event loop gets its turns. */
  readonly #heartbeat = async (): Promise<void> => {
    await this.#attempt.keepAlive()
    if (this.#progress.isGone || this.#host.isRebalanceOverdue)
      throw protocolErrorOf(new ServerError(errorCodes.REBALANCE_IN_PROGRESS, 'heartbeat'))
  }

  readonly #pause = (): (() => void) => this.#host.pause(this.#progress)

  /** Waits before a retry. Throws if there is none. */
  async #backOff(error: Error): Promise<void> {
    if (isRebalanceError(error) && this.#mustStop) return
    if (!isRebalanceError(error) && ((error as KafkaJSError).retriable === false || bugs.has(error.name)))
      throw new KafkaJSNonRetriableError(error, { cause: error })
    // Pausing and throwing is the documented way to postpone a message.
    if (this.#host.isPaused(this.#progress)) return
    const { retry } = this.#host.connection
    const retryCount = this.#progress.failures++
    const retryTime = retry.backoffMs(retryCount)
    if (retryCount >= retry.retries)
      throw new KafkaJSNumberOfRetriesExceeded(error, { retryCount, retryTime })
    for (let leftMs = retryTime; leftMs > 0 && !this.#mustStop; leftMs -= backoffStepMs) {
      await this.#attempt.keepAlive()
      await delay(Math.min(leftMs, backoffStepMs))
    }
  }
}
