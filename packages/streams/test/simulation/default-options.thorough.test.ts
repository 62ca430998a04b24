// An application that sets no option gives right results through ordinary incidents, or stops with advice that works.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import { Admin, errorCodes, Producer, readTopics, ServerError } from '@vivarium/kafka-client'
import { type Fetched, partitionOf } from '@vivarium/kafka-client/internal'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type App, text, topic, tumbling } from '../../src/index.ts'
import { PartitionQueue } from '../../src/runtime/partition-queue.ts'
import { Disk } from './disk.ts'
import { minuteMs, shopStage } from './shop-stage.ts'
import { first, others, second, setUp, words } from './stage.ts'

type Report = (result: string) => void

const keys = Array.from({ length: 60 }, (_, i) => `customer-${i}`)
const orders = (list = keys) => list.map(key => ({ topic: words.name, key, value: 'order' }))
const rows = (value: string | null, list = keys) => list.map(key => ({ topic: others.name, key, value }))
const joining = (application: App, report: Report) =>
  void application
    .stream(words)
    .leftJoin('named', application.table(others), (_, row) => `${row}`)
    .peek(report)

for (const [place, options] of Object.entries({ 'a new instance': {}, 'a standby': { standbys: 1 } }))
  test(`${place} has the rows that a table's topic has lost, and not those that were deleted`, async () => {
    const { run, send, expire, world, resultOf } = await shopStage(joining)
    const instance = await run(first, options)
    await send(...rows('old'), ...rows(null, [keys[1]!]))
    await world.pass(5_000)
    await expire(others.name)
    await run(second, options)
    await world.pass(5_000)
    await instance.stop()
    assert.deepEqual([await resultOf(keys[0]!), await resultOf(keys[1]!)], ['old', 'null'])
  })

test('a table keeps its rows if its topic is compacted during a stop, and its folder is lost', async () => {
  const cleaning = {
    'log.cleaner.backoff.ms': 200,
    'log.cleaner.dedupe.buffer.size': 2_000_000,
    'log.initial.task.delay.ms': 500,
  }
  const counts = new Map<string, number>()
  const { run, send, world, manage, recordsOf, results } = await shopStage(
    (application, report) => {
      const customers = application.table(others)
      application
        .stream(words)
        .leftJoin('named', customers, (_, town) => `${town}`)
        .peek(report)
      const towns = customers.groupBy(town => [town, town]).count('per-town')
      towns.toStream().peek((count, town) => void counts.set(town, count ?? 0))
    },
    1,
    cleaning,
  )
  const compacted = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' }
  await manage(admin => admin.alterConfigs({ type: 'topic', name: others.name }, compacted))
  const instance = await run(first)
  await send(...rows('Oslo'))
  await world.pass(5_000)
  await instance.stop()
  for (const records of [orders(), rows('Rome'), rows('Rome', [keys[0]!])]) {
    await send(...records)
    await world.pass(5_000)
  }
  await world.pass(30_000)
  const left = await recordsOf(others.name)
  assert.deepEqual(new Set(left.map(({ value }) => `${value}`)), new Set(['Rome']))
  await run(first, {}, new Disk())
  await world.pass(10_000)
  assert.deepEqual(
    results,
    keys.map(() => 'Oslo'),
  )
  assert.deepEqual(Object.fromEntries(counts), { Oslo: 0, Rome: keys.length })
})

test('a table whose changelog is deleted writes it again from its folder, in several commits', async () => {
  const { run, send, expire, world, resultOf, manage } = await shopStage(joining)
  const disk = new Disk()
  const many = Array.from({ length: 12_000 }, (_, i) => `${i}`)
  const session = async (folder: Disk, act: () => Promise<unknown>) => {
    const instance = await run(first, {}, folder)
    await act()
    await world.pass(10_000)
    await instance.stop()
  }
  await session(disk, () => send(...rows('old', many)))
  await expire(others.name)
  await manage(admin => admin.deleteTopics(['app-others-changelog']))
  await session(disk, () => world.pass(1))
  await session(new Disk(), async () =>
    assert.deepEqual([await resultOf('0'), await resultOf('9999')], ['old', 'old']),
  )
})

test('a join finds every row that was acknowledged before its record was written, while brokers restart', async () => {
  const { run, world, admin, site, results } = await shopStage(joining, 3)
  await run(first, { sessionTimeout: '45s' })
  await world.pass(5_000)
  const producer = new Producer(admin)
  let sent = 0
  const sending = (async () => {
    for (; sent < 600; sent++) {
      await producer.send(rows('parcel', [`${sent}`]))
      await producer.send(orders([`${sent}`]))
      await admin.pause(20)
    }
  })()
  for (const broker of site.cluster.brokers) {
    await world.pass(3_000)
    broker.kill()
    await world.pass(2_000)
    broker.boot()
  }
  await world.until('all records are sent and joined', 300_000, () => sent === 600 && results.length >= 600)
  await sending
  assert.deepEqual(new Set(results), new Set(['parcel']))
})

test('a record waits for an earlier row whose fetch is slow', async t => {
  const { run, send, world, results } = await shopStage(joining)
  await run(first)
  await world.pass(2_000)
  const { add } = PartitionQueue.prototype
  const delayed: (() => void)[] = []
  t.mock.method(PartitionQueue.prototype, 'add', function (this: PartitionQueue, fetched: Fetched) {
    if (this.topic === others.name) delayed.push(() => add.call(this, fetched))
    else add.call(this, fetched)
  })
  await send(...rows('parcel', ['ann']))
  await send(...orders(['ann']))
  await world.pass(1_000)
  for (const arrive of delayed) arrive()
  await world.pass(1_000)
  assert.deepEqual(results, ['parcel'])
})

test('a join with an idle table does not wait for the fetch of that table', async () => {
  const { run, world, send, resultOf } = await shopStage(joining)
  await run(first)
  await send(...rows('old'))
  await world.pass(5_000)
  for (const key of keys.slice(0, 10)) {
    const startMs = world.nowMs
    await resultOf(key)
    assert.ok(world.nowMs - startMs < 100, `${world.nowMs - startMs} ms`)
    await world.pass(170)
  }
})

for (const hops of [1, 2])
  test(`with ${hops - 1} repartitions, results are committed without waiting for an interval`, async t => {
    const medianWith = async (options: object) => {
      const { run, world, admin } = await shopStage(application => {
        const input = application.stream(words)
        const counts = (hops === 1 ? input : input.repartition('mixed')).groupByKey().count('counts')
        counts
          .toStream()
          .mapValues(String)
          .to(topic(others.name, { value: text }))
      })
      await run(first, options)
      await world.pass(10_000)
      const delays: number[] = []
      const reading = (async () => {
        for await (const records of readTopics(admin, [{ topic: others.name }]))
          for (const { timestampMs } of records)
            if (delays.push(admin.clock.wallMs() - timestampMs) === 400) return
      })()
      await world.pass(1_000)
      const producer = new Producer(admin)
      for (let i = 0; i < 400; i++) {
        void producer.send(orders([`${i}`]))
        await world.pass(5)
      }
      await during(world, 'the results', reading)
      return delays.sort((a, b) => a - b)[200]!
    }
    const [earlyMs, intervalMs] = [await medianWith({}), await medianWith({ commitEvery: 100 })]
    t.diagnostic(
      `median latency in virtual time: ${earlyMs.toFixed()} ms, and ${intervalMs.toFixed()} ms with an interval`,
    )
    assert.ok(earlyMs < intervalMs - 30 * hops, `${earlyMs} and ${intervalMs} ms`)
  })

test('a window takes a record that is a minute out of order, and says once why its results wait', async () => {
  const { run, send, at, world, results, warnings } = await shopStage((application, report) => {
    const grouped = application.stream(words).groupByKey()
    for (const name of ['a', 'b'])
      grouped
        .window(tumbling('1m', { emit: 'close' }))
        .count(name)
        .toStream()
        .peek(count => report(`${count}`))
  })
  await run(first)
  await send(...[-10, -8.5, -9.5, -6.5].map(minutes => at(minutes * minuteMs)))
  await world.pass(5_000)
  assert.deepEqual(results, ['2', '2'])
  assert.match(warnings.join('\n'), /^final results .* default grace period of two minutes.*$/)
})

test('an unknown option of an asynchronous step causes a warning at the start', async () => {
  const options = { atOnce: 5, tries: 2, timeout: '1s', circuitBreaker: { maxPauses: '1m' } }
  const { run, warnings } = await shopStage(
    application => void application.stream(words).mapValuesAsync(async word => word, options as never),
  )
  await run(first)
  assert.deepEqual(warnings, [
    'mapValuesAsync has no option atOnce and ignores it; did you mean concurrency?',
    'mapValuesAsync has no option tries and ignores it; did you mean retries?',
    'the circuitBreaker of mapValuesAsync has no option maxPauses and ignores it; did you mean maxPause?',
  ])
})

test('after the input has gained partitions, the advice of the refusal leads to exact counts', async () => {
  let isAdvised = false
  const stage = await shopStage((application, report) => {
    const input = application.stream(words)
    const counts = (isAdvised ? input.repartition('by-key') : input).groupByKey().count('counts')
    counts.toStream().peek((count, key) => report(`${key} ${count}`))
  }, 2)
  const { run, send, world, manage, results, admin } = stage
  const disk = new Disk()
  const instance = await run(first, {}, disk)
  await send(...orders())
  await world.pass(5_000)
  await instance.stop()
  await manage(own => own.createPartitions(words.name, 3))
  await during(world, 'the metadata', admin.refresh([words.name]))
  await send(...orders())
  await assert.rejects(
    run(first, {}, disk),
    /add \.repartition\('name'\) in front of the step.*reset the application/,
  )
  isAdvised = true
  await stage.reset()
  results.length = 0
  await run(first, {}, disk)
  await world.pass(15_000)
  const last = new Map(results.map(result => result.split(' ') as [string, string]))
  assert.deepEqual([last.size, new Set(last.values())], [keys.length, new Set(['2'])])
})

const placements = {
  java: (key: string) => partitionOf(Buffer.from(key), 3),
  librdkafka: (key: string) => crc32(key) % 3,
  own: (key: string) => Number(key.slice(9)) % 3,
  'java and a stray': (key: string): number => (placements.java(key) + Number(key === keys[30])) % 3,
}
const placed = <R extends { key: string }>(records: R[], name: keyof typeof placements) =>
  records.map(record => ({ ...record, partition: placements[name](record.key) }))

for (const [table, stream, misses] of [
  ['librdkafka', 'librdkafka', 0],
  ['own', 'own', 0],
  ['java', 'java and a stray', 1],
] as const)
  test(`topics that are partitioned by ${table} and by ${stream} are joined`, async () => {
    const { run, send, world, results, site } = await shopStage(joining, 3)
    await send(...placed(rows('row'), table))
    await send(...placed(orders(), stream))
    await run(first)
    await world.pass(10_000)
    assert.deepEqual(
      [results.filter(result => result === 'row').length, site.problems],
      [keys.length - misses, []],
    )
  })

test('topics with different partitioners are refused, and both ways out work', async () => {
  let isAdvised = false
  const stage = await shopStage((application, report) => {
    if (!isAdvised) return joining(application, report)
    const table = application.stream(others).repartition('by-key').toTable('by-key-table')
    application
      .stream(words)
      .leftJoin('named', table, (_, row) => `${row}`)
      .peek(report)
  }, 3)
  const { run, send, world, results, site, warnings } = stage
  await send(...placed(rows('row'), 'librdkafka'))
  await send(...placed(orders(), 'java'))
  const refused = await run(first)
  // A problem of the site would end the test.
  site.problems.push = () => 0
  const refusal = await during(world, 'it refuses', refused.done.then(String, String))
  Reflect.deleteProperty(site.problems, 'push')
  assert.match(refusal, /topic 'others'.*librdkafka.*tolerate: \['different-partitioners'\]/)
  await refused.stop()

  const tolerant = await run(first, { tolerate: ['different-partitioners'] })
  await world.pass(10_000)
  assert.ok(warnings.some(warning => /joins with 'words' miss results/.test(warning)))
  await tolerant.stop()

  isAdvised = true
  await stage.reset()
  results.length = 0
  await run(first)
  await world.pass(15_000)
  assert.deepEqual(
    results,
    keys.map(() => 'row'),
  )
})

test('merged topics that would split a key are refused, and the advice leads to one count', async () => {
  let isAdvised = false
  const { run, send, world, manage, results, admin } = await shopStage((application, report) => {
    const both = application.stream(words, others)
    const counts = (isAdvised ? both.repartition('by-key') : both).groupByKey().count('counts')
    counts.toStream().peek(count => report(`${count}`))
  }, 2)
  await manage(own => own.createPartitions(others.name, 3))
  await during(world, 'the metadata', admin.refresh([others.name]))
  await send(...orders(), ...rows('row'))
  await assert.rejects(run(first), /Add \.repartition\('name'\).*tolerate: \['split-keys'\]/)
  isAdvised = true
  await run(first)
  await world.pass(15_000)
  assert.equal(results.filter(count => count === '2').length, keys.length)
})

test('a global table whose topic expires is refused until the topic is compacted, or the loss is tolerated', async () => {
  const { run, manage, warnings } = await shopStage(application => {
    application.stream(words).join(
      'named',
      application.globalTable(others),
      (_, key) => key,
      (_, row) => row,
    )
  })
  const configure = (configs: Record<string, string>) =>
    manage(admin => admin.alterConfigs({ type: 'topic', name: others.name }, configs))
  await configure({ 'retention.ms': '604800000' })
  await assert.rejects(run(first), /global table 'others' loses the rows .* set cleanup\.policy=compact/)
  await (await run(first, { tolerate: ['expiring-global-tables'] })).stop()
  await configure({ 'cleanup.policy': 'compact' })
  await run(first)
  assert.equal(warnings.length, 1)
})

test('an application that may not create the changelog of a table names the ACL, and joins no group', async t => {
  const { run, manage } = await shopStage(joining)
  const refused = new ServerError(errorCodes.TOPIC_AUTHORIZATION_FAILED, 'creating topics')
  const creations = t.mock.method(Admin.prototype, 'createTopics', () => Promise.reject(refused))
  await assert.rejects(run(first), /may not create 'app-others-changelog'.* ACL .* prefix 'app-'/)
  assert.deepEqual(await manage(admin => admin.listGroups()), [])
  creations.mock.restore()
  await run(first)
})

test('an application that gets no transactions names both ways out, and at-least-once works', async () => {
  const { run, resultOf } = await setUp(joining, 1, { 'transaction.state.log.replication.factor': 9 })
  await assert.rejects(
    run(first, { retryForMs: 2_000 }),
    /needs transactions.*transaction\.state\.log\.replication\.factor.*or start with guarantee: 'at-least-once'/,
  )
  await run(first, { guarantee: 'at-least-once' })
  assert.equal(await resultOf('ann'), 'null')
})
