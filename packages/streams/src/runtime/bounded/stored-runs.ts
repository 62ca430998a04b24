/**
 * Keeps the end of a run with `untilEnd`, so that all instances, and their successors after a crash, have the same.
 *
 * The runs are in the compacted topic of the application's descriptions, so a reset deletes them, and a rewind restores
 * them. Instances that start together each store a run under a key of its own, and the first in the log wins.
 */
import { Admin, type Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { descriptionsTopicOf } from '../../own-topics.ts'

/** The offsets of an input topic that a run covers, by partition. */
export interface InputRange {
  readonly topic: string
  readonly topicId: string
  readonly starts: readonly number[]
  readonly ends: readonly number[]
}

export interface StoredRun {
  readonly id: number
  readonly inputs: readonly InputRange[]
  readonly isFinished: boolean
  /** Whether it has emitted final results. Until it is finished, only the notes of its tasks tell. */
  readonly hasClosed: boolean
}

/** No store has a space in its name. */
const keySuffix = ' run'

export function isRunKey(key: string): boolean {
  return key.endsWith(keySuffix)
}

export class StoredRuns {
  readonly #cluster: Cluster
  readonly #topic: string
  /** The runs that the last read has found. */
  #runs: readonly StoredRun[] = []

  constructor(cluster: Cluster, applicationId: string) {
    this.#cluster = cluster
    this.#topic = descriptionsTopicOf(applicationId)
  }

  async createTopic(replicationFactor: number): Promise<void> {
    if ((await this.#cluster.topics([this.#topic])).length > 0) return
    const configs = { 'cleanup.policy': 'compact' }
    await new Admin(this.#cluster).createTopics([
      { name: this.#topic, partitions: 1, replicationFactor, configs },
    ])
  }

  /** Returns the current run; undefined if there is none. */
  async read(): Promise<StoredRun | undefined> {
    const runs = new Map<string, StoredRun>()
    for await (const records of readTopics(this.#cluster, [{ topic: this.#topic }], { untilEnd: true }))
      for (const { key, value } of records)
        if (value === null) runs.delete(`${key}`)
        else if (isRunKey(`${key}`)) runs.set(`${key}`, JSON.parse(`${value}`))
    this.#runs = [...runs.values()]
    return this.#runs[0]
  }

  /** Replaces the runs that the last read has found. Null only removes them. */
  async replaceBy(run: StoredRun | null): Promise<void> {
    const recordOf = (id: number, value: string | null) => ({
      topic: this.#topic,
      key: id + keySuffix,
      value,
    })
    const removals = this.#runs.flatMap(({ id }) => (id === run?.id ? [] : recordOf(id, null)))
    await using producer = new Producer(this.#cluster)
    await producer.send(run === null ? removals : [...removals, recordOf(run.id, JSON.stringify(run))])
  }
}
