import { Admin, type Cluster, KafkaError, type LogDirectory } from '@vivarium/kafka-client'
import type { BrokerDetails } from '../api/brokers.ts'
import { pingBrokers } from './broker-pings.ts'
import { RequestError } from './http.ts'
import type { Topics } from './topics.ts'

const mostPartitions = 200

/** Describes single brokers: their disks, partitions and settings. */
export class Brokers {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #topics: Pick<Topics, 'all'>

  constructor(cluster: Cluster, topics: Pick<Topics, 'all'>) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#topics = topics
  }

  async describe(id: number): Promise<BrokerDetails> {
    const topics = await this.#topics.all()
    const known = this.#cluster.brokers.get(id)
    const held = topics.flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ leader, replicas, isr }, partition) =>
        replicas.includes(id)
          ? [{ topic, partition, isLeader: leader === id, isInSync: isr.includes(id) }]
          : [],
      ),
    )
    if (known === undefined && held.length === 0) throw new RequestError(404, `there is no broker ${id}`)
    const isUp = known !== undefined && (await pingBrokers(this.#cluster, [id])).get(id) === true
    const [directories, settings] = isUp
      ? await Promise.all([
          this.#directories(id),
          this.#admin.describeConfigs({ type: 'broker', name: String(id) }),
        ])
      : [[], []]
    const sizes = new Map(
      directories.flatMap(({ replicas }) =>
        replicas.map(({ topic, partition, sizeBytes }) => [`${topic} ${partition}`, sizeBytes] as const),
      ),
    )
    const partitions = held
      .map(one => ({ ...one, bytes: sizes.get(`${one.topic} ${one.partition}`) ?? null }))
      .sort(
        (a, b) =>
          (b.bytes ?? 0) - (a.bytes ?? 0) || a.topic.localeCompare(b.topic) || a.partition - b.partition,
      )
    return {
      id,
      isUp,
      rack: known?.rack ?? null,
      directories: directories.map(({ path, error, replicas }) => ({
        path,
        problem: error?.message ?? null,
        replicas: replicas.length,
        bytes: replicas.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      })),
      held: held.length,
      partitions: partitions.slice(0, mostPartitions),
      settings: settings.map(({ name, value, isOwn, about }) => ({ name, value, isOwn, about })),
    }
  }

  /** A user may lack the right to see them. */
  async #directories(id: number): Promise<LogDirectory[]> {
    try {
      return await this.#admin.describeLogDirs(id)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return []
    }
  }
}
