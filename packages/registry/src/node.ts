import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { background, type Log } from '@vivarium/platform'
import { within } from '@vivarium/platform/internal/base'
import { errors } from './errors.ts'
import { type Change, unchanged } from './operations/change.ts'
import { ParsedSchemas } from './operations/parsed-schemas.ts'
import type { SchemaEnv } from './operations/schema-env.ts'
import type { Level, SchemaRecord } from './store/records.ts'
import { SchemaState } from './store/state.ts'
import { Election, type ElectionOptions, type Identity } from './topic/election.ts'
import { keepReplicated } from './topic/keep-replicated.ts'
import { SchemaLog } from './topic/schema-log.ts'
import { ClaimLostError, ReadOnlyError, SchemaWriter } from './topic/schema-writer.ts'

const stopTimeoutMs = 3_000

export interface NodeOptions extends ElectionOptions {
  readonly topic: string
  readonly replicationFactor: number
  readonly defaultLevel: Level
  /** Timeout for writing a change. */
  readonly timeoutMs: number
}

/** The result of a write, and the offset that an instance must reach to see it. */
export interface WriteResult<T> {
  readonly answer: T
  readonly offset: number
}

/**
 * One instance of the registry, without its HTTP layer. Every instance consumes the schemas topic, and the
 * leader also writes to that topic.
 */
export class RegistryNode {
  readonly env: SchemaEnv
  readonly #cluster: Cluster
  readonly #options: NodeOptions
  readonly #log: Log
  readonly #schemas: SchemaLog
  readonly #writer: SchemaWriter
  #election: Election | null = null
  #electing: Promise<void> | null = null
  /** The leader; null during an election. */
  #elected: Identity | null = null
  #isLeader = false
  #isClaimed = false
  #last: Promise<unknown> = Promise.resolve()
  /** Records of the write in progress that are not yet applied to the state. */
  #unread: readonly SchemaRecord[] = []
  readonly #waiting = new Set<() => void>()

  constructor(cluster: Cluster, options: NodeOptions, log: Log) {
    const state = new SchemaState()
    this.env = {
      state,
      parsed: new ParsedSchemas(state),
      defaultLevel: options.defaultLevel,
      warn: message => log.warn(message),
    }
    this.#cluster = cluster
    this.#options = options
    this.#log = log
    const reader = {
      apply: (record: SchemaRecord, timestampMs: number) => state.apply(record, timestampMs),
      forget: () => {
        state.clear()
        // The next claim waits until the whole topic has been read, so no id is assigned from a partial state.
        this.#isClaimed = false
      },
    }
    this.#schemas = new SchemaLog(cluster, options.topic, reader, log)
    this.#writer = new SchemaWriter(cluster, options.topic, options.groupId)
  }

  /** Resolves when the whole topic has been read. Waits for brokers that are still starting. */
  async start(): Promise<void> {
    while (!(await this.#create())) if (this.#cluster.isClosed) return
    background(this.#schemas.follow(), error => this.#log.error('Stopped reading the schemas topic', error))
    background(keepReplicated(this.#cluster, this.#options, this.#log), error =>
      this.#log.error('Stopped checking the replicas of the schemas topic', error),
    )
    const end = await this.#schemas.end()
    while (!(await this.#schemas.reached(end, this.#options.timeoutMs)))
      this.#log.info(`Reading ${this.#options.topic}: ${this.#schemas.nextOffset} of ${end}`)
  }

  async #create(): Promise<boolean> {
    try {
      await this.#schemas.create(this.#options.replicationFactor)
      return true
    } catch (error) {
      if (!(error instanceof KafkaError && error.isRetriable)) throw error
      this.#log.warn(`The brokers are not ready yet: ${error.message}`)
      return false
    }
  }

  /**
   * Starts taking part in leader elections. `identity` is the address at which other instances reach this
   * instance.
   */
  join(identity: Identity): void {
    const events = {
      elected: (writer: Identity | null, isOwn: boolean) => {
        this.#elected = writer
        this.#isLeader = isOwn
        this.#isClaimed = false
        this.#log.info(
          isOwn
            ? 'This instance is now the leader'
            : `${writer === null ? 'No instance' : `${writer.host}:${writer.port}`} is the leader`,
        )
        for (const wake of this.#waiting) wake()
        if (isOwn) this.#completeDeletions()
      },
      revoked: async () => {
        this.#elected = null
        this.#isLeader = false
        await this.#last
      },
    }
    this.#election = new Election(this.#cluster, identity, this.#options, events, this.#log)
    this.#electing = this.#election.run()
  }

  /** Adds the records that the deletions of another registry lack, before a compaction can undo them. */
  #completeDeletions(): void {
    if (this.env.state.deletions.safeguardsFor([]).length === 0) return
    background(
      this.write(() => unchanged(null)),
      error =>
        this.#log.warn(`Earlier deletions are completed with the next write: ${(error as Error).message}`),
    )
  }

  /** Returns the leader: its address, or `self`. Waits for an election to finish; returns null on timeout. */
  async writer(timeoutMs: number): Promise<Identity | 'self' | null> {
    if (this.#elected === null) await this.#untilElected(timeoutMs)
    return this.#isLeader ? 'self' : this.#elected
  }

  #untilElected(timeoutMs: number): Promise<void> {
    return new Promise(resolve => {
      const end = () => {
        timer.cancel()
        this.#waiting.delete(end)
        resolve()
      }
      const timer = this.#cluster.clock.after(timeoutMs, end)
      this.#waiting.add(end)
    })
  }

  /**
   * Calls `decide` once all earlier changes have been applied to the state, and writes the change that
   * `decide` returns. Only the leader may write. On failure, rejects with a RegistryError.
   */
  write<T>(decide: (env: SchemaEnv) => Change<T>): Promise<WriteResult<T>> {
    const done = this.#last.then(() => this.#write(decide))
    this.#last = done.catch(() => {})
    return done
  }

  async #write<T>(decide: (env: SchemaEnv) => Change<T>): Promise<WriteResult<T>> {
    if (!this.#isLeader) throw errors.noWriter()
    try {
      if (!this.#isClaimed) {
        await this.#untilRead(await this.#writer.claim(this.#options.timeoutMs))
        this.#isClaimed = true
      }
      const { records: decided, answer } = decide(this.env)
      const records = [...this.env.state.deletions.safeguardsFor(decided), ...decided]
      this.#unread = records
      const offset =
        records.length === 0
          ? this.#schemas.nextOffset
          : await this.#writer.append(records, this.#options.timeoutMs)
      await this.#untilRead(offset)
      return { answer, offset }
    } catch (error) {
      if (error instanceof ReadOnlyError) {
        // Serializers register their schema whenever they start, which needs no record if the schema is known.
        const { records, answer } = decide(this.env)
        if (records.length > 0) throw errors.notPermitted(error.message)
        return { answer, offset: this.#schemas.nextOffset }
      }
      if (!(error instanceof ClaimLostError)) throw error
      this.#isClaimed = false
      // Another instance may have been elected without this one noticing.
      this.#election?.restart()
      throw errors.store(error.message)
    } finally {
      this.#unread = []
    }
  }

  /**
   * Applies a change immediately, and writes it in the background. Use this method only in tests: if the
   * brokers reject the record, this instance is left with a schema that the other instances do not have.
   */
  writeLater<T>(decide: (env: SchemaEnv) => Change<T>): T {
    const { state } = this.env
    for (const record of this.#unread) state.apply(record)
    const change = decide(this.env)
    for (const record of change.records) state.apply(record)
    background(
      this.write(() => change),
      error => this.#log.error('Failed to write a schema', error),
    )
    return change.answer
  }

  async #untilRead(offset: number): Promise<void> {
    if (!(await this.waitForOffset(offset)))
      throw errors.timeout('The change was written, but cannot be read yet')
  }

  /** Waits until this instance has applied all changes before an offset. */
  waitForOffset(offset: number): Promise<boolean> {
    return this.#schemas.reached(offset, this.#options.timeoutMs)
  }

  /** Gives up leadership. Does not wait long for brokers that are down. */
  async stop(): Promise<void> {
    this.#election?.close()
    if (this.#electing !== null) await within(this.#cluster.clock, stopTimeoutMs, this.#electing)
  }
}
