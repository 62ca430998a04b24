import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { BatchOutcome, Cluster, Producer } from '@vivarium/kafka-client'
import { countPartitions } from '../../../kafka-tools/count-partitions.ts'
import { isFailure } from '../../../kafka-tools/server-error.ts'
import type { LineRecord } from './line-reader.ts'

const batchChannel = 'vivarium:kafka-client:batch'

interface SenderOptions {
  readonly topic: string
  /** Records without a key move to another partition after this many bytes, as in Java's producer. */
  readonly stickyBytes: number
  readonly onError: (error: Error, place: string) => void
}

/** Hands records to a producer without waiting for them, and counts those that are written. */
export class RecordSender implements Disposable {
  writtenCount = 0
  hasFailed = false
  readonly #cluster: Cluster
  readonly #producer: Producer
  readonly #options: SenderOptions
  readonly #underWay = new Set<Promise<void>>()
  #stickyPartition = 0
  #stickyBytesLeft = 0

  constructor(cluster: Cluster, producer: Producer, options: SenderOptions) {
    this.#cluster = cluster
    this.#producer = producer
    this.#options = options
    subscribe(batchChannel, this.#count)
  }

  /** A call of `send` fails as a whole, although most of its records may be written. Only the batches tell. */
  readonly #count = (message: unknown) => {
    const { topic, records, error } = message as BatchOutcome
    if (topic === this.#options.topic && error === null) this.writtenCount += records
  }

  /**
   * Resolves when the producer has taken the records, which waits only while its buffer is full. `place` names their
   * lines, for `onError`.
   */
  async send(records: LineRecord[], place: string): Promise<void> {
    if (records.length === 0) return
    const { topic } = this.#options
    try {
      const count =
        this.#cluster.known(topic)?.partitions.length ?? (await countPartitions(this.#cluster, topic))
      for (const record of records) if (record.key === null) record.partition ??= this.#choose(record, count)
    } catch (error) {
      return this.#report(error, place)
    }
    await this.#producer.ready()
    const sent = this.#producer.send(records).catch(error => this.#report(error, place))
    this.#underWay.add(sent)
    // A bug stays in the set, so that `finish` throws it.
    sent.then(
      () => this.#underWay.delete(sent),
      () => {},
    )
  }

  #choose({ value }: LineRecord, partitionCount: number): number {
    if (this.#stickyBytesLeft <= 0 || this.#stickyPartition >= partitionCount) {
      this.#stickyPartition = this.#cluster.random.below(partitionCount)
      this.#stickyBytesLeft = this.#options.stickyBytes
    }
    this.#stickyBytesLeft -= 1 + (value?.length ?? 0)
    return this.#stickyPartition
  }

  #report(error: unknown, place: string): void {
    if (!isFailure(error)) throw error
    this.hasFailed = true
    this.#options.onError(error, place)
  }

  /** Waits until every record is written, or its failure is reported. */
  async finish(): Promise<void> {
    // This ends the lingering. Each call of `send` reports its own failure.
    await Promise.allSettled([this.#producer.flush()])
    await Promise.all(this.#underWay)
  }

  [Symbol.dispose](): void {
    unsubscribe(batchChannel, this.#count)
    this.#producer.stop()
  }
}
