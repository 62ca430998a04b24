import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  buildBatch,
  createTopics,
  findCoordinator,
  metadata,
  offsetCommit,
  produce,
} from '@vivarium/kafka-protocol'
import { protectCluster } from '../../../../packages/broker/src/security/protected-cluster.ts'
import { freePorts } from '../../../../packages/test-support/src/free-ports.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess, until } from '../../brokers.ts'
import { classpath } from '../../peers.ts'
import { lastWarnings, type Observed, range, type Servers } from './careless-client.ts'
import { KafkaConnection } from './kafka-connection.ts'

export const login = { username: 'careless', password: 'secret' }

export interface KafkaCluster extends Observed {
  /** Connects to the broker that coordinates all groups, and leads all topics of `createTopic`. */
  open(): Promise<KafkaConnection>
  /** Like `open`, but connects to the listener that requires TLS and SASL. */
  openSecurely(): Promise<KafkaConnection>
  openController(): Promise<KafkaConnection>
  /** Creates a topic with one partition and three replicas. */
  createTopic(name: string): Promise<void>
}

/** Writes a batch with acks=all, and rejects unless that succeeds. */
export async function write(connection: KafkaConnection, name: string, records: Buffer): Promise<void> {
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const { responses } = await connection.ask(produce, 9, { acks: -1, timeoutMs: 30_000, topicData })
  assert.equal(responses[0]!.partitionResponses[0]!.errorCode, 0)
}

export async function commit(connection: KafkaConnection, groupId: string, committedOffset: number) {
  const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }]
  const { topics } = await connection.ask(offsetCommit, 8, {
    groupId,
    topics: [{ name: 'neighbour', partitions }],
  })
  assert.equal(topics[0]!.partitions[0]!.errorCode, 0)
}

export const recordOf = (sizeBytes: number) => ({
  key: null,
  value: Buffer.alloc(sizeBytes),
  timestampMs: Date.now(),
})

export const succeeds = (task: Promise<unknown>): Promise<boolean> =>
  task.then(
    () => true,
    () => false,
  )

/** Starts a ZooKeeper server and three brokers. The well-behaved client produces and commits. */
export async function startKafkaCluster(
  stack: AsyncDisposableStack,
  servers: Servers,
): Promise<KafkaCluster> {
  const ensemble = stack.use(await Processes.configure(1, { config: { tickTime: 2_000 } }))
  if (servers === 'ours') ensemble.start(1)
  else ensemble.startApache(1, classpath('apache-3.9'))
  await ensemble.serving()
  const { server, authority } = await protectCluster(['127.0.0.1'], { wallMs: Date.now(), randomBytes })
  const keyStore = join(ensemble.folder, 'server.pem')
  await writeFile(keyStore, server.key + server.certificate)
  const ports = await freePorts(6)
  const portOf = (id: number) => ports[id]!
  const securePortOf = (id: number) => ports[3 + id]!
  const startBroker = async (id: number) => {
    const broker = stack.use(
      await BrokerProcess.configure(id, ensemble.connect, [
        `listeners=PLAINTEXT://127.0.0.1:${portOf(id)},SASL_SSL://127.0.0.1:${securePortOf(id)}`,
        'sasl.enabled.mechanisms=PLAIN',
        `listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_${login.username}="${login.password}";`,
        'ssl.keystore.type=PEM',
        `ssl.keystore.location=${keyStore}`,
        'zookeeper.session.timeout.ms=18000',
        'auto.create.topics.enable=false',
        'group.initial.rebalance.delay.ms=3000',
        // Apache's brokers would otherwise map 20 MB of indexes for each partition.
        'log.index.size.max.bytes=65536',
      ]),
    )
    await (servers === 'ours' ? broker.startOurs() : broker.startApache())
    return broker
  }
  const brokers = await Promise.all(range(3).map(startBroker))
  const zookeeper = stack.use(await ensemble.client({ sessionTimeoutMs: 30_000 }))
  const connect = async (port: number, ca?: string) => stack.use(await KafkaConnection.open(port, ca))
  const first = await connect(portOf(0))
  let target = -1
  await until(
    async () => {
      target = (await first.ask(findCoordinator, 2, { key: 'any' })).nodeId
      return target >= 0
    },
    () => 'no broker coordinates groups',
  )
  const open = () => connect(portOf(target))
  const openController = async () =>
    connect(portOf((await first.ask(metadata, 9, { topics: [] })).controllerId))
  let neighbour = await open()
  const small = () => buildBatch({ records: [recordOf(100)] })

  async function createTopic(name: string): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds: range(3).map(at => (target + at) % 3) }]
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
    await (await openController()).ask(createTopics, 5, { topics, timeoutMs: 30_000 })
    await until(
      () => succeeds(write(neighbour, name, small())),
      () => `topic ${name} accepts no records`,
    )
  }

  async function behave(): Promise<void> {
    if (neighbour.socket.destroyed) neighbour = await open()
    await write(neighbour, 'neighbour', small())
    await commit(neighbour, 'neighbour', 1)
  }

  async function leadership(): Promise<string> {
    const paths = ['/controller', ...range(3).map(id => `/brokers/ids/${id}`)]
    const stats = await Promise.all(paths.map(path => zookeeper.exists(path)))
    return stats.map(stat => stat?.czxid).join()
  }

  await createTopic('neighbour')
  await until(
    () => succeeds(behave()),
    () => 'the coordinator accepts no commit',
  )
  return {
    pids: brokers.map(({ pid }) => pid),
    port: portOf(target),
    warnings: () => lastWarnings(brokers.map(({ output }) => output)),
    behave,
    leadership,
    open,
    openSecurely: () => connect(securePortOf(target), authority),
    openController,
    createTopic,
  }
}
