import assert from 'node:assert/strict'
import {
  alterReplicaLogDirs,
  deleteRecords,
  deleteTopics,
  errorCode,
  incrementalAlterConfigs,
} from '@vivarium/kafka-protocol'
import { during, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { disks } from './faults.ts'
import {
  type Demands,
  LedgerPartition,
  ledgerTopic,
  retentionBytes,
  retentionMs,
  shortRetentionMs,
} from './ledger-topic.ts'

/** Settings that let retention and compaction act within a run. */
export const maintenanceLimits = {
  'log.initial.task.delay.ms': 500,
  'log.retention.check.interval.ms': 500,
  'log.segment.delete.delay.ms': 1_000,
  'log.cleaner.backoff.ms': 300,
  'log.cleaner.min.cleanable.ratio': 0.1,
}

/** A request to change configuration. Null removes a key. */
interface Change {
  readonly of: 'topic' | 'brokers'
  readonly configs: Readonly<Record<string, string | number | null>>
  readonly demands?: Exclude<keyof Demands, 'deletedBefore'>
}

const tiered = { 'cleanup.policy': 'delete', 'remote.storage.enable': 'true' }

const changes: Readonly<Record<string, Change>> = {
  'compaction on': { of: 'topic', configs: { 'cleanup.policy': 'compact' }, demands: 'compaction' },
  'compaction and retention on': {
    of: 'topic',
    configs: { 'cleanup.policy': 'compact,delete' },
    demands: 'compaction',
  },
  'compaction off': { of: 'topic', configs: { 'cleanup.policy': null } },
  'retention by time': { of: 'topic', configs: { 'retention.ms': retentionMs } },
  'short retention by time': {
    of: 'topic',
    configs: { 'retention.ms': shortRetentionMs },
    demands: 'short retention',
  },
  'retention by size': {
    of: 'topic',
    configs: { 'retention.bytes': retentionBytes },
    demands: 'retention.bytes',
  },
  'retention of the brokers': { of: 'topic', configs: { 'retention.ms': null, 'retention.bytes': null } },
  'brokers retain by size': {
    of: 'brokers',
    configs: { 'log.retention.bytes': retentionBytes },
    demands: 'retention.bytes',
  },
  'brokers use more threads': {
    of: 'brokers',
    configs: { 'log.cleaner.threads': 2, 'num.replica.fetchers': 2, 'log.segment.bytes': 3_000 },
  },
}

const tieringChanges: Readonly<Record<string, Change>> = {
  'tiering on': {
    of: 'topic',
    configs: { ...tiered, 'remote.log.copy.disable': null, 'local.retention.bytes': 1_000 },
  },
  'copying off': {
    of: 'topic',
    configs: { ...tiered, 'remote.log.copy.disable': 'true', 'local.retention.bytes': null },
  },
  'tiering off': {
    of: 'topic',
    configs: { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' },
    demands: 'no remote storage',
  },
  'brokers keep little on disk': { of: 'brokers', configs: { 'log.local.retention.bytes': 1_000 } },
}

/**
 * The changes in the order in which users go through them. A run may follow such a course before it picks at
 * random.
 */
const courses: readonly (readonly string[])[] = [
  ['compaction on', 'compaction on', 'compaction off', 'tiering on'],
  ['tiering on', 'copying off', 'brokers keep little on disk'],
]

const resourceTypes = { topic: 2, brokers: 4 }
const [set, remove] = [0, 1]
const timeoutMs = 2_000
const maxPartitions = 3

/**
 * Does what operators do to a cluster, at random. It may move any replica between disks, and changes all else
 * only in `ledger`.
 */
export class Operator extends Administrator {
  readonly #events: Set<string>
  readonly #hasTwoDisks: boolean
  readonly #demands: Demands = {
    compaction: 0,
    'retention.bytes': 0,
    'short retention': 0,
    'no remote storage': 0,
    deletedBefore: 0,
  }
  readonly #problems: string[] = []
  /** The tasks of this run. With all of them, nearly every loss of a record would be demanded. */
  readonly #tasks: (() => Promise<unknown>)[]
  readonly #course: (() => Promise<boolean>)[]
  #partitions: { client: LedgerPartition; work: Promise<void> }[] = []
  #hosts = 0

  constructor(
    cluster: SimulatedCluster,
    events: Set<string>,
    { hasTiers, hasTwoDisks }: { hasTiers: boolean; hasTwoDisks: boolean },
  ) {
    super('10.0.8.1', cluster, events)
    this.#events = events
    this.#hasTwoDisks = hasTwoDisks
    const { chance } = this.world
    const possible = new Map(Object.entries({ ...changes, ...(hasTiers && tieringChanges) }))
    const change = (name: string) => () => this.#change(name, possible.get(name)!)
    this.#course = hasTiers && chance.happens(0.6) ? chance.pick(courses).map(change) : []
    const others = [
      () => this.#addPartition(),
      () => this.#reassign(),
      () => this.#deleteRecords(),
      () => this.#recreate(),
    ]
    this.#tasks = [...possible.keys().map(change), ...others].filter(() => chance.happens(0.35))
    if (hasTwoDisks) this.#tasks.push(...Array.from({ length: 3 }, () => () => this.#moveBetweenDisks()))
  }

  /** Works until it is stopped and has completed its course. */
  async operate(): Promise<void> {
    const { chance } = this.world
    await this.#createLedger(null)
    while (!this.isStopped || this.#course.length > 0) {
      await this.pause(this.#course.length > 0 ? chance.between(500, 2_000) : chance.between(50, 1_000))
      const [step] = this.#course
      if (step === undefined) await chance.pick(this.#tasks)?.()
      else if (await step()) this.#course.shift()
    }
  }

  /**
   * Stops the writers, and reads everything once more. Call when all faults have ended. Returns what was
   * wrong.
   */
  async check(): Promise<string[]> {
    const { world } = this
    await during(world, 'the writers have ended', this.#stopWriters())
    // The last changes take effect.
    await world.pass(2_000)
    const finished = Promise.all(this.#partitions.map(({ client }) => client.finish()))
    await during(world, `a consumer has read all of ${ledgerTopic}`, finished)
    if (this.#hasTwoDisks) await this.#emptyDisk()
    return this.#problems
  }

  async #stopWriters(): Promise<void> {
    for (const { client } of this.#partitions) client.stop()
    await Promise.all(this.#partitions.map(({ work }) => work))
  }

  #startWriter(): void {
    const host = `10.0.9.${++this.#hosts}`
    const client = new LedgerPartition(
      host,
      this.cluster,
      this.#partitions.length,
      this.#demands,
      this.#problems,
    )
    this.#partitions.push({ client, work: client.run() })
  }

  /**
   * Resolves when the topic exists with another id than `oldId`. Until its deletion is complete, the old one
   * keeps the name.
   */
  async #createLedger(oldId: string | null): Promise<void> {
    for (;;) {
      await this.create(ledgerTopic, 1, 3, { 'segment.bytes': '1500' })
      if (((await this.topic(ledgerTopic))?.topicId ?? oldId) !== oldId) return this.#startWriter()
      await this.pause(100)
    }
  }

  async #recreate(): Promise<void> {
    const topicId = this.#topicId()
    if (topicId === null) return
    await this.#stopWriters()
    this.#partitions = []
    for (let code: number | undefined; code !== errorCode.NONE; await this.pause(100)) {
      const controller = await this.controller()
      if (controller === null) continue
      // By its id, so that a late request cannot hit the next topic.
      const answer = await this.ask(controller, deleteTopics, 6, {
        topics: [{ name: null, topicId }],
        timeoutMs,
      })
      code = answer?.responses[0]?.errorCode
      // The answer to an earlier request was lost. The brokers' metadata proves nothing: one that has just
      // started has none.
      if (code === errorCode.UNKNOWN_TOPIC_ID) break
    }
    await this.#createLedger(topicId)
    this.#events.add('topic recreated')
  }

  /** The id of the topic, if all brokers that serve know it by this one. */
  #topicId(): string | null {
    const serving = this.cluster.brokers.filter(({ isServing }) => isServing)
    const ids = new Set(serving.map(({ broker }) => broker!.metadata.topic(ledgerTopic)?.topicId ?? null))
    return ids.size === 1 ? [...ids][0]! : null
  }

  /** Resolves to whether a broker has answered. */
  async #change(name: string, { of, configs, demands }: Change): Promise<boolean> {
    const resource = {
      resourceType: resourceTypes[of],
      resourceName: of === 'topic' ? ledgerTopic : '',
      configs: Object.entries(configs).map(([name, value]) => ({
        name,
        configOperation: value === null ? remove : set,
        value: value === null ? null : String(value),
      })),
    }
    if (demands !== undefined) this.#demands[demands]++
    const broker = this.world.chance.pick(this.cluster.brokers).id
    const answer = await this.ask(broker, incrementalAlterConfigs, 1, { resources: [resource] })
    if (answer?.responses[0]?.errorCode === errorCode.NONE) this.#events.add(name)
    else if (answer !== null && demands !== undefined) this.#demands[demands]--
    return answer !== null
  }

  async #addPartition(): Promise<void> {
    const count = this.#partitions.length + 1
    const controller = await this.controller()
    if (count > maxPartitions || controller === null) return
    await this.more(controller, ledgerTopic, count)
    const found = await this.topic(ledgerTopic)
    if (found?.topicId !== this.#topicId() || found.partitions.length < count) return
    this.#startWriter()
    this.#events.add('partition added')
  }

  async #reassign(): Promise<void> {
    const controller = await this.controller()
    if (controller !== null) await this.reassign(controller, ledgerTopic)
  }

  async #deleteRecords(): Promise<void> {
    const offset = this.world.chance.below(30)
    const leader = await this.leader(ledgerTopic, 0)
    if (leader === null) return
    this.#demands.deletedBefore = Math.max(this.#demands.deletedBefore, offset)
    const topics = [{ name: ledgerTopic, partitions: [{ partitionIndex: 0, offset }] }]
    await this.ask(leader.id, deleteRecords, 2, { topics, timeoutMs })
  }

  async #moveBetweenDisks(): Promise<void> {
    const { chance } = this.world
    const { id, broker, isServing } = chance.pick(this.cluster.brokers)
    const replicas = isServing ? [...broker!.replicas.partitions()] : []
    await this.#moveTo(
      id,
      chance.pick(disks),
      replicas.filter(() => chance.happens(0.4)),
    )
    this.#events.add('move between disks')
  }

  /** Returns whether the broker has answered. */
  async #moveTo(
    broker: number,
    path: string,
    replicas: readonly { topic: string; partition: number }[],
  ): Promise<boolean> {
    const topics = replicas.map(({ topic, partition }) => ({ name: topic, partitions: [partition] }))
    return (await this.ask(broker, alterReplicaLogDirs, 2, { dirs: [{ path, topics }] })) !== null
  }

  /** Moves all replicas of a broker to one disk, including one that has never had a record. */
  async #emptyDisk(): Promise<void> {
    const { world, cluster } = this
    await during(world, 'an idle topic is there', this.create('idle', 2, 3))
    const { id, broker } = world.chance.pick(cluster.brokers)
    const [from] = disks as [string]
    const replicas = [...broker!.replicas.partitions()]
    // A fault may have broken the connection, and the broker refuses new ones until its hung disk has responded.
    for (let left = 100; ; await world.pass(100)) {
      if (await during(world, 'the moves have begun', this.#moveTo(id, disks[1]!, replicas))) break
      assert.ok(left-- > 0, `broker ${id} does not respond`)
    }
    await world.until(`broker ${id} has no replica in ${from}`, 60_000, () =>
      replicas.every(({ log }) => !log.isOpen || !log.folder.startsWith(from)),
    )
  }
}
