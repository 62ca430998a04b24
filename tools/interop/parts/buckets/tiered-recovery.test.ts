import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { runCommand } from '../../../../packages/cli/test/run-command.ts'
import { freePorts } from '../../../../packages/test-support/src/free-ports.ts'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { Processes } from '../../../../packages/test-support/src/quorum-processes.ts'
import { ServerProcess } from '../../../../packages/test-support/src/server-process.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { classpath, without } from '../../peers.ts'
import { bucketSettings, startSeaweed } from './bucket.ts'
import { FaultyProxy } from './faulty-proxy.ts'

const skip = without('apache-3.9', 'seaweedfs')
/** Each round has a rolling restart of all brokers, and a kill. */
const rounds = Number(process.env.ROUNDS ?? 2)
const timeoutMs = 300_000
const copyQuota = 'remote.log.manager.copy.max.bytes.per.second'
const [earliestLocal, latestTiered] = [-4, -5]
const tiered = { 'remote.storage.enable': 'true', 'retention.ms': '-1' }

const partitionsOf = (topic: string, count: number) =>
  Array.from({ length: count }, (_, partition) => ({ topic, partition }))
const valueAt = (partition: number, offset: number) => `${partition}:${offset}:`.padEnd(1_000, String(offset))

/** Three brokers, which fail the test if one exits unexpectedly. */
class Brokers implements AsyncDisposable {
  readonly ids = [1, 2, 3]
  readonly #running = new Map<number, ServerProcess>()
  readonly #folder: string
  readonly #ports: readonly number[]
  readonly #settings: readonly string[]
  zookeeperConnect = ''

  constructor(folder: string, ports: readonly number[], settings: readonly string[]) {
    this.#folder = folder
    this.#ports = ports
    this.#settings = settings
  }

  get bootstrapServers(): string {
    return this.#ports.map(port => `127.0.0.1:${port}`).join()
  }

  async start(id: number): Promise<void> {
    const file = join(this.#folder, `${id}.properties`)
    const lines = [
      `broker.id=${id}`,
      `listeners=PLAINTEXT://127.0.0.1:${this.#ports[id - 1]}`,
      `log.dirs=${join(this.#folder, `logs-${id}`)}`,
      `zookeeper.connect=${this.zookeeperConnect}`,
      'zookeeper.session.timeout.ms=6000',
      'zookeeper.connection.timeout.ms=60000',
      'offsets.topic.num.partitions=1',
      'min.insync.replicas=2',
      'default.replication.factor=3',
    ]
    await writeFile(file, [...lines, ...this.#settings].join('\n'))
    const broker = ServerProcess.start('broker', file)
    this.#running.set(id, broker)
    await this.until(
      () => broker.output.includes('started (kafka.server.KafkaServer)'),
      `broker ${id} does not start`,
    )
  }

  async until(probe: () => boolean | Promise<boolean>, complaint: string): Promise<void> {
    const output = () => [...this.#running.values()].map(broker => broker.output.slice(-3_000)).join('\n')
    const check = () => {
      for (const broker of this.#running.values())
        assert.ok(!broker.hasExited, `a broker has exited:\n${broker.output.slice(-5_000)}`)
      return probe()
    }
    await until(check, () => `${complaint}:\n${output()}`, timeoutMs)
  }

  async stop(id: number, signal: NodeJS.Signals): Promise<void> {
    const broker = this.#running.get(id)!
    assert.ok(!broker.hasExited, broker.output.slice(-5_000))
    this.#running.delete(id)
    await broker.stop(signal)
    if (signal === 'SIGTERM') assert.match(broker.output.slice(-5_000), /shut down completed/)
  }

  async replaceDisks(): Promise<void> {
    for (const id of this.ids) await this.stop(id, 'SIGKILL')
    for (const id of this.ids) await rm(join(this.#folder, `logs-${id}`), { recursive: true })
    await Promise.all(this.ids.map(id => this.start(id)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const broker of this.#running.values()) await broker.stop()
    await rm(this.#folder, { recursive: true })
  }
}

/** Reads a topic from its start with Apache's consumer, and returns the number of records. */
async function countWithJava(bootstrapServers: string, topic: string, count: number): Promise<number> {
  const { stdout } = await promisify(execFile)('java', [
    ...[
      ...shortLived,
      '-Xmx512m',
      '-cp',
      classpath('apache-3.9'),
      'org.apache.kafka.tools.ConsumerPerformance',
    ],
    ...[
      '--bootstrap-server',
      bootstrapServers,
      '--topic',
      topic,
      '--messages',
      `${count}`,
      '--timeout',
      `${timeoutMs}`,
    ],
  ])
  return Number(stdout.trim().split('\n').at(-1)!.split(', ')[4])
}

test('brokers survive restarts and kills during uploads, and the bucket restores every uploaded record', {
  skip,
}, async t => {
  await using parts = new AsyncDisposableStack()
  const proxy = parts.use(await FaultyProxy.before(await startSeaweed(parts)))
  const zookeeper = parts.use(await Processes.configure(1))
  zookeeper.start(1)
  const folder = await mkdtemp(join(tmpdir(), 'tiered-'))
  const brokers = parts.use(new Brokers(folder, await freePorts(3), bucketSettings(proxy.address, 3)))
  brokers.zookeeperConnect = `127.0.0.1:${zookeeper.clientPorts[0]}/first`
  await Promise.all(brokers.ids.map(id => brokers.start(id)))
  const { bootstrapServers } = brokers
  const connect = () => parts.use(new Cluster({ bootstrapServers, retryForMs: timeoutMs }))
  const cluster = connect()
  const admin = new Admin(cluster)
  const configs = { ...tiered, 'segment.bytes': '2200000', 'local.retention.bytes': '0' }
  await admin.createTopics([{ name: 'orders', partitions: 3, configs }])
  const partitions = partitionsOf('orders', 3)
  // The quota is below the rate of writes, so that there are always uploads.
  await admin.alterConfigs({ type: 'broker', name: '' }, { [copyQuota]: '400000' })
  const producer = new Producer(cluster, { deliveryTimeoutMs: timeoutMs })
  let written = 0
  const write = async () => {
    const offsets = Array.from({ length: 100 }, () => written++)
    await producer.send(
      partitions.flatMap(one => offsets.map(offset => ({ ...one, value: valueAt(one.partition, offset) }))),
    )
  }
  const writeUntil = (probe: () => boolean | Promise<boolean>, complaint: string) =>
    brokers.until(async () => {
      await Promise.all([write(), delay(100)])
      return probe()
    }, complaint)
  const isInSync = async () =>
    (await admin.describeTopics(null)).every(topic => topic.partitions.every(({ isr }) => isr.length === 3))
  const restart = async (id: number, signal: NodeJS.Signals) => {
    await writeUntil(() => proxy.uploadsInFlight > 0, 'nothing is uploaded')
    await brokers.stop(id, signal)
    await write()
    await brokers.start(id)
    await writeUntil(isInSync, 'the replicas are not in sync')
  }
  for (let round = 0; round < rounds; round++) {
    for (const id of brokers.ids) await restart(id, 'SIGTERM')
    await admin.electLeaders(partitions)
    await restart((round % 3) + 1, 'SIGKILL')
  }
  await admin.alterConfigs({ type: 'broker', name: '' }, { [copyQuota]: null })
  let uploaded: number[] = []
  await brokers.until(async () => {
    uploaded = (await admin.listOffsets(partitions, latestTiered)).map(({ offset }) => offset + 1)
    // Partitions without an uploaded segment are missing from the result.
    return uploaded.length === partitions.length && uploaded.every(end => end > written - 2_300)
  }, 'the uploads do not catch up')
  await producer.close()

  const restoreAndRead = async () => {
    const restored = await runCommand('restore', [
      '--bootstrap-server',
      bootstrapServers,
      '--topic',
      'orders',
      '--execute',
    ])
    assert.equal(restored.exitCode, 0, restored.stdout + restored.stderr)
    assert.doesNotMatch(restored.stdout, /Gap|Unreadable|Another lineage/)
    const counts = [0, 0, 0]
    for await (const records of readTopics(connect(), [{ topic: 'orders', last: Number.POSITIVE_INFINITY }], {
      untilEnd: true,
    }))
      for (const { partition, offset, value } of records)
        assert.deepEqual([offset, String(value)], [counts[partition]!++, valueAt(partition, offset)])
    assert.ok(
      counts.every((count, partition) => count >= uploaded[partition]!),
      `read ${counts} of ${uploaded}`,
    )
    const total = counts.reduce((sum, count) => sum + count)
    assert.equal(await countWithJava(bootstrapServers, 'orders', total), total)
    t.diagnostic(
      `${rounds} rounds: ${3 * written} records written, ${uploaded.reduce((sum, end) => sum + end)} uploaded, ${total} restored`,
    )
  }
  await brokers.replaceDisks()
  await restoreAndRead()
  // Now ZooKeeper's data is lost as well.
  brokers.zookeeperConnect = `127.0.0.1:${zookeeper.clientPorts[0]}/second`
  await brokers.replaceDisks()
  await restoreAndRead()
})

test('Apache’s consumer reads the history of 64 partitions, and the broker downloads it once', {
  skip,
}, async t => {
  await using parts = new AsyncDisposableStack()
  const proxy = parts.use(await FaultyProxy.before(await startSeaweed(parts)))
  const broker = parts.use(await LoneBroker.start('ours', bucketSettings(proxy.address, 1)))
  const cluster = parts.use(new Cluster({ bootstrapServers: broker.address }))
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'history', partitions: 64, configs: tiered }])
  const partitions = partitionsOf('history', 64)
  const count = 5_000
  const producer = parts.use(new Producer(cluster))
  const values = Array.from({ length: 100 }, (_, at) => Buffer.from(valueAt(0, at)))
  for (let offset = 0; offset < count; offset += values.length)
    await producer.send(partitions.flatMap(one => values.map(value => ({ ...one, value }))))
  await admin.alterConfigs({ type: 'topic', name: 'history' }, { 'local.retention.ms': '1' })
  const isRemote = async () =>
    (await admin.listOffsets(partitions, earliestLocal)).every(({ offset }) => offset === count)
  await until(isRemote, () => `segments stay on the disk:\n${broker.output}`, timeoutMs)

  proxy.downloadedBytes = 0
  assert.equal(await countWithJava(broker.address, 'history', 64 * count), 64 * count)
  const valueBytes = 64 * count * values[0]!.length
  t.diagnostic(`${proxy.downloadedBytes} bytes were downloaded for ${valueBytes} bytes of values`)
  assert.ok(proxy.downloadedBytes <= 1.1 * valueBytes)
})
