import { errorCode } from '@vivarium/kafka-protocol'
import type { LogDirectory } from '@vivarium/log-storage'
import type { KeptLog } from '@vivarium/log-storage/internal'
import { background, type Clock, type Log, type Timer } from '@vivarium/platform'
import type { Operation } from '@vivarium/zookeeper-client'
import {
  type KeptOffsets,
  type KeptTopic,
  keptTopicPath,
  keptTopicsPath,
  readKept,
} from '../metadata/kept-topic-znode.ts'
import {
  paths,
  readTopic,
  writeConfig,
  writeConfigChange,
  writePartitionState,
  writeTopic,
} from '../metadata/zookeeper-layout.ts'
import { isCode, type ZooKeeperSession, zooKeeperErrorCode } from '../metadata/zookeeper-session.ts'
import type { ReplicaManager } from '../replication/replica-manager.ts'
import type { BrokerSettings } from '../settings.ts'

const sweepIntervalMs = 30_000

interface KeptTopicsHost {
  readonly id: number
  readonly settings: BrokerSettings
  readonly zookeeper: ZooKeeperSession
  readonly replicas: ReplicaManager
  readonly clock: Clock
  readonly log: Log
}

/**
 * Deleted topics that can still be undeleted. The controller creates a topic's znode before it tells any broker of the deletion, and
 * brokers keep logs, offsets, share-group state and remote segments as long as that exists. An undeleted topic has its former id.
 */
export class KeptTopics {
  readonly #broker: KeptTopicsHost
  readonly #log: Log
  /** Ids in the last listing, with their names. An undeleted topic is in ZooKeeper before it is in this broker's metadata. */
  #names = new Map<string, string>()
  #timer: Timer | null = null

  constructor(broker: KeptTopicsHost) {
    this.#broker = broker
    this.#log = broker.log.named('kafka.server.KeptTopics')
  }

  get isEnabled(): boolean {
    return this.#broker.settings.values['vivarium.deleted.topic.retention.ms'] > 0
  }

  /** This broker's replicas of kept topics. */
  get logs(): KeptLog[] {
    return this.#broker.replicas.directories().flatMap(({ kept, failure }) => (failure ? [] : kept.all))
  }

  start(): void {
    if (!this.isEnabled && this.logs.length === 0) return
    this.#broker.replicas.disks.onFull(directory => this.#evictOldest(directory))
    this.#timer = this.#broker.clock.every(sweepIntervalMs, () =>
      background(this.#sweep(), error => this.#log.error('Could not purge expired topics', error)),
    )
  }

  stop(): void {
    this.#timer?.cancel()
  }

  async isKept(topicId: string): Promise<boolean> {
    if (!this.isEnabled && this.logs.length === 0) return false
    await this.#broker.zookeeper.sync(keptTopicsPath)
    return (await this.#broker.zookeeper.exists(keptTopicPath(topicId))) !== null
  }

  /** Whether a topic is kept, or has been undeleted. It may change between the two while this asks. */
  async isNeeded(topicId: string, name = this.#names.get(topicId)): Promise<boolean> {
    if (await this.isKept(topicId)) return true
    return name !== undefined && ((await this.idOf(name)) === topicId || this.isKept(topicId))
  }

  /** The id of the topic that has this name in ZooKeeper. */
  async idOf(name: string): Promise<string | null> {
    const znode = await this.#broker.zookeeper.read(paths.topic(name))
    return znode && readTopic(name, znode.data).topicId
  }

  async list(): Promise<KeptTopic[]> {
    await this.#broker.zookeeper.sync(keptTopicsPath)
    const topics = await this.#read<KeptTopic>(await this.#childrenOf(keptTopicsPath))
    this.#names = new Map(topics.map(({ topicId, name }) => [topicId, name]))
    return topics
  }

  async offsetsOf(topicId: string): Promise<KeptOffsets[]> {
    return this.#read(await this.#childrenOf(keptTopicPath(topicId)))
  }

  /** Does nothing if the topic is not kept. */
  async keepOffsets(topicId: string, offsets: KeptOffsets): Promise<void> {
    await this.#broker.zookeeper
      .create(`${keptTopicPath(topicId)}/group-`, JSON.stringify(offsets), { mode: 'persistent-sequential' })
      .catch(ignoreMissing)
  }

  /** Recreates the topic's znodes in one transaction. The controller then elects leaders from these ISRs. Returns an error code. */
  async undelete(topicId: string, isrs: readonly (readonly number[])[]): Promise<number> {
    const [topic] = await this.#read<KeptTopic>([keptTopicPath(topicId)])
    // The request may be a retry.
    if (topic === undefined)
      return (await this.isNeeded(topicId)) ? errorCode.NONE : errorCode.RESOURCE_NOT_FOUND
    const { name, partitions } = topic
    if (
      !partitions.every(({ isr }, index) => isrs[index]?.length && isrs[index].every(id => isr.includes(id)))
    )
      return errorCode.INVALID_REQUEST
    if ((await this.idOf(name)) !== null) return errorCode.TOPIC_ALREADY_EXISTS
    try {
      await this.#broker.zookeeper.multi([...(await this.#removalOf(topicId)), ...creationOf(topic, isrs)])
    } catch (error) {
      if (!isCode(error, zooKeeperErrorCode.NODEEXISTS)) ignoreMissing(error)
      if ((await this.idOf(name)) !== topicId) return errorCode.TOPIC_ALREADY_EXISTS
    }
    this.#log.info(`Undeleted topic ${name} with id ${topicId}`)
    return errorCode.NONE
  }

  /** Forgets a kept topic, and removes this broker's logs of it. The other brokers follow at their next sweep. */
  async purge(topicId: string): Promise<void> {
    await this.#broker.zookeeper.multi(await this.#removalOf(topicId)).catch(ignoreMissing)
    await this.#removeLogs(topicId)
  }

  /** Needs no ZooKeeper, which may share the full disk. The topic stays listed, because other disks may have all its partitions. */
  async #evictOldest({ kept, path }: LogDirectory): Promise<void> {
    const [oldest] = kept.all.sort((a, b) => a.keptMs - b.keptMs)
    if (oldest === undefined) return
    this.#log.warn(`Erasing the deleted topic ${oldest.topic} from ${path}, because its disk is full`)
    for (const log of kept.all) if (log.topicId === oldest.topicId) await kept.remove(log)
  }

  async #sweep(): Promise<void> {
    if (!this.#broker.zookeeper.isConnected) return
    for (const { topicId, expiresMs } of await this.list())
      if (expiresMs <= this.#broker.clock.wallMs()) await this.purge(topicId)
    for (const topicId of new Set(this.logs.map(log => log.topicId)))
      if (!this.#names.has(topicId)) await this.#removeLogs(topicId)
  }

  async #removeLogs(topicId: string): Promise<void> {
    const logs = this.logs.filter(log => log.topicId === topicId)
    if (logs.length === 0 || (await this.isNeeded(topicId, logs[0]!.topic))) return
    for (const { kept } of this.#broker.replicas.directories()) for (const log of logs) await kept.remove(log)
    this.#log.info(`Purged the deleted topic ${logs[0]!.topic} with id ${topicId}`)
  }

  async #removalOf(topicId: string): Promise<Operation[]> {
    const root = keptTopicPath(topicId)
    return [...(await this.#childrenOf(root)), root].map(path => ({ op: 'delete', path }))
  }

  async #childrenOf(path: string): Promise<string[]> {
    const found = await this.#broker.zookeeper.getChildren(path).catch(ignoreMissing)
    return (found?.children ?? []).sort().map(child => `${path}/${child}`)
  }

  async #read<T extends KeptTopic | KeptOffsets>(list: readonly string[]): Promise<T[]> {
    const znodes = await Promise.all(list.map(path => this.#broker.zookeeper.read(path)))
    return znodes.flatMap((znode, at) => (znode === null ? [] : [readKept<T>(list[at]!, znode.data)]))
  }
}

function creationOf(
  { name, topicId, config, partitions }: KeptTopic,
  isrs: readonly (readonly number[])[],
): Operation[] {
  const create = (path: string, data: string | null = null) => ({ op: 'create', path, data }) as const
  const assignments = partitions.map(({ replicas }) => ({ replicas, adding: [], removing: [] }))
  const leaderless = { leader: -1, leaderRecoveryState: 0, eligibleLeaders: [], controllerEpoch: 0 }
  return [
    create(paths.config('topics', name), writeConfig(config)),
    create(paths.topic(name), writeTopic({ topicId, partitions: new Map(assignments.entries()) })),
    create(paths.partitions(name)),
    ...partitions.flatMap(({ leaderEpoch }, index) => [
      create(paths.partition(name, index)),
      create(
        paths.partitionState(name, index),
        writePartitionState({ ...leaderless, leaderEpoch, isr: isrs[index]! }),
      ),
    ]),
    {
      ...create(paths.configChangePrefix, writeConfigChange(`topics/${name}`)),
      mode: 'persistent-sequential',
    },
  ]
}

function ignoreMissing(error: unknown): undefined {
  if (!isCode(error, zooKeeperErrorCode.NONODE)) throw error
}
