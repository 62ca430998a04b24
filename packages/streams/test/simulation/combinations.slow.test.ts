// Watermarks, expiry and standby replicas together with the other features of an application.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, TransactionalProducer } from '@vivarium/kafka-client'
import { partitionOf } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import { z } from 'zod'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { json, type Stream, text, topic, tumbling } from '../../src/index.ts'
import { maxRecordsAhead } from '../../src/runtime/time/input-progress.ts'
import { changelog, first, others, second, setUp, words } from './stage.ts'

const dayMs = 86_400_000

/** A stage with two partitions. Its records are dated from a full hour in the recent past. */
async function stageOf(build: Parameters<typeof setUp>[0]) {
  const stage = await setUp(build, 2)
  const { admin, world, send } = stage
  const startMs = (Math.floor(admin.clock.wallMs() / 3_600_000) - 1) * 3_600_000
  const record = ({ name }: typeof words, ms: number, { key = 'k', value = '', partition = 0 } = {}) => ({
    topic: name,
    partition,
    key,
    value,
    timestampMs: startMs + ms,
  })
  return {
    ...stage,
    record,
    async sendMany(count: number, recordAt: (i: number) => ReturnType<typeof record>) {
      for (let from = 0; from < count; from += 1_000)
        await send(...Array.from({ length: 1_000 }, (_, i) => recordAt(from + i)))
    },
    /** Holds the watermark of the second partition of `words`. */
    async openTransaction() {
      const options = { transactionalId: 'slow', transactionTimeoutMs: 600_000 }
      const producer = new TransactionalProducer(admin, options)
      await during(world, 'the start', producer.start())
      await during(world, 'the write', producer.send([record(words, 0, { partition: 1 })]))
      return { abort: () => during(world, 'the abort', producer.abort()) }
    },
  }
}

function countValues(stream: Stream<string, string>, report: (result: string) => void): void {
  stream
    .groupBy(value => value)
    .window(tumbling('5m', { grace: 0, emit: 'close' }))
    .count('counts')
    .toStream()
    .peek((count, { key }) => report(`${key} ${count}`))
}

const many = maxRecordsAhead + 5_000

test('a table does not overtake a stream that is held back', async () => {
  const { run, send, sendMany, record, world, results, openTransaction } = await stageOf((app, report) =>
    countValues(
      app.stream(words).join('priced', app.table(others), (_, price) => price),
      report,
    ),
  )
  const transaction = await openTransaction()
  await send(record(others, 0, { value: 'old' }), record(others, 200_000, { value: 'new' }))
  await sendMany(many, i => record(words, 1 + i))
  await send(record(words, 300_000))
  await run(first, { guarantee: 'exactly-once' })
  await world.pass(8_000)
  await transaction.abort()
  await world.pass(3_000)
  assert.deepEqual(results, [`old ${many}`])
})

for (const [when, atMs] of [
  ['later', 200_000],
  ['in the far future', 2 * dayMs],
] as const)
  test(`a stream that begins ${when} does not overtake a large table with an expiry`, async () => {
    const { run, send, sendMany, record, world, results } = await stageOf((app, report) =>
      app
        .stream(words)
        .join('priced', app.table(others, { expireAfter: '30d' }), (_, price) => price)
        .peek(price => report(price)),
    )
    await sendMany(many, i => record(others, i, { value: `${i + 1}` }))
    await send(record(words, atMs))
    await run(first)
    await world.until('the join', 20_000, () => results.length > 0)
    assert.deepEqual(results, [`${many}`])
  })

test('a partition whose unread records have expired holds no window open', async () => {
  const { run, send, record, expire, world, results } = await stageOf((app, report) =>
    countValues(app.stream(words), report),
  )
  await send(record(words, 0, { value: 'a' }))
  const instance = await run(first)
  await world.pass(6_000)
  await instance.stop()
  await send(record(words, 1), record(words, 2))
  await expire(words.name)
  await send(record(words, 300_000, { partition: 1 }))
  await run(first)
  await world.pass(8_000)
  assert.deepEqual(results, ['a 1'])
})

test('records can move to deadlines that are days ahead, without a warning', async () => {
  const { run, send, record, world, site, results, warnings } = await stageOf((app, report) =>
    app
      .stream(words)
      .withTimestamp((_value, _key, { timestampMs }) => timestampMs + 7 * dayMs)
      .groupBy(() => 'all')
      .window(tumbling('1d', { grace: 0 }))
      .count('due')
      .toStream()
      .peek(count => report(`${count}`)),
  )
  await send(record(words, 0))
  await run(first)
  await world.pass(8_000)
  assert.deepEqual([site.problems, results, warnings], [[], ['1'], []])
})

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, a standby takes over a topic's table and the pending expiries`, async () => {
    const { run, send, record, world, site, results } = await stageOf((app, report) =>
      app
        .stream(words)
        .join('priced', app.table(others), (_, price) => price)
        .toTable('latest', { expireAfter: '1m' })
        .toStream()
        .peek((price, key) => report(`${key} ${price}`)),
    )
    const toBoth = (input: typeof words, ms: number, key: string, value = '') =>
      send(...[0, 1].map(partition => record(input, ms, { key, value, partition })))
    for (const address of [first, second]) await run(address, { guarantee, standbys: 1 })
    await world.pass(10_000)
    await toBoth(others, 0, 'tea', '1')
    await toBoth(others, 0, 'rum', '2')
    await world.pass(1_000)
    await toBoth(words, 1, 'tea')
    await world.pass(3_000)
    world.partition(
      [first],
      site.cluster.brokers.map(({ host }) => host),
      false,
    )
    await toBoth(words, 70_000, 'rum')
    await world.pass(1_000)
    await toBoth(others, 80_000, 'rum', '3')
    await world.pass(10_000)
    assert.deepEqual(results.sort(), ['rum 2', 'rum 2', 'tea 1', 'tea 1', 'tea null', 'tea null'])
  })

test('a topic that a pattern matches later feeds the windows', async () => {
  const { run, send, record, world, admin, results } = await stageOf((app, report) =>
    countValues(app.streamMatching(/words$/, { value: text }), report),
  )
  await send(record(words, 0, { value: 'a' }))
  await run(first)
  await world.pass(5_000)
  const added = { ...words, name: 'new-words' }
  await during(world, 'the topic', new Admin(admin).createTopics([{ name: added.name, partitions: 1 }]))
  await send(record(added, 0, { value: 'a' }), record(added, 300_000))
  await world.until('a window closes', 60_000, () => results.length > 0)
  assert.deepEqual(results, ['a 2'])
})

test('an application with state does not start before its pattern matches a topic', async () => {
  const { run } = await stageOf((app, report) =>
    countValues(app.streamMatching(/^new-/, { value: text }), report),
  )
  await assert.rejects(run(first), /no topic matches .*new-.*; create one/)
})

for (const [stream, table] of [
  [words, others],
  [others, words],
] as const)
  test(`after a reset of only the stream '${stream.name}', its records are not late`, async () => {
    const { run, send, record, world, admin, results } = await stageOf((app, report, process) => {
      const { clock } = process.connect()
      const prices = app.table(table)
      const priced = app.stream(stream).join('priced', prices, (_, price) => price)
      const slow = (price: string) => sleep(clock, 2_000).then(() => price)
      countValues(priced.mapValuesAsync(slow), report)
    })
    await send(record(table, 0, { value: 'a' }), record(stream, 1), record(stream, 300_000))
    const instance = await run(first)
    await world.pass(12_000)
    await instance.stop()
    const start = [{ topic: stream.name, partition: 0, offset: 0 }]
    await during(world, 'the reset', new Admin(admin).alterConsumerGroupOffsets('app', start))
    await during(world, 'the deletion', new Admin(admin).deleteTopics([changelog, 'app-counts-repartition']))
    await world.pass(2_000)
    await run(first)
    await world.pass(12_000)
    assert.deepEqual(results, ['a 1', 'a 1'])
  })

test('the windows of a busy stream close while a merged stream has only later records', async () => {
  const { run, send, sendMany, record, world, results } = await stageOf((app, report) =>
    app
      .stream(words)
      .merge(app.stream(others).peek(() => report('later')))
      .groupByKey()
      .window(tumbling('1m', { grace: 0, emit: 'close' }))
      .count('counts')
      .toStream()
      .peek(count => report(`${count}`)),
  )
  await sendMany(many, i => record(words, i))
  await send(record(others, 200_000))
  await run(first)
  await world.pass(8_000)
  assert.deepEqual(results, ['60000', 'later', `${many - 60_000}`])
})

test('a restored table has converted rows, and none that its schema has rejected', async () => {
  const cents = json(z.number().transform(euros => euros * 100))
  const { run, send, record, world, admin, results, warnings } = await stageOf((app, report) =>
    app
      .stream(words)
      .join('priced', app.table(topic(others.name, { value: cents })), (_, price) => price)
      .peek(price => report(`${price}`)),
  )
  await send(...['12', '"free"', '{'].map(value => record(others, 0, { value })))
  for (const [start, address] of [first, second, first].entries()) {
    // The second start restores the table from its changelog, and the third from its topic.
    if (start === 2)
      await during(world, 'the deletion', new Admin(admin).deleteTopics(['app-others-changelog']))
    await send(record(words, 1))
    const instance = await run(address, { onError: 'skip' })
    await world.pass(6_000)
    await instance.stop()
  }
  assert.deepEqual(results, ['1200', '1200', '1200'])
  assert.equal(
    warnings.filter(warning => /cannot be read, such as others-0 offset 1/.test(warning)).length,
    1,
  )
})

test('an expiry while the input is idle passes through a foreign-key join and suppress', async () => {
  const { run, send, record, world, results } = await stageOf((app, report) => {
    const prices = app.table(others, { expireAfter: '10s', idle: '1s' })
    app
      .table(words)
      .foreignJoin(
        'priced',
        prices,
        product => product,
        (_, price) => price,
      )
      .suppress('calm', '1s', { idle: '1s' })
      .toStream()
      .peek(price => report(`${price}`))
  })
  const partition = partitionOf(Buffer.from('k'), 2)
  await send(record(others, 0, { value: '5', partition }), record(words, 1, { value: 'k', partition }))
  await run(first)
  await world.pass(25_000)
  assert.deepEqual(results, ['5', 'null'])
})

test('a partition that is added before a repartition feeds the windows', async () => {
  const { run, send, record, world, admin, results } = await stageOf((app, report) =>
    countValues(app.stream(words).repartition('fixed', { partitions: 2 }), report),
  )
  await send(record(words, 0, { value: 'a' }))
  await run(first)
  await world.pass(5_000)
  await during(world, 'the partitions', new Admin(admin).createPartitions(words.name, 4))
  await send(...[1, 300_000].map(ms => record(words, ms, { value: 'a', partition: 2 })))
  await world.until('a window closes', 60_000, () => results.length > 0)
  assert.deepEqual(results, ['a 2'])
})
