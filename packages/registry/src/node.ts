import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { background, type Log } from '@vivarium/platform'
import { errors } from './errors.ts'
import type { Change } from './operations/change.ts'
import type { Facts } from './operations/facts.ts'
import { ParsedSchemas } from './operations/parsed-schemas.ts'
import type { Level, SchemaRecord } from './store/records.ts'
import { SchemaState } from './store/state.ts'
import { Election, type ElectionOptions, type Identity } from './topic/election.ts'
import { SchemaLog } from './topic/schema-log.ts'
import { ClaimLostError, SchemaWriter } from './topic/schema-writer.ts'

const stopTimeoutMs = 3_000

export interface NodeOptions extends ElectionOptions {
  readonly topic: string
  readonly replicationFactor: number
  readonly defaultLevel: Level
  /** Timeout for writing a change. */
  readonly timeoutMs: number
}

/** The answer to a request, and the offset from which on every instance knows of the change. */
export interface Written<T> {
  readonly answer: T
  readonly offset: number
}

/** One instance of the registry, without its HTTP side: it follows the topic, and writes to it if it has been elected. */
export class RegistryNode {
  readonly facts: Facts
  readonly #cluster: Cluster
  readonly #options: NodeOptions
  readonly #log: Log
  readonly #schemas: SchemaLog
  readonly #writer: SchemaWriter
  #election: Election | null = null
  #electing: Promise<void> | null = null
  /** The instance that writes; null during an election. */
  #elected: Identity | null = null
  #isWriter = false
  #isClaimed = false
  #last: Promise<unknown> = Promise.resolve()
  /** Records of the change that is being written, while the state lacks them. */
  #unread: readonly SchemaRecord[] = []
  readonly #waiting = new Set<() => void>()

  constructor(cluster: Cluster, options: NodeOptions, log: Log) {
    const state = new SchemaState()
    this.facts = {
      state,
      parsed: new ParsedSchemas(state),
      defaultLevel: options.defaultLevel,
      warn: message => log.warn(message),
    }
    this.#cluster = cluster
    this.#options = options
    this.#log = log
    this.#schemas = new SchemaLog(
      cluster,
      options.topic,
      (record, timestampMs) => state.apply(record, timestampMs),
      log,
    )
    this.#writer = new SchemaWriter(cluster, options.topic, options.groupId)
  }

  /** Resolves when all schemas of the topic are known. Waits for brokers that are still starting. */
  async start(): Promise<void> {
    while (!(await this.#create())) if (this.#cluster.isClosed) return
    background(this.#schemas.follow(), error => this.#log.error('The schemas are no longer read', error))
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

  /** Takes part in elections from now on. `identity` is the address of this instance for the others. */
  join(identity: Identity): void {
    const events = {
      elected: (writer: Identity | null, isOwn: boolean) => {
        this.#elected = writer
        this.#isWriter = isOwn
        this.#isClaimed = false
        this.#log.info(
          isOwn
            ? 'This instance writes schemas'
            : `${writer === null ? 'No instance' : `${writer.host}:${writer.port}`} writes schemas`,
        )
        for (const wake of this.#waiting) wake()
      },
      revoked: async () => {
        this.#elected = null
        this.#isWriter = false
        await this.#last.catch(() => {})
      },
    }
    this.#election = new Election(this.#cluster, identity, this.#options, events, this.#log)
    this.#electing = this.#election.run()
  }

  /** Returns the instance that writes: its address, or `self`. Waits for the end of an election; null if that takes too long. */
  async writer(timeoutMs: number): Promise<Identity | 'self' | null> {
    if (this.#elected === null) await this.#untilElected(timeoutMs)
    return this.#isWriter ? 'self' : this.#elected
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

  /** Decides about a change with all earlier ones in view, and writes it. Rejects with a RegistryError. Only the writer can do it. */
  write<T>(decide: (facts: Facts) => Change<T>): Promise<Written<T>> {
    const done = this.#last.then(
      () => this.#write(decide),
      () => this.#write(decide),
    )
    this.#last = done
    return done
  }

  async #write<T>(decide: (facts: Facts) => Change<T>): Promise<Written<T>> {
    if (!this.#isWriter) throw errors.noWriter()
    try {
      if (!this.#isClaimed) {
        await this.#untilRead(await this.#writer.claim(this.#options.timeoutMs))
        this.#isClaimed = true
      }
      const { records, answer } = decide(this.facts)
      this.#unread = records
      const offset =
        records.length === 0
          ? this.#schemas.nextOffset
          : await this.#writer.append(records, this.#options.timeoutMs)
      await this.#untilRead(offset)
      return { answer, offset }
    } catch (error) {
      if (!(error instanceof ClaimLostError)) throw error
      this.#isClaimed = false
      // Another instance may have been elected without the knowledge of this one.
      this.#election?.restart()
      throw errors.store(error.message)
    } finally {
      this.#unread = []
    }
  }

  /**
   * Decides about a change at once, and writes it afterwards. Only for tests: if the brokers then refuse the record, this instance knows a
   * schema that others do not.
   */
  writeLater<T>(decide: (facts: Facts) => Change<T>): T {
    const { state } = this.facts
    for (const record of this.#unread) state.apply(record)
    const change = decide(this.facts)
    for (const record of change.records) state.apply(record)
    background(
      this.write(() => change),
      error => this.#log.error('A schema was not written', error),
    )
    return change.answer
  }

  async #untilRead(offset: number): Promise<void> {
    if (!(await this.knows(offset))) throw errors.timeout('The change was written, but cannot be read yet')
  }

  /** Waits until this instance knows all changes before an offset. */
  knows(offset: number): Promise<boolean> {
    return this.#schemas.reached(offset, this.#options.timeoutMs)
  }

  /** Lets another instance write. Does not wait long for brokers that are down. */
  async stop(): Promise<void> {
    this.#election?.close()
    await Promise.race([this.#electing, this.#cluster.pause(stopTimeoutMs)])
  }
}
