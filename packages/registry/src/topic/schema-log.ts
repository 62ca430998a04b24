import {
  Admin,
  type Cluster,
  type ConfigEntry,
  DamagedRecordsError,
  KafkaError,
} from '@vivarium/kafka-client'
import { type Fetched, PartitionReader, replicationRecord } from '@vivarium/kafka-client/internal'
import { ConfigError, type Log } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { decodeRecord, type SchemaRecord } from '../store/records.ts'

const partition = 0
const syncKey = 'flush.messages'
const pollMs = 1_000
/**
 * How long a fetch waits for new schemas. A longer wait would save more wake-ups, but the registry would notice
 * later that the topic's leader has frozen.
 */
const maxWaitMs = 500
const retryBackoffMs = 500

export interface SchemaLogReader {
  apply(record: SchemaRecord, timestampMs: number): void
  /** The records that were applied so far are void, and the topic is read again. */
  forget(): void
}

/**
 * Reads the registry's topic from the beginning, and keeps following it. It starts over if the topic loses
 * records or is replaced, as in a failback, because an id may then stand for another schema.
 */
export class SchemaLog {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #reader: SchemaLogReader
  readonly #log: Log
  readonly #waiting = new Set<{ offset: number; resolve: () => void }>()
  #topicId: string | undefined
  /** The offset up to which all records have been applied. */
  nextOffset = 0

  constructor(cluster: Cluster, topic: string, reader: SchemaLogReader, log: Log) {
    this.#cluster = cluster
    this.#topic = topic
    this.#reader = reader
    this.#log = log
  }

  /** Creates the topic if it is missing. Throws a ConfigError if it would lose schemas. */
  async create(replicationFactor: number): Promise<void> {
    const found = await this.#cluster.topics([this.#topic])
    if (found.length === 0) {
      const replicas = Math.min(replicationFactor, this.#cluster.brokers.size)
      // If there are too few brokers, record the replica count in the topic's configuration. That entry
      // allows the registry to add replicas later. With enough brokers, omit the entry, because hosted Kafka
      // services reject most configuration keys. Such services always have enough brokers.
      const configs = {
        'cleanup.policy': 'compact',
        ...(replicas < replicationFactor && replicationRecord(replicas)),
      }
      await new Admin(this.#cluster).createTopics([
        { name: this.#topic, partitions: 1, replicationFactor: replicas, configs },
      ])
    }
    const owner = { type: 'topic', name: this.#topic } as const
    const configs = await new Admin(this.#cluster).describeConfigs(owner, ['cleanup.policy', syncKey])
    const policy = configs.find(({ name }) => name === 'cleanup.policy')
    if (policy?.value === 'compact') return this.#demandSyncs(configs.find(({ name }) => name === syncKey))
    throw new ConfigError({
      key: 'kafkastore.topic',
      value: this.#topic,
      problem: `has cleanup.policy=${policy?.value}, so the brokers delete old schemas`,
      fix: `run kafka-configs.sh --alter --topic ${this.#topic} --add-config cleanup.policy=compact`,
    })
  }

  /**
   * Makes the brokers sync each schema, whatever their default is. Otherwise a power loss could make the registry
   * give out an id twice. A value that an operator has set on the topic stays.
   */
  async #demandSyncs(present: ConfigEntry | undefined): Promise<void> {
    if (present === undefined || present.isOwn) return
    try {
      const owner = { type: 'topic', name: this.#topic } as const
      await new Admin(this.#cluster).alterConfigs(owner, { [syncKey]: '1' }, { awaitsBrokers: false })
    } catch (error) {
      // Hosted services refuse the key, and the registry's user may lack the permission.
      if (!(error instanceof KafkaError)) throw error
      if (present.value !== '1')
        this.#log.warn(
          `A power loss of all brokers can lose schemas, because ${syncKey}=1 cannot be set on ${this.#topic}: ${error.message}`,
        )
    }
  }

  /** Reads until the client is closed. `reached` waits until a given offset has been read. */
  async follow(): Promise<void> {
    const reader = new PartitionReader(this.#cluster, { outOfRange: 'earliest', maxWaitMs })
    const topicPartition = { topic: this.#topic, partition }
    try {
      reader.add(topicPartition, 0)
      while (!this.#cluster.isClosed)
        try {
          const fetched = await reader.poll(pollMs)
          if (this.#hasLostRecords(fetched)) {
            this.#startOver()
            reader.add(topicPartition, 0)
            continue
          }
          for (const { records } of fetched) {
            while (records.next()) {
              const record = decodeRecord(records.key, records.value)
              if (record !== null) this.#reader.apply(record, records.timestampMs)
            }
            this.#reach(records.nextOffset)
          }
        } catch (error) {
          reportIfBug(error)
          if (this.#cluster.isClosed) return
          this.#log.warn(`${this.#topic} cannot be read, retrying: ${(error as Error).message}`)
          reader.add(
            topicPartition,
            error instanceof DamagedRecordsError ? error.nextOffset : this.nextOffset,
          )
          await this.#cluster.pause(retryBackoffMs)
        }
    } finally {
      reader.close()
    }
  }

  #hasLostRecords(fetched: readonly Fetched[]): boolean {
    const before = this.#topicId
    this.#topicId = this.#cluster.known(this.#topic)?.topicId ?? before
    const isReplaced = before !== undefined && before !== this.#topicId
    return isReplaced || fetched.some(({ isRewind }) => isRewind === true)
  }

  #startOver(): void {
    this.#log.warn(`${this.#topic} has been replaced or has lost records, so all schemas are read again`)
    this.nextOffset = 0
    this.#reader.forget()
  }

  #reach(offset: number): void {
    this.nextOffset = Math.max(this.nextOffset, offset)
    for (const waiter of this.#waiting) if (waiter.offset <= this.nextOffset) waiter.resolve()
  }

  /**
   * Resolves to true when all records before `offset` have been applied, and to false if that takes longer
   * than `timeoutMs`.
   */
  async reached(offset: number, timeoutMs: number): Promise<boolean> {
    if (this.nextOffset >= offset) return true
    const { promise, resolve } = Promise.withResolvers<void>()
    const waiter = { offset, resolve }
    this.#waiting.add(waiter)
    const timer = this.#cluster.clock.after(timeoutMs, resolve)
    await promise
    timer.cancel()
    this.#waiting.delete(waiter)
    return this.nextOffset >= offset
  }

  /** Returns the end offset of the topic. */
  async end(): Promise<number> {
    const [latest] = await new Admin(this.#cluster).listOffsets([{ topic: this.#topic, partition }], 'latest')
    return latest!.offset
  }
}
