// Instances start, share tasks, keep state and stop.
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { PartitionReader } from '@vivarium/kafka-client/internal'
import { BusyProgram } from '../../../test-support/src/busy-program.ts'
import { until } from '../../../test-support/src/until.ts'
import {
  app,
  type CommitReport,
  int64,
  type Running,
  type StartOptions,
  type StreamsEvent,
  text,
  topic,
} from '../../src/index.ts'
import { type Brokers, startBrokers } from '../brokers.ts'
import { counting, threaded } from '../counting-app.ts'

let servers: Brokers
let cluster: Cluster
let admin: Admin
let folder: string

before(async () => {
  servers = await startBrokers()
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  admin = new Admin(cluster)
  folder = await mkdtemp(join(tmpdir(), 'streams-'))
  await admin.createTopics([
    { name: 'orders', partitions: 4 },
    { name: 'counts', partitions: 2 },
  ])
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
  await rm(folder, { recursive: true, force: true })
})

async function order(count: number): Promise<void> {
  const producer = new Producer(cluster)
  const value = (i: number) => JSON.stringify({ customer: `c${i % 10}`, total: i })
  await producer.send(
    Array.from({ length: count }, (_, i) => ({ topic: 'orders', key: `${i}`, value: value(i) })),
  )
  await producer.close()
}

/** The last count of each customer. */
async function latestCounts(): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  for await (const records of readTopics(cluster, [{ topic: 'counts', last: Infinity }], { untilEnd: true }))
    for (const { key, value } of records) found.set(`${key}`, int64.deserialize(value!, 0, 8))
  return found
}

test('counts continue after restarts, with the state on disk, and from the changelog when the disk is lost', async () => {
  const options: StartOptions = {
    bootstrapServers: servers.bootstrap,
    state: { folder },
    commitEvery: '100ms',
  }
  for (const round of [1, 2, 3]) {
    if (round === 3) await rm(folder, { recursive: true })
    await using running = await counting('shop').shop.start(options)
    await order(1_000)
    await until(
      async () => {
        const latest = [...(await latestCounts()).values()].filter(count => count <= 300)
        return latest.length === 10 && latest.every(count => count === round * 100)
      },
      () => `round ${round}: ${JSON.stringify(running.status)}`,
    )
  }
  assert.ok((await admin.listGroups()).map(({ groupId }) => groupId).includes('shop'))
  const names = (await cluster.refresh(null)).map(({ name }) => name)
  assert.ok(names.includes('shop-per-customer-repartition') && names.includes('shop-per-customer-changelog'))
})

test('threads share the work, and the tables of all can be read', async () => {
  const module = new URL('../counting-app.ts', import.meta.url).href
  const options: StartOptions = {
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '100ms',
    queries: {},
  }
  const processed = new Map<string, number>()
  const followed = (report: unknown) => {
    for (const { task, processed: count } of (report as CommitReport).tasks) processed.set(task, count)
  }
  subscribe('vivarium:streams:commit', followed)
  await using running = await threaded.shop.start({
    ...options,
    instanceId: 'host-1',
    workers: { count: 2, module },
  })
  await until(
    async () => (await running.table(threaded.perCustomer).get('c1')) === 300,
    () => JSON.stringify(running.status),
  )
  await until(
    // Queries see records before the commit that reports them.
    () => running.status.running.length === 8 && processed.size === 8 && Math.max(...processed.values()) > 0,
    () => JSON.stringify([running.status, [...processed]]),
  )
  unsubscribe('vivarium:streams:commit', followed)
  const memberCount = async () => (await admin.describeConsumerGroups(['threaded']))[0].members.length
  await until(
    async () => (await memberCount()) === 2,
    () => 'the threads take each other’s place',
  )
})

test('each call of close waits until the work is committed', async () => {
  await admin.createTopics([{ name: 'last-words', partitions: 1 }])
  await using producer = new Producer(cluster)
  await producer.send([{ topic: 'last-words', value: 'bye' }])
  const seen = Promise.withResolvers<string>()
  const leaving = app('leaving')
  leaving.stream(topic('last-words', { value: text })).peek(seen.resolve)
  const running = await leaving.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '1h',
  })
  await seen.promise
  let isClosed = false
  // A handler of SIGTERM closes it, and the end of an `await using` block does, too.
  void running.close().then(() => {
    isClosed = true
  })
  await running.close()
  assert.ok(isClosed)
  assert.equal((await admin.listConsumerGroupOffsets('leaving', null, { requireStable: true }))[0]?.offset, 1)
})

test('a partition is fetched by the instance that owns it, and by no other', async t => {
  const readers: PartitionReader[][] = [[], []]
  const { take } = PartitionReader.prototype
  t.mock.method(PartitionReader.prototype, 'take', function (this: PartitionReader) {
    const fetched = take.call(this)
    for (const { topic: name, partition } of fetched) if (name === 'shared') readers[partition]!.push(this)
    return fetched
  })
  await admin.createTopics([{ name: 'shared', partitions: 2 }])
  const sharing = app('sharing')
  sharing.stream(topic('shared', { value: text })).peek(() => {})
  const options: StartOptions = { bootstrapServers: servers.bootstrap, state: 'memory', commitEvery: '50ms' }
  await using first = await sharing.start(options)
  await until(
    () => first.status.running.length === 2,
    () => JSON.stringify(first.status),
  )
  await using second = await sharing.start(options)
  await until(
    () => first.status.running.length === 1 && second.status.running.length === 1,
    () => JSON.stringify([first.status, second.status]),
  )
  await using producer = new Producer(cluster)
  for (let count = 1; count <= 5; count++) {
    await producer.send([0, 1].map(partition => ({ topic: 'shared', value: 'x', partition })))
    await until(
      () => readers.every(({ length }) => length >= count),
      () => 'nothing is fetched',
    )
  }
  assert.deepEqual(
    readers.map(list => new Set(list).size),
    [1, 1],
  )
})

test('an instance that pauses keeps its tasks and resumes where it stopped', async () => {
  await admin.createTopics([
    { name: 'steps', partitions: 1 },
    { name: 'taken', partitions: 1 },
  ])
  const walking = app('walking')
  walking.stream(topic('steps', { value: text })).to(topic('taken', { value: text }))
  await using running = await walking.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '20ms',
    queries: {},
  })
  await using producer = new Producer(cluster)
  const taken: string[] = []
  const reading = readTopics(cluster, [{ topic: 'taken', last: Infinity }])[Symbol.asyncIterator]()
  const step = async (value: string) => {
    await producer.send([{ topic: 'steps', value }])
  }
  const next = async () => {
    for (const { value } of (await reading.next()).value!) taken.push(`${value}`)
  }
  const work = async () => {
    const { running: tasks } = (await (await fetch(`http://${running.address}/status`)).json()) as {
      running: { processed: number; lag: number }[]
    }
    return tasks.map(({ processed, lag }) => ({ processed, lag }))
  }
  await step('first')
  await next()
  running.pause()
  await step('second')
  await until(
    async () => (await work())[0]?.lag === 1,
    () => JSON.stringify(running.status),
  )
  assert.deepEqual(await work(), [{ processed: 1, lag: 1 }])
  running.resume()
  await next()
  assert.deepEqual(taken, ['first', 'second'])
  await reading.return?.(undefined)
})

test('an application that reuses the id of a different application gets an error that names the difference, and the other application keeps running', async () => {
  await admin.createTopics([{ name: 'lines', partitions: 1 }])
  const options: StartOptions = { bootstrapServers: servers.bootstrap, state: 'memory' }
  const lines = app('twins')
  lines.stream(topic('lines', { value: text })).peek(() => {})
  await using first = await lines.start(options)
  await until(
    () => first.status.running.length === 1,
    () => JSON.stringify(first.status),
  )
  const other = app('twins')
  other
    .stream(topic('orders', { value: text }))
    .groupByKey()
    .count('n')
  const second = await other.start(options)
  await assert.rejects(
    second.done,
    /'twins' run a different topology: sub-topology 0 reads lines there, and reads orders and keeps n here/,
  )
  await until(
    () => first.status.running.length === 1,
    () => JSON.stringify(first.status),
  )
})

test('another instance keeps a standby replica and takes over immediately', async () => {
  const events: StreamsEvent[] = []
  const options = (name: string): StartOptions => ({
    bootstrapServers: servers.bootstrap,
    state: { folder: join(folder, name) },
    commitEvery: '100ms',
    standbys: 1,
    onEvent: event => events.push(event),
  })
  await using first = await counting('copied').shop.start(options('a'))
  await using second = await counting('copied').shop.start(options('b'))
  await until(
    // Four of the eight tasks have state. Which instance runs them differs from run to run.
    () =>
      second.status.running.length === 4 && first.status.standby.length + second.status.standby.length === 4,
    () => JSON.stringify([first.status, second.status]),
  )
  await first.close()
  await until(
    () => second.status.running.length === 8,
    () => JSON.stringify(second.status),
  )
  assert.equal(second.status.restoring.length, 0)
})

test('an instance with a backlog gives tasks to one that joins', async () => {
  await admin.createTopics([{ name: 'backlog', partitions: 2 }])
  const producer = new Producer(cluster)
  await producer.send(Array.from({ length: 10_000 }, (_, i) => ({ topic: 'backlog', value: `${i}` })))
  await producer.close()
  const options: StartOptions = { bootstrapServers: servers.bootstrap, state: 'memory' }
  const slow = () => {
    const application = app('slow')
    application.stream(topic('backlog', { value: text })).peek(() => {
      const untilMs = performance.now() + 1
      while (performance.now() < untilMs);
    })
    return application
  }
  await using first = await slow().start(options)
  await until(
    () => first.status.running.length === 2,
    () => JSON.stringify(first.status),
  )
  await using second = await slow().start(options)
  await until(
    () => first.status.running.length === 1 && second.status.running.length === 1,
    () => JSON.stringify([first.status, second.status]),
  )
})

test('with exactly-once, every count is written once, or an error says that the brokers do not support transactions', async () => {
  const options: StartOptions = {
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    guarantee: 'exactly-once',
  }
  const { shop, perCustomer } = counting('exact')
  let running: Running
  try {
    running = await shop.start({ ...options, queries: {} })
  } catch (error) {
    return assert.match((error as Error).message, /do not support transactions/)
  }
  await using exact = running
  await until(
    async () => (await exact.table(perCustomer).get('c1')) === 300,
    () => JSON.stringify(exact.status),
  )
})

test('heartbeats and commits run between the records of a step that computes for a long time', async () => {
  await admin.createTopics([{ name: 'pictures', partitions: 3 }])
  await using producer = new Producer(cluster)
  await producer.send(
    Array.from({ length: 30 }, (_, i) => ({ topic: 'pictures', partition: i % 3, value: '' })),
  )
  const program = new BusyProgram()
  const painter = app('painter')
  painter.stream(topic('pictures', { value: text })).peek(() => program.compute())
  await using _running = await painter.start({ bootstrapServers: servers.bootstrap, state: 'memory' })
  await until(
    () => program.records >= 30,
    () => `${program.records} records`,
  )
  // Each task gets a record in each round.
  assert.ok(program.maxInOneTurn <= 3, `${program.maxInOneTurn} records in one turn`)
})
