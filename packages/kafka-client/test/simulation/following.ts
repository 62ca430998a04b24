import type { Program } from '../../../test-support/src/simulation/host.ts'
import { type Cluster, DamagedRecordsError, readTopics } from '../../src/index.ts'
import type { VisibleLog } from './logs.ts'
import { narrowTopic } from './producing.ts'

/** The last one gets no records, so that its reader always waits at a broker. */
const followed = ['orders', 'events', narrowTopic]

/** The values that readers without a group have received since they started, by topic and partition. */
export class FollowedRecords {
  readonly #topics = new Map<string, Map<number, string[]>>()

  /** A program with several readers on one `Cluster`. */
  readonly program: Program = async process => {
    await using cluster = process.connect()
    const stop = new AbortController()
    void process.stopping.then(() => stop.abort())
    await Promise.all(followed.map(topic => this.#follow(cluster, topic, stop.signal)))
  }

  async #follow(cluster: Cluster, topic: string, signal: AbortSignal): Promise<void> {
    const partitions = new Map<number, string[]>()
    this.#topics.set(topic, partitions)
    try {
      for await (const records of readTopics(cluster, [{ topic, last: Number.POSITIVE_INFINITY }], {
        signal,
      }))
        for (const { partition, value } of records)
          partitions.set(partition, [...(partitions.get(partition) ?? []), `${value}`])
    } catch (error) {
      if (!(error instanceof DamagedRecordsError)) throw error
      await this.#follow(cluster, topic, signal)
    }
  }

  /** Names the partitions from which a reader has not received exactly the log. */
  differences(logs: readonly VisibleLog[]): string[] {
    return logs
      .filter(({ topic }) => followed.includes(topic))
      .filter(
        ({ topic, partition, values }) => `${this.#topics.get(topic)?.get(partition) ?? []}` !== `${values}`,
      )
      .map(({ name }) => `a reader without a group has not received exactly the records of ${name}`)
  }
}
