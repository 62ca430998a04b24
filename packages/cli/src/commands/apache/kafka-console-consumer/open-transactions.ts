import { type Cluster, KafkaError, type TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import type { CommandIo } from '../../../io.ts'

const minIntervalMs = 250
const maxIntervalMs = 3_000

/** Tells the user of `vivarium consume` when an open transaction hides records, which would look like none. */
export class OpenTransactions {
  readonly #cluster: Cluster
  readonly #partitions: readonly TopicPartition[]
  readonly #io: CommandIo

  constructor(cluster: Cluster, partitions: readonly TopicPartition[], io: CommandIo) {
    this.#cluster = cluster
    this.#partitions = partitions
    this.#io = io
  }

  /** Reports the transactions that are open now. For a run that stops at the end of its partitions. */
  async report(): Promise<void> {
    for (const position of await this.#find()) this.#warn(position)
  }

  /**
   * Reports each transaction once, if it stays open from one check to the next. Both checks come before a run gives
   * up after `timeoutMs` without records. That time is negative for a run that waits without end.
   */
  watch(timeoutMs: number): Disposable {
    const wantedMs = timeoutMs < 0 ? maxIntervalMs : timeoutMs / 4
    const intervalMs = Math.max(minIntervalMs, Math.min(wantedMs, maxIntervalMs))
    const sightings = new Map<string, number>()
    const check = async () => {
      const positions = await this.#find()
      for (const known of sightings.keys()) if (!positions.includes(known)) sightings.delete(known)
      for (const position of positions) {
        sightings.set(position, (sightings.get(position) ?? 0) + 1)
        if (sightings.get(position) === 2) this.#warn(position)
      }
    }
    const timer = setInterval(() => void check(), intervalMs)
    return { [Symbol.dispose]: () => clearInterval(timer) }
  }

  /** Describes where each partition's first open transaction begins. Leaves out partitions without a leader. */
  async #find(): Promise<string[]> {
    const cluster = this.#cluster
    const led = this.#partitions.filter(({ topic, partition }) => cluster.leaderOf(topic, partition) !== null)
    try {
      // In this order, records that arrive in between do not look like an open transaction.
      const ends = await offsetsOf(cluster, led, 'latest')
      const stable = await offsetsOf(cluster, led, 'latest', true)
      const endOf = new Map(ends.map(end => [partitionName(end), end.offset]))
      return stable
        .filter(one => one.offset < endOf.get(partitionName(one))!)
        .map(one => `${partitionName(one)} from offset ${one.offset} on`)
    } catch (error) {
      // The reader has the same problem with the brokers, and reports it.
      if (error instanceof KafkaError) return []
      throw error
    }
  }

  #warn(position: string): void {
    this.#io.stderr.write(
      `WARN An open transaction holds back the records of ${position}. To see them, add --isolation-level read_uncommitted\n`,
    )
  }
}
