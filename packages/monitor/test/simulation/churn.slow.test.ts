// Runs an ensemble, brokers and their monitor while topics, groups, producers, transactions and sessions come and
// go, each under a new name. `MINUTES=600` is the long run, which outlasts the monitor's own windows and also finds
// small leaks of memory.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { Admin, Cluster, GroupConsumer, Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import type { ZooKeeperServer } from '../../../zookeeper-server/src/index.ts'
import { MonitoredSite } from './site.ts'

/** The longest retention below is one minute. */
const minutes = Number(process.env.MINUTES ?? 10)
const programsPerMinute = 10
/** Longer than every expiry below. */
const expiryMs = 90_000
/** Covers the code that V8 compiles in the second half, and the bounded caches and windows. */
const heapToleranceBytes = 4_000_000
/** A few logs may have one more segment, with its indexes and its producer snapshot. */
const fileTolerance = 60
const timerTolerance = 20

const brokerSettings = {
  'offsets.retention.minutes': 1,
  'offsets.retention.check.interval.ms': 5_000,
  'offsets.topic.segment.bytes': 20_000,
  'transaction.state.log.segment.bytes': 20_000,
  'producer.id.expiration.ms': 20_000,
  'producer.id.expiration.check.interval.ms': 5_000,
  'transactional.id.expiration.ms': 20_000,
  'transaction.remove.expired.transaction.cleanup.interval.ms': 5_000,
  'log.segment.bytes': 20_000,
  'log.retention.ms': 20_000,
  'log.retention.check.interval.ms': 5_000,
  'log.cleaner.backoff.ms': 2_000,
  'log.cleaner.delete.retention.ms': 5_000,
  'log.cleaner.min.cleanable.ratio': 0.01,
  'log.segment.delete.delay.ms': 1_000,
  'log.initial.task.delay.ms': 1_000,
}

setFlagsFromString('--expose-gc')
const collectGarbage: () => void = runInNewContext('gc')

/** A short-lived program. Every second one is killed, so that its sessions have to expire. */
async function comeAndGo(site: MonitoredSite, number: number): Promise<void> {
  const machine = site.world.machine(`10.0.8.${number % programsPerMinute}`)
  const { network, clock, random } = machine.start()
  const name = `program-${number}`
  const connect = site.servers.map(({ host }) => `${host}:2181`).join()
  const zk = new ZooKeeper({ connect, network, clock, random })
  await zk.create(`/${name}`, '', { mode: 'ephemeral' })
  await zk.exists(`/${name}-missing`, { watch: () => {} })
  const { bootstrapServers } = site
  const cluster = new Cluster({ bootstrapServers, clientId: name, network, clock, random })
  await new Admin(cluster).createTopics([{ name, partitions: 1 }])
  const records = [name, 'lasting'].map(topic => ({ topic, value: name }))
  await new Producer(cluster).send(records)
  await new TransactionalProducer(cluster, { transactionalId: name }).transaction(async transaction => {
    await transaction.send(records)
    await transaction.sendOffsets([{ topic: 'lasting', partition: 0, offset: 0 }], { groupId: name })
  })
  const protocol = number % 4 < 2 ? 'classic' : 'consumer'
  const consumer = new GroupConsumer(cluster, {
    groupId: name,
    topics: [name],
    startAt: 'earliest',
    protocol,
  })
  await new Promise((resolve, reject) => consumer.eachRecord(resolve).catch(reject))
  await consumer.close()
  await new Admin(cluster).deleteTopics([name])
  if (number % 2 === 0) await Promise.all([zk.close(), cluster.close()])
  machine.kill()
}

/** Gives the monitor's topics, which it keeps for days, the same short retention as all others. */
async function shortenRetention(site: MonitoredSite, admin: Admin): Promise<void> {
  const { metadata } = site.brokers[0]!.program!
  await site.world.until(
    'the monitor has its topics',
    60_000,
    () => metadata.topic('zookeeper-logs') !== null,
  )
  await site.world.pass(10_000)
  const configs = { 'retention.ms': '20000', 'segment.ms': '10000' }
  for (const { name } of await site.during('topics are listed', admin.describeTopics()))
    if (!name.startsWith('__'))
      await site.during('it is changed', admin.alterConfigs({ type: 'topic', name }, configs))
}

async function runHalf(site: MonitoredSite, half: number) {
  for (let minute = (half * minutes) / 2; minute < ((half + 1) * minutes) / 2; minute++) {
    const endMs = site.world.nowMs + 60_000
    const numbers = Array.from({ length: programsPerMinute }, (_, at) => minute * programsPerMinute + at)
    await site.during('the programs have ended', Promise.all(numbers.map(number => comeAndGo(site, number))))
    await site.world.pass(endMs - site.world.nowMs)
  }
  await site.world.pass(expiryMs)
  return measure(site)
}

function measure({ world, servers, brokers, members, monitors }: MonitoredSite) {
  const files = brokers.flatMap(({ machine }) => [...machine.disk.image()])
  const internal = files.filter(([path]) => /\/__.*\.log$/.test(path))
  const processes = [...members, ...monitors]
  // The rig keeps all logs. Searching a text joins its pieces, after which it takes one byte for each character.
  for (const { log } of processes) log.includes('\0')
  const logBytes = processes.reduce((sum, { log }) => sum + log.length, 0)
  collectGarbage()
  return {
    files: files.length,
    openFiles: processes.reduce((sum, { machine }) => sum + machine.disk.openFileCount, 0),
    timers: world.timeline.pendingCount,
    znodes: (servers[0]!.program as ZooKeeperServer).tree.nodeCount,
    internalTopicBytes: internal.reduce((sum, [, content]) => sum + content.length, 0),
    heapBytes: process.memoryUsage().heapUsed - logBytes,
  }
}

test('memory, timers, files, znodes and internal topics level off while programs come and go', async t => {
  const site = new MonitoredSite(1, { isPaired: false, brokerSettings })
  await site.start()
  const admin = new Admin(site.client('10.0.6.1'))
  await site.during('it is created', admin.createTopics([{ name: 'lasting', partitions: 1 }]))
  await shortenRetention(site, admin)
  const [first, second] = [await runHalf(site, 0), await runHalf(site, 1)]
  for (const half of [first, second]) t.diagnostic(JSON.stringify(half))
  assert.equal(second.znodes, first.znodes)
  assert.ok(second.files <= first.files + fileTolerance)
  assert.ok(second.openFiles <= first.openFiles + fileTolerance)
  assert.ok(second.timers <= first.timers + timerTolerance)
  // The active segment of each replica is never compacted.
  assert.ok(second.internalTopicBytes <= first.internalTopicBytes + 6 * 20_000)
  assert.ok(second.heapBytes < first.heapBytes + heapToleranceBytes)
})
