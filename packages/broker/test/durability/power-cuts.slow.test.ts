// Cuts the power of a whole cluster whose data lies on a real file system, because the simulated disk can only show
// what we know about such file systems. `POWER_CUTS` is the number of cuts for each of them.
import assert from 'node:assert/strict'
import { randomInt, randomUUID } from 'node:crypto'
import { existsSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { freePorts } from '../../../test-support/src/free-ports.ts'
import { ServerProcess, sourceFlags } from '../../../test-support/src/server-process.ts'
import { until } from '../../../test-support/src/until.ts'
import { type FileSystem, LoopDisk } from './loop-disk.ts'

const cuts = Number(process.env.POWER_CUTS ?? 0)
const skip = cuts === 0 && 'POWER_CUTS is not set'
const partitions = 6
/** A single replica shows a loss that the others would hide. */
const topics = [
  { name: 'replicated', partitions, replicationFactor: 3 },
  { name: 'single', partitions, replicationFactor: 1 },
]

/** One ZooKeeper server and three brokers that share a disk. */
async function startRack(stack: AsyncDisposableStack, fileSystem: FileSystem, settings: string[] = []) {
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), 'power-cuts-'))).path
  const disk = stack.use(await LoopDisk.create(folder, fileSystem))
  const [zookeeperPort, ...ports] = await freePorts(4)
  const write = (name: string, lines: string[]) => {
    writeFileSync(join(folder, name), lines.join('\n'))
    return join(folder, name)
  }
  const zookeeper = [
    `dataDir=${disk.path}/zookeeper`,
    `clientPort=${zookeeperPort}`,
    'clientPortAddress=127.0.0.1',
    'admin.enableServer=false',
  ]
  const brokerFiles = ports.map((port, id) =>
    write(`broker-${id}.properties`, [
      `broker.id=${id}`,
      `listeners=PLAINTEXT://127.0.0.1:${port}`,
      `zookeeper.connect=127.0.0.1:${zookeeperPort}`,
      `log.dirs=${disk.path}/broker-${id}`,
      // Cuts should also hit the rolls of segments and the releases of the journal.
      'log.segment.bytes=1048576',
      'vivarium.journal.bytes=1048576',
      ...settings,
    ]),
  )
  let servers: ServerProcess[] = []
  const boot = () => {
    const bootId = write(`boot-${randomUUID()}`, [randomUUID()])
    servers = [
      ServerProcess.start('zookeeper-server', write('zoo.cfg', zookeeper)),
      ...brokerFiles.map(file => startBroker(file, bootId)),
    ]
  }
  const kill = () => Promise.all(servers.map(server => server.stop()))
  stack.defer(async () => void (await kill()))
  const outputs = () => servers.map(({ output }) => output.slice(-3_000)).join('\n----\n')
  const cutAndBoot = async () => {
    assert.ok(!servers.some(({ hasExited }) => hasExited), outputs())
    for (const server of servers) server.signal('SIGSTOP')
    await disk.cutPower()
    await kill()
    await disk.restorePower()
    boot()
  }
  // A broker removes its journal after the replay, and then recovers its logs.
  const beginToRecover = () =>
    until(() => ports.some((_, id) => !existsSync(`${disk.path}/broker-${id}/.journal-0`)), outputs)
  const started = () => until(() => servers.slice(1).every(({ output }) => /started/.test(output)), outputs)

  boot()
  await started()
  const bootstrapServers = ports.map(port => `127.0.0.1:${port}`)
  const cluster = stack.use(new Cluster({ bootstrapServers, logger: { warn: () => {} } }))
  const admin = new Admin(cluster)
  await until(async () => (await admin.describeCluster()).brokers.length === 3, outputs)
  await admin.createTopics(topics)
  return { cluster, cutAndBoot, beginToRecover, started, outputs }
}

/** A broker learns of a power loss from the kernel's boot id, so it sees another one in a mount namespace of its own. */
function startBroker(settings: string, bootId: string): ServerProcess {
  const main = fileURLToPath(new URL('../../src/main.ts', import.meta.url))
  const script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'
  const broker = [process.execPath, ...sourceFlags, main, settings]
  return new ServerProcess('unshare', ['--mount', 'sh', '-c', script, bootId, ...broker])
}

/** A numbered record for each partition. Now and then, one is so large that it bypasses the journal. */
function round(number: number) {
  return topics.flatMap(({ name: topic }) =>
    Array.from({ length: partitions }, (_, partition) => {
      const value = Buffer.alloc(randomInt(100) === 0 ? 200_000 : randomInt(2_000), 'x')
      return { topic, partition, key: `${number}`, value }
    }),
  )
}

/** The numbers of the records in each partition. */
async function numbersIn(cluster: Cluster): Promise<number[][]> {
  const numbers = Array.from({ length: topics.length * partitions }, (): number[] => [])
  const all = topics.map(({ name }) => ({ topic: name, last: Number.POSITIVE_INFINITY }))
  for await (const records of readTopics(cluster, all, { untilEnd: true }))
    for (const { topic, partition, key } of records)
      numbers[topics.findIndex(({ name }) => name === topic) * partitions + partition]!.push(Number(`${key}`))
  return numbers
}

for (const fileSystem of ['ext4', 'xfs'] as const) {
  test(`on ${fileSystem}, power cuts lose and repeat no record, even during a recovery`, {
    skip,
  }, async () => {
    await using stack = new AsyncDisposableStack()
    const { cluster, cutAndBoot, beginToRecover, outputs } = await startRack(stack, fileSystem)
    const producer = new Producer(cluster, { deliveryTimeoutMs: 600_000 })
    let rounds = 0
    let isWriting = true
    const writing = (async () => {
      for (; isWriting; rounds++) await producer.send(round(rounds))
    })()
    for (let cut = 1; cut <= cuts; cut++) {
      const enough = rounds + 20
      const isDuringRecovery = cut % 3 === 0
      await Promise.race([
        writing,
        isDuringRecovery ? beginToRecover() : until(() => rounds >= enough, outputs),
      ])
      await delay(randomInt(isDuringRecovery ? 100 : 2_000))
      await cutAndBoot()
    }
    isWriting = false
    await writing
    for (const numbers of await numbersIn(cluster)) assert.deepEqual(numbers, [...Array(rounds).keys()])
  })

  test(`on ${fileSystem}, the same cut loses records of brokers that opt out of syncs`, {
    skip,
  }, async () => {
    await using stack = new AsyncDisposableStack()
    const withoutSyncs = ['log.flush.interval.messages=9223372036854775807']
    const { cluster, cutAndBoot, started } = await startRack(stack, fileSystem, withoutSyncs)
    const producer = new Producer(cluster)
    const rounds = 50
    for (let number = 0; number < rounds; number++) await producer.send(round(number))
    await cutAndBoot()
    await started()
    assert.ok((await numbersIn(cluster)).some(({ length }) => length < rounds))
  })
}
