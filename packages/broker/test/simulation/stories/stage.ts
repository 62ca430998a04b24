import { subscribe } from 'node:diagnostics_channel'
import { Cluster } from '@vivarium/kafka-client'
import { errorName } from '@vivarium/kafka-protocol'
import { isBug } from '@vivarium/platform/internal/base'
import type { World } from '@vivarium/simulator'
import {
  brokerPort,
  clusterOf,
  type SimulatedBroker,
  type SimulatedCluster,
} from '../../../../test-support/src/simulation/cluster.ts'
import { SimulatedStore } from '../../../../test-support/src/simulation/remote-store.ts'
import type { KafkaBroker } from '../../../src/kafka-broker.ts'
import { Administrator } from '../administrator.ts'
import { unprovokedFailures } from '../failures.ts'
import { type Premise, settingsOf } from './premise.ts'

// Without a subscriber, clients print a warning whenever the simulated brokers are down.
subscribe('vivarium:kafka-client:warning', () => {})

/** A story is about the first partition of this topic. */
export const topic = 'events'
export const brokerIds = [1, 2, 3, 4]

/** The cluster of a story, a view of its inner state, and the record of what has happened. */
export class Stage {
  readonly world: World
  readonly premise: Premise
  readonly cluster: SimulatedCluster
  readonly failures: readonly string[]
  readonly lines: string[] = []
  /** The ids of the topics in which a record has been acknowledged. */
  readonly topicsWithRecords = new Set<string | null>()
  /** The broker processes in which an I/O error has kept a replica from taking its role. */
  readonly withFailedReplica = new WeakSet<KafkaBroker>()
  /** The number of requests that have neither been answered nor timed out. */
  pendingCount = 0
  /** Whether the last undelete has found only one complete replica of the partition. */
  hasLoneUndelete = false
  isLosingResponses = false
  #zookeeperWrites = 0
  #clientCount = 0

  constructor(world: World, premise: Premise) {
    this.world = world
    this.premise = premise
    this.cluster = clusterOf(brokerIds.length, world, {
      servers: premise.servers,
      settings: settingsOf(premise),
      hasDefaultReplication: true,
    })
    this.failures = unprovokedFailures(this.cluster)
    const store = premise.shape === 'tiered' ? new SimulatedStore(world) : null
    for (const server of this.cluster.brokers) {
      const { onCreated, onError } = server
      server.onError = (message, error) => {
        onError(message, error)
        const isProvoked = (error as NodeJS.ErrnoException).code === 'EIO'
        if (isProvoked && message.endsWith('could not take its role') && server.broker)
          this.withFailedReplica.add(server.broker)
      }
      server.remoteStore = store
      server.onCreated = broker => {
        onCreated(broker)
        this.#interceptWrites(server, broker)
      }
    }
  }

  /** The brokers' session sends a write again if its response was lost, so such a write is executed twice. */
  #interceptWrites(server: SimulatedBroker, { zookeeper }: KafkaBroker): void {
    for (const name of ['multi', 'create', 'setData', 'delete'] as const) {
      const write = zookeeper[name].bind(zookeeper) as (...args: unknown[]) => Promise<never>
      zookeeper[name] = async (...args: unknown[]) => {
        if (server.state === 'starting') return write(...args)
        if (this.isLosingResponses && this.world.chance.happens(0.5)) await write(...args)
        return write(...args).finally(() => this.#zookeeperWrites++)
      }
    }
  }

  /** Grows with each line that a broker logs, and with each of its writes to ZooKeeper. */
  get activity(): number {
    return this.cluster.brokers.reduce((sum, { lineCount }) => sum + lineCount, this.#zookeeperWrites)
  }

  tell(text: string): void {
    this.lines.push(`${this.world.nowMs.toFixed(1)} ${text}`)
  }

  /** Tells of a request, and later of its outcome, which is an error code, a text, or nothing after a timeout. */
  request(what: string, task: Promise<number | string | null | undefined>): void {
    this.pendingCount++
    this.tell(`${what} …`)
    const described = task.then(
      outcome => (typeof outcome === 'number' ? errorName(outcome) : (outcome ?? 'no response')),
      (error: Error) => (isBug(error) ? Promise.reject(error) : error.message),
    )
    void described.then(outcome => {
      this.pendingCount--
      this.tell(`${what}: ${outcome}`)
    })
  }

  /** Returns a client on a new machine, which has no connection from before a fault. */
  client(): Administrator {
    return new Administrator(this.#newHost(), this.cluster, new Set())
  }

  /** Runs a task with the Kafka client on a new machine. */
  async withKafkaClient<T>(task: (cluster: Cluster) => Promise<T>): Promise<T> {
    const { clock, network, random } = this.world.machine(this.#newHost()).start()
    const bootstrapServers = this.cluster.brokers.map(({ host }) => `${host}:${brokerPort}`)
    const timeouts = { requestTimeoutMs: 3_000, connectTimeoutMs: 500, retryForMs: 4_000 }
    await using cluster = new Cluster({ bootstrapServers, clock, network, random, ...timeouts })
    return await task(cluster)
  }

  #newHost(): string {
    const number = ++this.#clientCount
    return `10.1.${number >> 8}.${number & 255}`
  }

  /** Looks a znode up on the ZooKeeper server that has the most transactions. */
  znode(path: string) {
    const trees = this.cluster.ensemble.members.flatMap(({ server }) => server?.database?.tree ?? [])
    return trees.sort((a, b) => Number(b.lastProcessedZxid - a.lastProcessedZxid))[0]?.named(path)
  }

  /** The id of the topic in ZooKeeper; null if there is no such topic, or if its deletion has begun. */
  get topicId(): string | null {
    const data = this.znode(`/brokers/topics/${topic}`)?.data
    return !data || this.isDeleting ? null : JSON.parse(String(data)).topic_id
  }

  /**
   * Call this before a request to a broker, and the result after its response. The result returns the id of the
   * topic that the request has concerned, or null if the broker's topic has changed in between.
   */
  watchTopicId(server: SimulatedBroker): () => string | null {
    const known = () => server.broker?.metadata.topic(topic)?.topicId ?? null
    const before = known()
    return () => (known() === before ? before : null)
  }

  get isDeleting(): boolean {
    return this.znode(`/admin/delete_topics/${topic}`) !== undefined
  }

  get controller(): SimulatedBroker | undefined {
    return this.cluster.brokers.find(({ broker }) => broker?.controller.isActive)
  }

  /** The broker that leads the first partition of a topic in the highest epoch. */
  leaderOf(name = topic): SimulatedBroker | undefined {
    return this.cluster.brokers
      .filter(server => replicaOn(server, name)?.isLeader)
      .sort((a, b) => replicaOn(b, name)!.leaderEpoch - replicaOn(a, name)!.leaderEpoch)[0]
  }
}

export function replicaOn({ broker, isServing }: SimulatedBroker, name = topic) {
  return isServing ? broker!.replicas.partition(name, 0) : null
}
