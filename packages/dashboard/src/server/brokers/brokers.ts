import { Admin, type Cluster, type ConfigSource, KafkaError, type LogDirectory } from '@vivarium/kafka-client'
import { plainConfigs } from '@vivarium/platform/internal/base'
import type { BrokerConfig, BrokerConfigChange, BrokerDetails } from '../../api/brokers.ts'
import { alterConfirmed } from '../confirmed-configs.ts'
import { RequestError } from '../http.ts'
import type { Topics } from '../topics/topics.ts'
import { pingBrokers } from './broker-pings.ts'

const maxPartitions = 200
const sources: Partial<Record<ConfigSource, BrokerConfig['source']>> = {
  DYNAMIC_BROKER_CONFIG: 'broker',
  DYNAMIC_DEFAULT_BROKER_CONFIG: 'cluster',
  STATIC_BROKER_CONFIG: 'file',
}

/** Describes single brokers, and changes their configuration. */
export class Brokers {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #topics: Pick<Topics, 'all'>

  constructor(cluster: Cluster, topics: Pick<Topics, 'all'>) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#topics = topics
  }

  /** Returns whether the brokers reveal the new value, which they do not with passwords and keys. */
  async configure(
    id: number,
    { name, value, isClusterWide, isConfirmed }: BrokerConfigChange,
  ): Promise<{ isPublic: boolean }> {
    await this.#cluster.refresh([])
    if (!this.#cluster.brokers.has(id)) throw new RequestError(404, `there is no broker ${id}, or it is down`)
    const broker = { type: 'broker', name: String(id) } as const
    const [known] = await this.#admin.describeConfigs(broker, [name])
    // Reject an unknown setting here, because a broker accepts any name, in case a plugin uses it. Do not
    // check per-listener settings, because a broker may list such a setting only after it has been set.
    if (known === undefined && value !== null && !name.startsWith('listener.name.'))
      throw new RequestError(400, `broker ${id} has no configuration ${name}`)
    await alterConfirmed(
      this.#cluster,
      isClusterWide ? { ...broker, name: '' } : broker,
      plainConfigs({ [name]: value }),
      { isConfirmed },
    )
    return { isPublic: known?.isSecret === false }
  }

  /** Lists only the partitions of topics for which `isOpen` is true. */
  async describe(id: number, isOpen: (topic: string) => boolean = () => true): Promise<BrokerDetails> {
    const topics = (await this.#topics.all()).filter(({ name }) => isOpen(name))
    const known = this.#cluster.brokers.get(id)
    const held = topics.flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ leader, replicas, isr }, partition) =>
        replicas.includes(id)
          ? [{ topic, partition, isLeader: leader === id, isInSync: isr.includes(id) }]
          : [],
      ),
    )
    if (known === undefined && held.length === 0)
      throw new RequestError(404, `there is no broker ${id}: it is not running and has no replicas`)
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
      .map(replica => ({ ...replica, bytes: sizes.get(`${replica.topic} ${replica.partition}`) ?? null }))
      .sort(
        (a, b) =>
          (b.bytes ?? 0) - (a.bytes ?? 0) ||
          Number(a.topic > b.topic) - Number(a.topic < b.topic) ||
          a.partition - b.partition,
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
      partitions: partitions.slice(0, maxPartitions),
      settings: settings.map(({ synonyms: _, source, ...config }) => ({
        ...config,
        source: sources[source] ?? 'default',
      })),
    }
  }

  /** Reads a broker's log directories, which the dashboard may not be authorized to describe. */
  async #directories(id: number): Promise<LogDirectory[]> {
    try {
      return await this.#admin.describeLogDirs(id)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return []
    }
  }
}
