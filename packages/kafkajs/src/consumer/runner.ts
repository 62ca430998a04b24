import { setTimeout as delay } from 'node:timers/promises'
import type { PartitionOffset } from '@vivarium/kafka-client'
import { byTopic, partitionKey } from '@vivarium/kafka-client/internal'
import type { Connection } from '../client/connection.ts'
import { causesOf } from '../client/translate-errors.ts'
import { need } from '../common/checks.ts'
import { type KafkaJSError, KafkaJSNumberOfRetriesExceeded } from '../types/errors.ts'
import type { PausedTopic } from '../types/helpers.ts'
import type { TopicPartitions } from '../types/records.ts'
import { isInHandlerOf } from './delivery.ts'
import { Member, type Plan } from './member.ts'
import { Pauses } from './pauses.ts'

/** Carries out one call of `run`: starts a member of the group, and another one after each crash. */
export class Runner {
  /** Resolves at the first join, crash or stop. */
  readonly started: Promise<void>
  /** Resolves when no member runs, and none will. */
  readonly ended: Promise<void>
  /** Whether it has stopped, or has crashed for good. */
  isOver = false
  readonly #connection: Connection
  readonly #plan: Plan
  readonly #stopping = new AbortController()
  /** Settles when the present or next member has joined or ended. */
  #joined = Promise.withResolvers<void>()
  #member: Member | null = null
  /** Whether `restartOnFailure` is running, or has said no. */
  #isDeciding = false

  /** `subscribed` resolves when `topics` is complete. */
  constructor(
    connection: Connection,
    settings: Omit<Plan, 'pauses' | 'seeks' | 'setPaused'>,
    subscribed: Promise<unknown>,
  ) {
    this.#connection = connection
    this.#plan = { ...settings, pauses: new Pauses(), seeks: new Map(), setPaused: this.setPaused.bind(this) }
    this.started = this.#joined.promise
    this.ended = this.#run(subscribed)
  }

  async #run(subscribed: Promise<unknown>): Promise<void> {
    const { emitter, logger } = this.#connection
    const { signal } = this.#stopping
    const { groupId } = this.#plan.groupOptions
    while (!this.isOver) {
      logger.info('Starting', { groupId })
      const error = await this.#runMember(subscribed)
      this.#member = null
      emitter.emit('STOP')
      logger.info('Stopped', { groupId })
      const restart = error !== null && (await this.#crash(error))
      this.isOver = !restart
      if (error !== null) emitter.emit('CRASH', { error, groupId, restart })
      this.#joined.resolve()
      if (!restart) return
      this.#joined = Promise.withResolvers()
      const retryTime =
        (error as KafkaJSNumberOfRetriesExceeded).retryTime ?? this.#connection.retry.backoffMs(0)
      logger.error(`Restarting the consumer in ${retryTime}ms`, { retryTime, groupId })
      this.isOver = await delay(retryTime, false, { signal }).catch(() => true)
    }
    this.#joined.resolve()
  }

  /** Resolves to the error with which the member has crashed, or to null after `stop`. */
  async #runMember(subscribed: Promise<unknown>): Promise<Error | null> {
    const { signal } = this.#stopping
    const stopped = Promise.withResolvers<null>()
    const onStop = () => stopped.resolve(null)
    signal.addEventListener('abort', onStop)
    try {
      const cluster = await Promise.race([
        subscribed.then(() => (signal.aborted ? null : this.#connection.open())),
        stopped.promise,
      ])
      if (cluster === null) return null
      this.#connection.emitter.emit('CONNECT')
      if (signal.aborted) return null
      this.#member = new Member(this.#connection, cluster, this.#plan, this.#joined.resolve)
      return await this.#member.ended
    } catch (error) {
      return this.#connection.errorOf(error)
    } finally {
      signal.removeEventListener('abort', onStop)
    }
  }

  /** Disconnects, and returns whether to restart. */
  async #crash(error: Error): Promise<boolean> {
    const { emitter, logger, context } = this.#connection
    const { groupId, retry } = this.#plan.consumerConfig
    logger.error(`Crash: ${error.name}: ${error.message}`, { groupId, stack: causesOf(error).at(-1)?.stack })
    await this.#connection.close()
    emitter.emit('DISCONNECT')
    const origin = causesOf(error).findLast(cause => 'retriable' in cause) as KafkaJSError | undefined
    const isRetriable =
      causesOf(error).some(cause => cause instanceof KafkaJSNumberOfRetriesExceeded) || origin?.retriable
    if (!isRetriable || this.#stopping.signal.aborted) return false
    const { restartOnFailure = async () => true } = { ...context.config.retry, ...retry }
    this.#isDeciding = true
    try {
      if (!(await restartOnFailure(error))) return false
    } catch (failure) {
      logger.error('restartOnFailure has failed, so the consumer restarts', {
        groupId,
        error: (failure as Error)?.message,
      })
    }
    this.#isDeciding = false
    return !this.#stopping.signal.aborted
  }

  /**
   * Stops the consumer, and resolves when it has left the group. Does not wait for running handlers or for
   * `restartOnFailure`, because those callbacks may have called `stop` themselves, and waiting would then
   * deadlock.
   */
  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#member?.stop()
    if (this.#isDeciding) this.isOver = true
    else if (!this.isInHandler) await this.ended
  }

  get isInHandler(): boolean {
    return this.#member !== null && isInHandlerOf(this.#member)
  }

  setPaused(topics: readonly PausedTopic[], isPaused: boolean): void {
    this.#plan.pauses.set(topics, isPaused)
    this.#member?.steer()
  }

  get paused(): TopicPartitions[] {
    const paused = this.#member?.assignment.filter(partition => this.#plan.pauses.has(partition)) ?? []
    return byTopic('topic', paused)
  }

  seek(position: PartitionOffset): void {
    this.#plan.seeks.set(partitionKey(position), position)
    this.#member?.steer([position])
  }

  async commit(offsets: readonly PartitionOffset[]): Promise<void> {
    await this.#joined.promise
    need(this.#member !== null, 'The offsets are not committed, because the consumer has stopped')
    await this.#member.commits.commit(offsets)
  }
}
