import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import {
  addPartitions,
  Cluster,
  committedOffsets,
  createTopics,
  deleteOffsets,
  deleteTopics,
  describeConfigs,
  describeGroup,
  listGroups,
  offsetsOf,
  PartitionReader,
  Producer,
  partitionOf,
  readTopics,
} from '@vivarium/kafka-client'
import { BusyProgram } from '../../test-support/src/busy-program.ts'
import { until } from '../../test-support/src/test-cluster.ts'
import {
  app,
  type CommitReport,
  int64,
  json,
  type Running,
  type StartOptions,
  type StreamsEvent,
  text,
  topic,
  tumbling,
  windowed,
} from '../src/index.ts'
import { type Brokers, startBrokers } from './brokers.ts'
import { counting, type Order, threaded } from './counting-app.ts'

let servers: Brokers
let cluster: Cluster
let folder: string

before(async () => {
  servers = await startBrokers()
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  folder = await mkdtemp(join(tmpdir(), 'streams-'))
  await createTopics(cluster, [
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

test('counts go on after restarts, with the state on disk, and from the changelog when the disk is lost', async () => {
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
  assert.ok((await listGroups(cluster)).includes('shop'))
  const names = (await cluster.refresh(null)).map(({ name }) => name)
  assert.ok(names.includes('shop-per-customer-repartition') && names.includes('shop-per-customer-changelog'))
})

test('records keep their times, also in topics of the application that were created with those of the brokers', async () => {
  const monthly = app('monthly')
  const perDay = topic('per-day', { key: windowed(text, 86_400_000), value: int64 })
  monthly
    .stream(topic('january', { value: json<Order>() }))
    .groupBy(order => order.customer)
    .window(tumbling('1d'))
    .count('days')
    .toStream()
    .to(perDay)
  const byBrokers = { 'message.timestamp.type': 'LogAppendTime' }
  await createTopics(cluster, [
    { name: 'january', partitions: 4 },
    { name: 'per-day', partitions: 1 },
    { name: 'monthly-days-repartition', partitions: 4, configs: byBrokers },
  ])
  await using producer = new Producer(cluster)
  const day = Date.UTC(2020, 0, 31)
  await producer.send([{ topic: 'january', value: '{"customer":"ann"}', timestampMs: day + 1_000 }])
  await using _ = await monthly.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
  })
  for (const name of ['monthly-days-repartition', 'monthly-days-changelog']) {
    const settings = await describeConfigs(cluster, { type: 'topic', name }, ['message.timestamp.type'])
    assert.deepEqual(
      settings.map(({ value }) => value),
      ['CreateTime'],
    )
  }
  await until(
    async () => {
      for await (const records of readTopics(cluster, [{ topic: 'per-day', last: Infinity }], {
        untilEnd: true,
      }))
        for (const { key } of records) {
          const window = perDay.key.deserialize(key!, 0, key!.length)
          if (window.key === 'ann') return window.start === day
        }
      return false
    },
    () => 'nothing of January',
  )
})

test('threads share the work, and the tables of all can be read', async () => {
  const module = new URL('counting-app.ts', import.meta.url).href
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
    () => running.status.running.length === 8 && processed.size === 8,
    () => JSON.stringify([running.status, [...processed]]),
  )
  unsubscribe('vivarium:streams:commit', followed)
  assert.ok(Math.max(...processed.values()) > 0)
  const memberCount = async () => (await describeGroup(cluster, 'threaded')).members.length
  await until(
    async () => (await memberCount()) === 2,
    () => 'the threads take each other’s place',
  )
})

test('each call of close waits until the work is committed', async () => {
  await createTopics(cluster, [{ name: 'last-words', partitions: 1 }])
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
  assert.equal((await committedOffsets(cluster, 'leaving', null))[0]?.offset, 1)
})

test('a pattern also finds topics that are created later, and reads them from their first record', async () => {
  const all = topic('all-visits', { value: text })
  await createTopics(cluster, [
    { name: 'visits-a', partitions: 2 },
    { name: all.name, partitions: 1 },
  ])
  await using producer = new Producer(cluster)
  const visit = (name: string, value: string) => producer.send([{ topic: name, value }])
  await visit('visits-a', 'before the first start')
  const visits = app('visits')
  visits.streamMatching(/^visits-/, { value: text, startAt: 'latest' }).to(all)
  const options: StartOptions = {
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
    metadataMaxAgeMs: 100,
  }
  const read = async (value: string) => {
    const found: string[] = []
    for await (const records of readTopics(cluster, [{ topic: all.name, last: Infinity }])) {
      found.push(...records.map(record => `${record.value}`))
      if (found.includes(value)) return found
    }
    return []
  }
  const first = await visits.start(options)
  await visit('visits-a', '1')
  await read('1')
  await createTopics(cluster, [{ name: 'visits-b', partitions: 3 }])
  await visit('visits-b', '2')
  await read('2')
  // Brokers would also let these offsets expire, and the next start would read the topic again.
  await assert.rejects(
    deleteOffsets(cluster, 'visits', [{ topic: 'visits-b', partition: 0 }]),
    /GROUP_SUBSCRIBED_TO_TOPIC/,
  )
  await deleteTopics(cluster, ['visits-a'])
  await visit('visits-b', '3')
  await read('3')
  await first.close()
  await createTopics(cluster, [{ name: 'visits-c', partitions: 1 }])
  await visit('visits-c', '4')
  await using _ = await visits.start(options)
  assert.deepEqual(await read('4'), ['1', '2', '3', '4'])
})

test('partitions that are added while an application runs are read, too', async () => {
  const growing = app('growing')
  const perKey = growing
    .stream(topic('grown', { value: text }))
    .groupBy(word => word)
    .count('words')
  await createTopics(cluster, [{ name: 'grown', partitions: 1 }])
  await using producer = new Producer(cluster)
  await producer.send([{ topic: 'grown', value: 'word' }])
  await using running = await growing.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
    metadataMaxAgeMs: 100,
    queries: {},
  })
  const isCounted = (count: number) =>
    until(
      async () => (await running.table(perKey).get('word')) === count,
      () => JSON.stringify(running.status),
    )
  await isCounted(1)
  await addPartitions(cluster, 'grown', 3)
  await producer.send([1, 2].map(partition => ({ topic: 'grown', value: 'word', partition })))
  await isCounted(3)
})

test('results go to the partitions that are added to their topic while an application runs', async () => {
  await createTopics(
    cluster,
    ['narrow', 'widened'].map(name => ({ name, partitions: 1 })),
  )
  const copying = app('copying')
  copying.stream(topic('narrow', { value: text })).to(topic('widened', { value: text }))
  const options = {
    bootstrapServers: servers.bootstrap,
    commitEvery: '50ms',
    metadataMaxAgeMs: 3_000,
  } as const
  await using _running = await copying.start({ ...options, state: 'memory' })
  await addPartitions(cluster, 'widened', 2)
  await using producer = new Producer(cluster)
  await until(
    async () => {
      await producer.send([{ topic: 'narrow', value: 'word' }])
      const [end] = await offsetsOf(cluster, [{ topic: 'widened', partition: 1 }], 'latest')
      return end!.offset > 0
    },
    () => 'the new partition gets no result',
  )
})

test('a partition is fetched by the instance that works on it, and by no other', async t => {
  const readers: PartitionReader[][] = [[], []]
  const { take } = PartitionReader.prototype
  t.mock.method(PartitionReader.prototype, 'take', function (this: PartitionReader) {
    const fetched = take.call(this)
    for (const { topic: name, partition } of fetched) if (name === 'shared') readers[partition]!.push(this)
    return fetched
  })
  await createTopics(cluster, [{ name: 'shared', partitions: 2 }])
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

test('an instance that pauses keeps its tasks and goes on where it stopped', async () => {
  await createTopics(cluster, [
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

test('a function decides what happens to records that cannot be read, processed or written', async () => {
  await createTopics(cluster, [
    { name: 'mixed', partitions: 1 },
    { name: 'whole', partitions: 1 },
    { name: 'failed', partitions: 1 },
  ])
  const picky = app('picky')
  picky
    .stream(topic('mixed', { value: json<number>() }))
    .peek(n => assert.notEqual(n, 13, 'an unlucky number'))
    .to(topic('whole', { value: int64 }), { partitionOf: n => (n === 14 ? 1 : 0) })
  const failures: string[] = []
  const running = await picky.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    onError: ({ during, record, message }) => {
      failures.push(`${during} ${record.value}: ${message}`)
      return during === 'write' ? { deadLetters: 'failed' } : record.offset < 4 ? 'skip' : 'stop'
    },
  })
  const stopped = assert.rejects(running.done, {
    message: 'mixed-0 offset 4 cannot be processed: an unlucky number',
  })
  const producer = new Producer(cluster)
  await producer.send(['12', '13', '14', '1.5', '13'].map(value => ({ topic: 'mixed', value })))
  await producer.close()
  await stopped
  assert.deepEqual(failures, [
    'process 13: mixed-0 offset 1 cannot be processed: an unlucky number',
    "write 14: mixed-0 offset 2 cannot be written to 'whole': partitionOf gives 1 for 'whole', which has the partitions 0 to 0",
    "write 1.5: mixed-0 offset 3 cannot be written to 'whole': 1.5 does not fit an int64 of 53 bits",
    'process 13: mixed-0 offset 4 cannot be processed: an unlucky number',
  ])
})

test('a record that cannot be read or processed becomes a dead letter, with the reason beside it', async () => {
  await createTopics(cluster, [{ name: 'numbers', partitions: 1 }])
  const halving = app('halving')
  const halves = topic('halves', { value: json<number>() })
  await createTopics(cluster, [{ name: 'halves', partitions: 1 }])
  halving
    .stream(topic('numbers', { value: json<number>() }))
    .mapValues(n => {
      if (n % 2 !== 0) throw new RangeError(`${n} is odd`)
      return n / 2
    })
    .to(halves)
  await using running = await halving.start({
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    commitEvery: '50ms',
    onError: { deadLetters: 'dead' },
  })
  const producer = new Producer(cluster)
  await producer.send(['4', '3', 'x', '6'].map(value => ({ topic: 'numbers', value })))
  await producer.close()
  const reasons: string[] = []
  for await (const records of readTopics(cluster, [{ topic: 'dead', last: Infinity }])) {
    for (const { value, headers } of records)
      reasons.push(`${value}: ${headers.find(([name]) => name === '__streams.errors.message')?.[1]}`)
    if (reasons.length === 2) break
  }
  assert.equal(reasons[0], '3: 3 is odd')
  assert.match(reasons[1]!, /^x: .*JSON/)
  assert.equal(running.status.running.length, 1)
})

test('with exactly once, answers that are awaited count once, also when instances stop and calls fail', async t => {
  await createTopics(cluster, [
    { name: 'questions', partitions: 2 },
    { name: 'answered', partitions: 1 },
    { name: 'unanswered', partitions: 1 },
  ])
  const questions = topic('questions', { value: int64 })
  const asking = app('asking')
  asking
    .stream(questions)
    .mapValuesAsync(
      async n => {
        await setTimeout(n % 5)
        if (n === 77) throw new Error('no answer')
        return n
      },
      { tries: 2 },
    )
    .groupByKey()
    .count('answers')
    .toStream()
    .to(topic('answered', { value: int64 }))
  const options: StartOptions = {
    bootstrapServers: servers.bootstrap,
    state: 'memory',
    guarantee: 'exactly-once',
    onError: { deadLetters: 'unanswered' },
  }
  const producer = new Producer(cluster)
  await producer.send(
    Array.from({ length: 1_000 }, (_, i) => ({
      topic: 'questions',
      key: `${i % 10}`,
      value: int64.serialize(i),
    })),
  )
  await producer.close()
  const valuesOf = async (name: string) => {
    const found: string[] = []
    const reading = { untilEnd: true, isReadCommitted: true }
    for await (const records of readTopics(cluster, [{ topic: name, last: Infinity }], reading))
      for (const { key, value } of records) found.push(`${key} ${int64.deserialize(value!, 0, 8)}`)
    return found
  }
  let first: Running
  try {
    first = await asking.start(options)
  } catch (error) {
    assert.match((error as Error).message, /do not support transactions/)
    return t.skip('the brokers have no transactions')
  }
  await until(
    async () => (await valuesOf('answered')).length > 0,
    () => JSON.stringify(first.status),
  )
  await first.close()
  await using second = await asking.start(options)
  await until(
    async () => (await valuesOf('answered')).length >= 999,
    () => JSON.stringify(second.status),
  )
  const counts = Array.from({ length: 1_000 }, (_, i) => `${i % 10} ${Math.floor(i / 10) + 1}`)
  assert.deepEqual((await valuesOf('answered')).sort(), counts.filter(text => text !== '7 100').sort())
  assert.deepEqual(await valuesOf('unanswered'), ['7 77'])
})

test('a record that cannot be processed stops the application with its place and the reason, unless told otherwise', async () => {
  await createTopics(cluster, [{ name: 'words', partitions: 1 }])
  const strict = app('strict')
  strict.stream(topic('words', { value: text })).peek(word => assert.notEqual(word, 'bad', 'a bad word'))
  const running = await strict.start({ bootstrapServers: servers.bootstrap, state: 'memory' })
  const stopped = assert.rejects(running.done, /words-0 offset 0 cannot be processed: a bad word/)
  const producer = new Producer(cluster)
  await producer.send([{ topic: 'words', value: 'bad' }])
  await producer.close()
  await stopped
})

test('an application that takes the id of another one is told what differs, and the other one goes on', async () => {
  await createTopics(cluster, [{ name: 'lines', partitions: 1 }])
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
    /'twins' run another topology: sub-topology 0 reads lines there, and reads orders and keeps n here/,
  )
  await until(
    () => first.status.running.length === 1,
    () => JSON.stringify(first.status),
  )
})

test('another instance keeps a copy of the state and takes over at once', async () => {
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

test('all windows of a key are in the partition of the key', async () => {
  await createTopics(cluster, [
    { name: 'minutes', partitions: 4 },
    { name: 'per-minute', partitions: 5 },
  ])
  const shop = app('minutely')
  shop
    .stream(topic('minutes', { value: json<Order>() }))
    .groupBy(({ customer }) => customer)
    .window(tumbling('1m', { grace: '1h' }))
    .count('per-minute')
    .toStream()
    .to(topic('per-minute', { key: windowed(text, 60_000), value: int64 }))
  const producer = new Producer(cluster)
  const value = (i: number) => JSON.stringify({ customer: `c${i % 10}`, total: i })
  await producer.send(
    Array.from({ length: 50 }, (_, i) => ({ topic: 'minutes', value: value(i), timestampMs: i * 60_000 })),
  )
  await producer.close()
  await using _ = await shop.start({ bootstrapServers: servers.bootstrap, state: 'memory' })
  const found = new Map<string, Set<number>>()
  let count = 0
  for await (const records of readTopics(cluster, [{ topic: 'per-minute', last: Infinity }])) {
    for (const { key, partition } of records) {
      const customer = key!.toString('utf8', 0, key!.length - 8)
      found.set(customer, (found.get(customer) ?? new Set()).add(partition))
    }
    count += records.length
    if (found.size === 10 && count >= 50) break
  }
  for (const [customer, partitions] of found)
    assert.deepEqual([...partitions], [partitionOf(Buffer.from(customer), 5)], customer)
})

test('a result goes to the partition that it chooses', async () => {
  await createTopics(cluster, [
    { name: 'plain', partitions: 1 },
    { name: 'chosen', partitions: 3 },
  ])
  const numbers = topic('plain', { value: int64 })
  const shop = app('choosing')
  shop.stream(numbers).to(topic('chosen', { value: int64 }), { partitionOf: (n, _key, count) => n % count })
  const producer = new Producer(cluster)
  await producer.send([0, 1, 2, 3].map(n => ({ topic: 'plain', key: 'same', value: int64.serialize(n) })))
  await producer.close()
  await using _ = await shop.start({ bootstrapServers: servers.bootstrap, state: 'memory' })
  const found: string[] = []
  for await (const records of readTopics(cluster, [{ topic: 'chosen', last: Infinity }])) {
    for (const { value, partition } of records)
      found.push(`${int64.deserialize(value!, 0, 8)} in ${partition}`)
    if (found.length === 4) break
  }
  assert.deepEqual(found.sort(), ['0 in 0', '1 in 1', '2 in 2', '3 in 0'])
})

test('an instance with a backlog gives tasks to one that joins', async () => {
  await createTopics(cluster, [{ name: 'backlog', partitions: 2 }])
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

test('with exactly once every count is written once, or brokers without transactions are named', async () => {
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
  await createTopics(cluster, [{ name: 'pictures', partitions: 3 }])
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
  assert.ok(program.mostInOneTurn <= 3, `${program.mostInOneTurn} records in one turn`)
})
