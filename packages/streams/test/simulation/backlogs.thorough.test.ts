// Steps that act when a record arrives follow event time, however the partitions and instances are delayed.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OutgoingRecord } from '@vivarium/kafka-client'
import { partitionOf } from '@vivarium/kafka-client/internal'
import { type App, sum, type Table } from '../../src/index.ts'
import { countMinutes, hourMs, minuteMs, shopStage } from './shop-stage.ts'
import { first, others, second, words } from './stage.ts'

const dayMs = 24 * hourMs
const numbers = (count: number) => [...Array(count).keys()]
const placed = (key: string) => ({ key, partition: partitionOf(Buffer.from(key), 3) })
const newerRow = /at step known with rows that are newer.*first version.*history/
const unsortedRow = /at step known with rows of another time.*repartition.*each table/

for (const guarantee of ['at-least-once', 'exactly-once'] as const) {
  for (const [when, loadedMs] of [
    ['earlier', -2 * dayMs],
    ['at the same time', -dayMs],
    ['later', -hourMs],
  ] as const)
    test(`with ${guarantee}, orders find the customers behind a repartition, who were loaded ${when}`, async () => {
      const { run, send, at, world, results, warnings } = await shopStage((app, report) => {
        const customers = app
          .stream(others)
          .keyBy(id => id)
          .toTable('customers')
        app
          .stream(words)
          .mapValues(() => ({ day: new Date(0) }))
          .join('known', customers, ({ day }, id) => `${id} ${day.getTime()}`)
          .peek(report)
      }, 3)
      await send(
        ...numbers(60).map(i => at(loadedMs, { topic: others.name, value: `${i}`, partition: i % 3 })),
      )
      await send(...numbers(60).map(i => at(-dayMs, placed(`${i}`))))
      await run(first, { guarantee })
      await world.pass(5_000)
      assert.deepEqual(new Set(results), new Set(numbers(60).map(i => `${i} 0`)))
      assert.equal(results.length, 60)
      // Each of the three tasks warns once.
      assert.equal(warnings.length, when === 'later' ? 3 : 0)
      for (const warning of warnings) assert.match(warning, newerRow)
    })

  const tables = {
    'a topic': (app: App) => app.table(others),
    'a repartitioned topic': (app: App) =>
      app
        .stream(others)
        .keyBy(() => 'tea')
        .toTable('prices'),
  }
  for (const [name, tableOf] of Object.entries(tables))
    test(`with ${guarantee}, repartitioned orders get the price of their time from ${name}, live and on a backlog`, async () => {
      const { run, send, at, world, results, warnings } = await shopStage(
        (app, report) =>
          app
            .stream(words)
            .keyBy(product => product)
            .join('priced', tableOf(app), (_, price) => price)
            .peek((price, _, { timestampMs }) => report(`${(timestampMs % hourMs) % 1_000} ${price}`)),
        3,
      )
      const sendRound = (i: number) => {
        const partition = name === 'a topic' ? placed('tea').partition : 2 - (i % 3)
        const price = { topic: others.name, key: 'tea', value: `${i}`, partition }
        return send(at(i * hourMs - dayMs, price), at(i * hourMs - dayMs + i, { partition: i % 3 }))
      }
      for (const i of numbers(9)) await sendRound(i)
      await run(first, { guarantee })
      await world.pass(5_000)
      await sendRound(9)
      await world.pass(2_000)
      assert.deepEqual(
        results.sort(),
        numbers(10).map(i => `${i} ${i}`),
      )
      assert.deepEqual(warnings, [])
    })

  test(`with ${guarantee}, a count with an expiry sees a backlog in the order of time`, async () => {
    const { run, send, at, world, results } = await shopStage(
      (app, report) =>
        app
          .stream(words)
          .groupBy(user => user)
          .count('failures', { expireAfter: '15m' })
          .toStream()
          .peek(count => report(`${count}`)),
      3,
    )
    const minutes = [0, 10, 40, 60, 70, 80, 200]
    await send(...minutes.map((minute, i) => at(minute * minuteMs - dayMs, { partition: i % 3 })))
    await run(first, { guarantee })
    await world.pass(5_000)
    assert.equal(results.join(), '1,2,null,1,null,1,2,3,null,1')
  })
}

const paymentsOf = (app: App) => app.stream(others).groupBy(() => 'tea')
const aggregates: Record<string, (app: App) => Table<string, number, never>> = {
  'a count': app => paymentsOf(app).count('paid'),
  'a statistic': app =>
    paymentsOf(app).aggregate(
      'paid',
      sum(() => 1),
    ),
  'a cogroup': app =>
    paymentsOf(app)
      .cogroup({ start: () => 0, add: count => count + 1 })
      .aggregate('paid'),
}

for (const [name, tableOf] of Object.entries(aggregates))
  test(`on a backlog, orders get the value that ${name} had at their time, also across a restart`, async () => {
    const { run, send, at, world, results, site } = await shopStage(
      (app, report) =>
        app
          .stream(words)
          .keyBy(product => product)
          .join('known', tableOf(app), (_, count) => count)
          .peek((count, _, { timestampMs }) => report(`${timestampMs % 1_000} ${count}`)),
      3,
    )
    for (const i of numbers(9)) {
      const payment = { topic: others.name, partition: 2 - (i % 3) }
      await send(at(i * hourMs - dayMs, payment), at(i * hourMs - dayMs + i + 1, { partition: i % 3 }))
    }
    const { tasks } = await run(first)
    const isJoining = ({ sub }: { sub: { stores: readonly unknown[] } }) => sub.stores.length > 0
    await world.until(
      'the tasks run',
      10_000,
      () => tasks.running.values().filter(isJoining).toArray().length === 3,
    )
    const joining = tasks.running.values().filter(isJoining).toArray()
    for (const { task } of joining) task.release = () => 0
    await world.pass(3_000)
    for (const { id } of joining) tasks.restart(id)
    await world.pass(6_000)
    assert.deepEqual([results.sort(), site.problems], [numbers(9).map(i => `${i + 1} ${i + 1}`), []])
  })

/** Starts an application that joins orders of tea with a table, and reports the rows that they get. */
async function teaStage(tableOf: (app: App) => Table<string, unknown>) {
  const stage = await shopStage(
    (app, report) =>
      app
        .stream(words)
        .keyBy(product => product)
        .join('known', tableOf(app), (_, row) => `${row}`)
        .peek(report),
    3,
  )
  await stage.run(first)
  /** Sends each record when the one before it has been processed. */
  const sendInTurn = async (...records: OutgoingRecord[]) => {
    for (const record of records) {
      await stage.send(record)
      await stage.world.pass(4_000)
    }
  }
  const row = (ms: number, key: string, value: string) => stage.at(ms, { topic: others.name, key, value })
  return { ...stage, sendInTurn, row }
}

const pricesOf = (app: App) =>
  app
    .stream(others)
    .keyBy(() => 'tea')
    .toTable('prices')

for (const [when, orderMs, warningCount] of [
  ['on a backlog', -dayMs, 1],
  ['live', 0, 0],
] as const)
  test(`${when}, an order gets the replaced first version of a newer row, with ${warningCount} warnings`, async () => {
    const { sendInTurn, row, at, results, warnings } = await teaStage(pricesOf)
    await sendInTurn(row(orderMs + 1, 'k', 'first'), row(orderMs + 2, 'k', 'second'), at(orderMs))
    assert.deepEqual([results, warnings.length], [['first'], warningCount])
    for (const warning of warnings) assert.match(warning, newerRow)
  })

test('in a table with history, an order that is older than its row finds none', async () => {
  const { sendInTurn, row, at, results, warnings } = await teaStage(app =>
    pricesOf(app).toStream().toTable('versions', { history: '7d' }),
  )
  await sendInTurn(row(-hourMs, 'k', 'first'), at(-dayMs), at(-minuteMs))
  assert.deepEqual([results, warnings], [['first'], []])
})

const unsortedTables: Record<string, (app: App) => Table<string, unknown>> = {
  'a regrouped table': app =>
    app
      .table(others)
      .groupBy(value => ['tea', value])
      .count('rows'),
  'a join of tables': app => {
    const rows = app.stream(others)
    const sideOf = (name: string, keys: string) =>
      rows
        .filter((_, key) => keys.includes(key))
        .groupBy(() => 'tea')
        .count(name)
    return sideOf('left', 'ac').leftJoin(sideOf('right', 'b'), (left, right) => left + (right ?? 0))
  },
}

for (const [name, tableOf] of Object.entries(unsortedTables))
  test(`a join with ${name} is refused, and works with the latest row`, async () => {
    const joining = (latest: boolean) => (app: App, report: (result: string) => void) =>
      void app
        .stream(words)
        .keyBy(word => word)
        .join('known', tableOf(app), (_, row) => `${row}`, { latest })
        .peek(report)
    await assert.rejects(
      (await shopStage(joining(false))).run(first),
      /join 'known' .* Pass \{ latest: true \}/,
    )
    const { run, send, at, world, results } = await shopStage(joining(true))
    await send(...['a', 'b', 'c'].map(key => at(-dayMs, { topic: others.name, key })), at(-hourMs))
    await run(first)
    await world.pass(10_000)
    assert.deepEqual(results, ['3'])
  })

test('an order that misses a delayed change in a join of tables that the orders feed causes a warning', async () => {
  const { run, send, at, world, warnings } = await shopStage(app => {
    const orders = app.stream(words)
    const sideOf = (name: string) =>
      orders
        .filter((_, key) => key === name)
        .groupBy(() => 'tea')
        .count(name)
    const both = sideOf('a').leftJoin(sideOf('b'), (left, right) => left + (right ?? 0))
    orders
      .filter((_, key) => key === 'k')
      .keyBy(() => 'tea')
      .join('known', both, (_, row) => row)
  })
  await run(first)
  for (const [ms, key] of [
    [0, 'a'],
    [40, 'a'],
    [20, 'b'],
    [30, 'k'],
  ] as const) {
    await send(at(ms - dayMs, { key }))
    await world.pass(3_000)
  }
  assert.match(warnings.join(), unsortedRow)
})

test('records wait for a table whose instance reaches no broker, and survive a restart meanwhile', async () => {
  const { run, send, at, world, site, results } = await shopStage((app, report) => {
    const customers = app
      .stream(others)
      .keyBy(id => id)
      .toTable('customers')
    app
      .stream(words)
      .mapValues(() => 7n)
      .leftJoin('known', customers, (amount, id) => `${amount} ${id}`)
      .peek(report)
  }, 3)
  const instances = [
    await run(first, { sessionTimeout: '45s' }),
    await run(second, { sessionTimeout: '45s' }),
  ]
  await world.pass(20_000)
  const joining = instances[0]!.tasks.running.values().find(({ sub }) => sub.id === 1)!
  const key = numbers(20)
    .map(String)
    .find(key => placed(key).partition === joining.partition)!
  const { partition } = instances[1]!.tasks.running.values().find(({ sub }) => sub.id === 0)!
  world.partition(
    [second],
    site.cluster.brokers.map(({ host }) => host),
    false,
  )
  await send(at(0, { topic: others.name, value: key, partition }), at(1, placed(key)))
  await world.pass(5_000)
  instances[0]!.tasks.restart(joining.id)
  await world.pass(5_000)
  assert.deepEqual(results, [])
  site.heal()
  await world.until('the join', 60_000, () => results.length > 0)
  assert.deepEqual(results, [`7 ${key}`])
})

for (const [clocks, skewMs] of [
  ['', 0],
  [', even if its clock is ahead', hourMs],
] as const)
  test(`idle does not take an instance that reaches no broker for a quiet input${clocks}`, async () => {
    const { run, send, at, world, site, results } = await shopStage(
      (app, report) =>
        countMinutes(
          app.stream(words).keyBy(key => key),
          report,
          { idle: '2s' },
        ),
      2,
    )
    world.machine(second).shiftClock(skewMs)
    const instances = [
      await run(first, { sessionTimeout: '5m' }),
      await run(second, { sessionTimeout: '5m' }),
    ]
    await world.pass(20_000)
    const taskOf = (i: number, id: number) =>
      instances[i]!.tasks.running.values().find(({ sub }) => sub.id === id)!
    const [value, other] = [0, 1].map(
      i =>
        numbers(20)
          .map(String)
          .find(key => partitionOf(Buffer.from(key), 2) === taskOf(i, 1).partition)!,
    )
    // The second instance closes a window of its own, for which it sends a probe.
    await send(at(-10 * minuteMs, { value: other! }))
    await world.until('that window closes', 2 * minuteMs, () => results.length > 0)
    // If the partition interrupted its commit, that window would be reported again.
    await world.pass(1_000)
    results.length = 0
    await send(at(-10_000, { value: value!, partition: taskOf(0, 0).partition }))
    world.partition(
      [second],
      site.cluster.brokers.map(({ host }) => host),
      false,
    )
    await send(at(-9_000, { value: value!, partition: taskOf(1, 0).partition }))
    await world.pass(30_000)
    site.heal()
    await world.pass(45_000)
    assert.deepEqual(results, ['2'])
  })

test('an added partition is read within seconds, and none of its records is late', async () => {
  const { run, send, at, world, manage, admin, results } = await shopStage((app, report) =>
    countMinutes(
      app.stream(words).keyBy(() => 'all'),
      report,
    ),
  )
  await send(at(-hourMs))
  await run(first, { metadataMaxAgeMs: 300_000 })
  await world.pass(5_000)
  await manage(admin => admin.createPartitions(words.name, 2))
  await manage(() => admin.refresh([words.name]))
  await send(at(1 - hourMs, { partition: 1 }))
  await send(at(0))
  await world.pass(5_000)
  assert.deepEqual(results, ['2'])
})

test('a stateless application also reads an added partition within seconds', async () => {
  const { run, send, at, world, manage, admin, results } = await shopStage((app, report) =>
    app.stream(words).peek(report),
  )
  await run(first, { metadataMaxAgeMs: 300_000 })
  await world.pass(5_000)
  await manage(admin => admin.createPartitions(words.name, 2))
  await manage(() => admin.refresh([words.name]))
  await send(at(0, { partition: 1 }))
  await world.pass(5_000)
  assert.deepEqual(results, ['tea'])
})

test('watermarks cost little with many partitions, and next to nothing while there is no input', async t => {
  const { run, send, at, nowMs, world, results, admin } = await shopStage(
    (app, report) =>
      countMinutes(
        app.stream(words).keyBy(() => 'all'),
        report,
      ),
    40,
  )
  const instances = [await run(first), await run(second)]
  // An instance whose clock is behind the records would report a new watermark with every tick of that clock.
  for (const [i, address] of [first, second].entries())
    world.machine(address).shiftClock(admin.clock.wallMs() - instances[i]!.cluster.clock.wallMs())
  await send(at(0))
  await world.pass(40_000)
  assert.ok(instances.every(({ tasks }) => tasks.running.size > 20))
  // Commits and the answers to OffsetFetch carry notes, and each of these has the task's watermark.
  let notes = 0
  world.network.inTransit = (bytes, to) => {
    if (!to.startsWith('10.0.5.')) notes += bytes.toString('latin1').split('"held:input"').length - 1
    else read += bytes.toString('latin1').split('"held:input"').length - 1
    return bytes
  }
  let read = 0
  for (let i = 0; i < 20; i++) {
    await send(at(nowMs(), { partition: i }))
    await world.pass(1_200)
  }
  t.diagnostic(`20 records: ${notes} offsets written or replicated, ${read} read`)
  assert.equal(results.length, 1)
  assert.ok(notes > 0 && notes < 20 * 25, `${notes} offsets`)
  await world.pass(15_000)
  notes = 0
  read = 0
  await world.pass(10_000)
  assert.equal(notes, 0)
  assert.ok(read <= 50, `${read} offsets are read`)
})
