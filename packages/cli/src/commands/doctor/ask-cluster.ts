import { readBroker } from '@vivarium/broker/metadata'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import { describeCluster, describeLogDirs } from '@vivarium/kafka-protocol'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import {
  type ClientAccess,
  fourLetterWord,
  parseConnectString,
  type ZooKeeper,
} from '@vivarium/zookeeper-client'
import { metadataOf } from '../../kafka-tools/cluster.ts'
import { isFailure } from '../../kafka-tools/server-error.ts'
import { describeTopics } from '../../kafka-tools/topics-by-broker.ts'
import { speaksTls } from '../../speaks-tls.ts'
import type { BrokerFacts } from './brokers.ts'
import type { ServerFacts } from './ensemble.ts'

const timeoutMs = 3_000

/** Asks every broker for its view of the cluster. */
export async function askBrokers(cluster: Cluster): Promise<BrokerFacts> {
  const { brokers, controllerId, clusterId } = await metadataOf(cluster, [])
  const { topics, minIsrOf } = await describeTopics(cluster, () => true, { needsController: false })
  return {
    clusterId,
    controller: controllerId < 0 ? null : controllerId,
    brokers: await Promise.all(
      brokers.map(async ({ nodeId, host, port }) => {
        const facts = { id: nodeId, address: `${host}:${port}` }
        try {
          const answer = await cluster.broker(nodeId, describeCluster, {})
          const { results } = await cluster.broker(nodeId, describeLogDirs, { topics: [] })
          const directories = results
            .filter(({ totalBytes }) => totalBytes > 0)
            .map(({ logDir: path, totalBytes, usableBytes: freeBytes }) => ({ path, totalBytes, freeBytes }))
          return { ...facts, error: null, clusterId: answer.clusterId, directories }
        } catch (error) {
          if (!isFailure(error)) throw error
          return { ...facts, error: error.message, clusterId: null }
        }
      }),
    ),
    partitions: topics.flatMap(topic =>
      topic.partitions.map(partition => ({
        name: `${topic.name}-${partition.index}`,
        isThrottled: [...topic.configs].some(([key, value]) => key.endsWith('.throttled.replicas') && value),
        leader: partition.leader,
        replicas: partition.replicas,
        adding: partition.adding.length,
        isr: partition.isr,
        minIsr: minIsrOf(topic, partition),
        hasChosenMinIsr: topic.configs.has('min.insync.replicas'),
      })),
    ),
    moving: new Set(
      topics.flatMap(({ name, partitions }) =>
        partitions.filter(({ adding }) => adding.length > 0).map(({ index }) => `${name}-${index}`),
      ),
    ),
  }
}

/** Returns `zookeeper.connect` of a broker, or null if it has none. */
export async function zookeeperOf(cluster: Cluster, id: number): Promise<string | null> {
  const owner = { type: 'broker', name: String(id) } as const
  const [setting] = await new Admin(cluster).describeConfigs(owner, ['zookeeper.connect'])
  return setting?.value || null
}

/** Queries the state of each server of an ensemble. */
export function askEnsemble(connect: string, { tls }: ClientAccess): Promise<ServerFacts[]> {
  const { hosts } = parseConnectString(connect)
  return Promise.all(
    hosts.map(async address => {
      const facts = { address: `${address.host}:${address.port}`, mode: null, zxid: null, outstanding: 0 }
      try {
        const options = { network: nodeNetwork, clock: nodeClock, timeoutMs, tls }
        const text = await fourLetterWord(address, 'srvr', options)
        // A server without a quorum says so. Silence has other causes.
        if (text === '')
          throw new Error(
            'it closed the connection, so it may not be a ZooKeeper server, or may have reached maxClientCnxns',
          )
        const value = (name: string) => new RegExp(`^${name}: (\\S+)$`, 'm').exec(text)?.[1] ?? null
        const zxid = value('Zxid')
        return {
          ...facts,
          error: null,
          mode: value('Mode'),
          zxid: zxid === null ? null : BigInt(zxid),
          outstanding: Number(value('Outstanding') ?? 0),
        }
      } catch (error) {
        reportIfBug(error)
        const wantsTls = tls === null && (await speaksTls(address))
        return { ...facts, error: (error as Error).message, wantsTls }
      }
    }),
  )
}

/** Reads when each broker registered, by its own clock and by ZooKeeper's. */
export async function askRegistrations(zk: ZooKeeper) {
  const { children } = await zk.getChildren('/brokers/ids')
  return Promise.all(
    children.map(async id => {
      const { data, stat } = await zk.getData(`/brokers/ids/${id}`)
      readBroker(Number(id), data)
      const { timestamp } = JSON.parse(String(data)) as { timestamp: string }
      return { id: Number(id), registeredMs: Number(timestamp), storedMs: Number(stat.mtime) }
    }),
  )
}
