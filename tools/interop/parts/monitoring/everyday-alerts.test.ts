import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { startCluster, type TestCluster } from '@vivarium/testing'
import { WireClient } from '../../../../packages/test-support/src/wire-client.ts'
import { until } from '../../brokers.ts'
import { CommandedConsumer } from './commanded-consumer.ts'
import { EverydayApplications, UntidyApplications } from './everyday-applications.ts'
import { MonitoredDay } from './monitored-day.ts'

const partitions = 3
let cluster: TestCluster
let day: MonitoredDay
let client: Cluster
let producer: Producer
let billing: CommandedConsumer
const closing: (() => unknown)[] = []

before(async () => {
  cluster = await startCluster({
    servers: 3,
    brokers: 3,
    serverSettings: { maxClientCnxns: 60 },
    brokerSettings: { 'min.insync.replicas': 2, 'leader.imbalance.check.interval.seconds': 1 },
  })
  client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  producer = new Producer(client)
  const topics = ['orders', 'reports', 'quiet'].map(name => ({ name, partitions, replicationFactor: 3 }))
  await new Admin(client).createTopics(topics)
  day = new MonitoredDay(cluster)
  billing = consumer('billing', 'orders')
  // The rules know the usual commit intervals of a group only from its earlier commits.
  await day.pass(60, trade)
})

after(async () => {
  for (const close of closing.reverse()) await close()
  await day.close()
  producer.stop()
  await client.close()
  await cluster.stop()
})

function consumer(groupId: string, topic: string): CommandedConsumer {
  const made = new CommandedConsumer(client, groupId, topic, partitions)
  closing.push(() => made[Symbol.asyncDispose]())
  return made
}

const write = (topic: string, count: number) =>
  producer.send(
    Array.from({ length: count }, (_, n) => ({
      topic,
      partition: n % partitions,
      key: null,
      value: `${topic} ${n}`,
    })),
  )

/** Writes orders, and reads them as the billing service. */
async function trade(): Promise<void> {
  await write('orders', 6)
  await billing.read()
}

/** Number of simulated hours of ordinary operation; each takes half a minute. */
const hours = Number(process.env.HOURS ?? 1)

test('an hour of ordinary operation raises no alert', async () => {
  const reports = consumer('nightly-reports', 'reports')
  const idle = consumer('idle', 'quiet')
  let tick = 0
  const everyday = async () => {
    tick++
    await trade()
    if (tick % 10 === 0) await write('reports', 30)
    // This consumer works on one batch for four minutes, and always has a backlog.
    if (tick % 48 === 0) await reports.read(48)
    if (tick % 12 === 0) await idle.read()
  }
  for (let hour = 0; hour < hours; hour++) {
    await write('reports', 900)
    await withApplications(everyday)
    await updateAll(everyday)
    await expireReports(reports, everyday)
    await restartAll()
    await withApplications(everyday)
    // At night, no records are written, and all consumers wait.
    await reports.read()
    await day.pass(720, () => billing.read(), 10)
    assert.deepEqual(day.told, [])
  }
})

/** Lets five minutes pass, in which applications use ZooKeeper beside the brokers. */
async function withApplications(meanwhile: () => unknown): Promise<void> {
  await using applications = new EverydayApplications(cluster.servers.map(({ address }) => address).join())
  await using untidy = new UntidyApplications(cluster.leader.address)
  let tick = 0
  await day.pass(300, () => Promise.all([meanwhile(), applications.work(++tick), untidy.work(tick)]))
}

/**
 * Stops the simulated time until a server leads and all replicas are in sync. This takes a second or two, but
 * on a busy machine minutes of simulated time would pass.
 */
async function settled(): Promise<void> {
  let behind: string[] = []
  const hasSettled = async () => {
    if (!cluster.servers.some(({ role }) => role === 'leader')) return false
    const topics = await client.refresh(null)
    behind = topics
      .filter(({ partitions: all }) => all.some(({ isr, replicas }) => isr.length < replicas.length))
      .map(({ name }) => name)
    return behind.length === 0
  }
  await until(hasSettled, () => `no leader, or replicas of ${behind} are behind`)
}

/** Performs a rolling restart of brokers and servers, as an upgrade does. */
async function updateAll(meanwhile: () => unknown): Promise<void> {
  for (const broker of cluster.brokers) {
    await broker.stop()
    await day.pass(25, meanwhile)
    await broker.start()
    await day.pass(3, meanwhile, 1)
    await settled()
    await day.pass(60, meanwhile)
  }
  for (const server of cluster.servers) {
    await server.stop()
    await day.pass(1, meanwhile, 1)
    await settled()
    await day.pass(14, meanwhile, 1)
    await server.start()
    await day.pass(45, meanwhile)
  }
}

/** Lets retention delete the records that a slow group has read, up to its very last commit. */
async function expireReports(reports: CommandedConsumer, meanwhile: () => unknown): Promise<void> {
  await write('reports', 3_000)
  await day.pass(60, meanwhile)
  await reports.read()
  await day.pass(5, meanwhile)
  const admin = new Admin(client)
  await admin.deleteRecords(await admin.listConsumerGroupOffsets('nightly-reports'))
  await day.pass(600, meanwhile, 10)
}

/** Stops everything, and starts it again 20 minutes later. */
function restartAll(): Promise<void> {
  return day.pause(1_200, async () => {
    for (const member of [...cluster.brokers, ...cluster.servers]) await member.stop()
    await Promise.all(cluster.servers.map(server => server.start()))
    await Promise.all(cluster.brokers.map(broker => broker.start()))
    await settled()
  })
}

interface Fault {
  what: string
  /** The rule that must fire first. */
  rule: string
  withinSeconds: number
  /** Other rules that may fire within a further minute. */
  also?: readonly string[]
  /** Causes the problem. Returns a function that repairs it. */
  begin(): Promise<() => unknown>
  meanwhile?: () => unknown
}

const killed = async (members: readonly { kill(): Promise<void>; start(): Promise<void> }[]) => {
  for (const member of members) await member.kill()
  return () => Promise.all(members.map(member => member.start()))
}
const followers = () => cluster.servers.filter(({ role }) => role === 'follower')
const refusedHost = '127.0.0.9'
const addressOfLeader = () => cluster.leader.ports.client

const faults: readonly Fault[] = [
  {
    what: 'a follower of the ensemble is killed',
    rule: 'ServerDown',
    withinSeconds: 10,
    also: ['QuorumAtRisk'],
    begin: () => killed(followers().slice(0, 1)),
  },
  {
    what: 'the leader of the ensemble is killed',
    rule: 'LeaderChanged',
    withinSeconds: 10,
    begin: async () => {
      const repair = await killed([cluster.leader])
      await settled()
      return repair
    },
  },
  {
    what: 'two of three servers are killed',
    rule: 'ServerDown',
    withinSeconds: 10,
    also: ['NoLeader'],
    begin: () => killed(followers()),
  },
  {
    what: 'a broker is killed that has the only replica of some partitions',
    rule: 'BrokerDown',
    withinSeconds: 10,
    also: ['OfflinePartitions', 'UnderReplicated'],
    begin: async () => {
      await new Admin(client).createTopics([{ name: 'alone', partitions, replicationFactor: 1 }])
      const repair = await killed(cluster.brokers.slice(0, 1))
      return async () => {
        await repair()
        await new Admin(client).deleteTopics(['alone'])
      }
    },
  },
  {
    what: 'a client wants to store more than a znode may hold',
    rule: 'LargeRequests',
    withinSeconds: 5,
    begin: async () => {
      const greedy = await WireClient.connect(addressOfLeader())
      greedy.sendFrame(Buffer.alloc(2 * 1024 * 1024))
      await greedy.closed()
      return () => {}
    },
  },
  {
    what: 'a consumer fails on the same record again and again',
    rule: 'ConsumerStuck',
    withinSeconds: 420,
    begin: async () => () => billing.read(),
    meanwhile: () => write('orders', 6),
  },
  {
    what: 'records are deleted before a group has read them',
    rule: 'UnreadRecordsDeleted',
    withinSeconds: 15,
    begin: async () => {
      const admin = new Admin(client)
      const all = Array.from({ length: partitions }, (_, partition) => ({ topic: 'orders', partition }))
      await write('orders', 500)
      await admin.deleteRecords(await admin.listOffsets(all, 'latest'))
      return trade
    },
    meanwhile: () => {},
  },
  {
    what: 'a consumer is too slow for what comes',
    rule: 'ConsumerFallingBehind',
    withinSeconds: 480,
    begin: async () => () => billing.read(),
    meanwhile: async () => {
      await write('orders', 30)
      await billing.read(2)
    },
  },
  {
    what: 'the last consumer of a group is gone',
    rule: 'GroupEmpty',
    withinSeconds: 400,
    begin: async () => {
      await billing[Symbol.asyncDispose]()
      return async () => {
        billing = consumer('billing', 'orders')
        await day.pass(20)
        await billing.read()
      }
    },
    meanwhile: () => write('orders', 6),
  },
  {
    what: 'a client opens a session for each of its requests',
    rule: 'TooManyConnections',
    withinSeconds: 5,
    begin: async () => {
      const sockets = Array.from({ length: 80 }, () =>
        connect(addressOfLeader(), '127.0.0.1').on('error', () => {}),
      )
      return () => {
        for (const socket of sockets) socket.destroy()
      }
    },
  },
  {
    what: 'a host reaches max.connections.per.ip',
    rule: 'TooManyConnections',
    withinSeconds: 15,
    begin: async () => {
      const limitTo = (overrides: string) =>
        new Admin(client).alterConfigs(
          { type: 'broker', name: '' },
          { 'max.connections.per.ip.overrides': overrides },
        )
      await limitTo(`${refusedHost}:0`)
      return () => limitTo('')
    },
    meanwhile: async () => {
      const port = Number(cluster.bootstrapServers[0]!.split(':')[1])
      await once(connect({ host: '127.0.0.1', port, localAddress: refusedHost }).resume(), 'close')
    },
  },
  {
    what: 'a load balancer asks the client port for a web page',
    rule: 'ForeignBytes',
    withinSeconds: 5,
    begin: async () => {
      for (let count = 0; count < 12; count++) {
        const socket = await WireClient.open(addressOfLeader())
        socket.sendBytes(Buffer.from('GET / HTTP/1.1\r\n\r\n'))
        await socket.closed()
      }
      return () => {}
    },
  },
]

for (const { what, rule, withinSeconds, also = [], begin, meanwhile = trade } of faults)
  test(`${what}: ${rule} reports it within ${withinSeconds} s`, async () => {
    const before = day.told.length
    const repair = await begin()
    try {
      await day.until(rule, 'firing', withinSeconds, meanwhile)
      assert.match(day.told[before]!, new RegExp(` ${rule}: `))
      for (const other of also)
        if (!day.firing.includes(other)) await day.until(other, 'firing', 90, meanwhile)
    } finally {
      await repair()
    }
    await day.untilCalm(900, trade)
  })
