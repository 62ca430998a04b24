// Joining a table never changes it, and a join accepts every record that reaches it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, errorCodes, type NewTopic, ServerError } from '@vivarium/kafka-client'
import { sleep } from '@vivarium/platform'
import { type App, type Table, text } from '../../src/index.ts'
import { Disk } from './disk.ts'
import { countMinutes, hourMs, minuteMs, shopStage } from './shop-stage.ts'
import { first, others, words } from './stage.ts'

const numbers = (count: number) => [...Array(count).keys()]
const rekeyed = (app: App, topic = others) => app.stream(topic).keyBy((_, key) => key)

for (const [name, options] of [
  ['a table', {}],
  ['a table with an expiry', { expireAfter: '1d' }],
] as const)
  test(`${name} that is joined keeps the order of each partition whatever the clocks say, also across a restart`, async t => {
    const { run, send, at, nowMs, world, results } = await shopStage((app, report) => {
      const table = rekeyed(app).toTable('rows', options)
      table.toStream().peek((value, key, { headers }) => report(`${key} ${value}${headers.join()}`))
      rekeyed(app, words).join('joined', table, () => '')
    }, 2)
    const { tasks } = await run(first)
    await world.pass(3_000)
    const joining = [...tasks.running.values()].filter(({ sub }) => sub.stores.length > 0)
    for (const { task } of joining) t.mock.method(task, 'release', () => 0)
    const row = (key: string, value: string, ms: number, partition = 0) =>
      at(nowMs() + ms, { topic: others.name, key, value, partition })
    await send(
      row('behind', '2', -minuteMs),
      row('ahead', '1', hourMs),
      row('behind', '1', -minuteMs - 20, 1),
    )
    await world.pass(3_000)
    for (const { id } of joining) tasks.restart(id)
    await send(row('behind', '3', -2 * minuteMs), row('ahead', '2', 0))
    await world.pass(5_000)
    assert.deepEqual(
      ['behind', 'ahead'].map(key => results.filter(result => result.startsWith(key)).join()),
      ['behind 1,behind 2,behind 3', 'ahead 1,ahead 2'],
    )
  })

test('a change that waits behind one from a wrong clock is not late for a later window', async () => {
  const { run, send, at, world, results, warnings } = await shopStage((app, report) => {
    const table = rekeyed(app).toTable('rows')
    countMinutes(
      table.toStream().map(() => ['all', '']),
      report,
    )
    rekeyed(app, words).join('joined', table, () => '')
  })
  const row = (key: string, ms: number) => at(ms, { topic: others.name, key })
  await send(row('b', -hourMs), row('a', hourMs), row('a', 1 - hourMs), row('b', -minuteMs), row('b', 0))
  await run(first)
  await world.pass(4_000)
  assert.deepEqual([results[0], warnings.filter(warning => warning.includes('late'))], ['2', []])
})

test('on a backlog, an order finds no price between its expiry and its deletion', async () => {
  const { run, send, at, world, results } = await shopStage((app, report) =>
    rekeyed(app, words)
      .leftJoin('priced', app.table(others, { expireAfter: 100 }), (_, price) => `${price}`)
      .peek(report),
  )
  const price = (ms: number, value: string | null) => at(ms - hourMs, { topic: others.name, value })
  await send(price(0, 'old'), price(500, null), at(50 - hourMs), at(300 - hourMs))
  await run(first)
  await world.pass(5_000)
  assert.deepEqual(results, ['old', 'null'])
})

for (const isShared of [false, true])
  test(`behind ${isShared ? 'one repartition' : 'two repartitions'}, the first of two copies in one millisecond finds a count of 1`, async () => {
    const { run, send, at, world, results } = await shopStage((app, report) => {
      const events = isShared ? rekeyed(app).repartition('by-id') : rekeyed(app)
      events
        .join('seen', events.groupByKey().count('counts'), (copy, count) => `${copy} ${count}`)
        .peek(report)
    }, 2)
    const copies = (value: string) =>
      numbers(10).map(i => at(-hourMs, { topic: others.name, key: `${i}`, value }))
    await send(...copies('first'), ...copies('second'))
    await run(first)
    await world.pass(5_000)
    assert.deepEqual(results.sort(), [...Array(10).fill('first 1'), ...Array(10).fill('second 2')])
  })

for (const [change, children] of [
  ['is updated', ['p 2']],
  ['is deleted and created again', [null, 'p 2']],
  ['loses its foreign key and is updated', ['- 2', '- 3']],
] as const)
  test(`an inner foreign-key join deletes a row whose parent is deleted while its child ${change}`, async () => {
    const { run, send, at, world, results } = await shopStage((app, report) => {
      const parentOf = (child: string) => (child[0] === '-' ? null : child[0]!)
      const joined = app.table(words).foreignJoin('joined', app.table(others), parentOf, child => child)
      joined.toStream().peek(row => report(`${row}`))
    })
    const parent = (ms: number, value: string | null) => at(ms, { topic: others.name, key: 'p', value })
    // The parent's value has no bytes, which must not read as a deletion.
    await send(parent(0, ''), at(1, { value: 'p 1' }), at(1, { key: 'orphan', value: 'q 1' }))
    const instance = await run(first)
    await world.until('the row exists', 30_000, () => results.length > 0)
    await instance.stop()
    await send(parent(2, null), ...children.map(value => at(7, { value })))
    await run(first)
    await world.pass(8_000)
    assert.deepEqual(results, ['p 1', 'null'])
  })

for (const side of ['orders', 'prices', 'orders and prices'])
  test(`on a backlog, orders get the price of their time although ${side} wait for calls`, async () => {
    const { run, send, at, world, results, warnings } = await shopStage((app, report, process) => {
      const { clock } = process.connect()
      const read = (name: string, topic: typeof words) => {
        const stream = app.stream(topic)
        const slow = (value: string) => sleep(clock, name === 'orders' ? 10 : 30).then(() => value)
        return side.includes(name) ? stream.mapValuesAsync(slow).mapValuesAsync(slow) : stream
      }
      read('orders', words)
        .join('priced', read('prices', others).toTable('prices'), (order, price) => `${order} ${price}`)
        .peek(report)
    })
    for (const i of numbers(20))
      await send(
        at(i * 10 - hourMs, { topic: others.name, value: `${i}` }),
        at(i * 10 + 5 - hourMs, { value: `${i}` }),
      )
    await run(first)
    await world.pass(8_000)
    assert.deepEqual([results, warnings], [numbers(20).map(i => `${i} ${i}`), []])
  })

test('on a backlog, orders get the price of their time although they wait at an earlier join', async () => {
  const { run, send, at, world, manage, results } = await shopStage((app, report) =>
    app
      .stream(words)
      .leftJoin(
        'known',
        rekeyed(app, { ...others, name: 'customers' }).toTable('known-customers'),
        order => order,
      )
      .join('priced', app.table(others), (order, price) => `${order} ${price}`)
      .peek(report),
  )
  await manage(admin => admin.createTopics([{ name: 'customers', partitions: 1 }]))
  for (const i of numbers(5))
    await send(
      at(i * 10 - hourMs, { topic: others.name, value: `${i}` }),
      at(i * 10 + 5 - hourMs, { value: `${i}` }),
    )
  await run(first)
  await world.pass(8_000)
  assert.deepEqual(
    results,
    numbers(5).map(i => `${i} ${i}`),
  )
})

test('a pattern skips the internal topics of its application, and warns of others with such a name', async () => {
  const { run, send, at, world, manage, results, warnings } = await shopStage((app, report) =>
    app.streamMatching(/^app-/, { value: text }).peek(report).groupByKey().count('counts'),
  )
  await manage(admin =>
    admin.createTopics(['app-eu', 'app-old-repartition'].map(name => ({ name, partitions: 1 }))),
  )
  await send(at(0, { topic: 'app-eu' }), at(0, { topic: 'app-old-repartition', value: 'old' }))
  await run(first)
  await world.pass(8_000)
  assert.deepEqual(results, ['tea'])
  assert.match(warnings.join('\n'), /^streamMatching skips 'app-old-repartition'.*$/)
})

for (const hasWindows of [true, false])
  test(`a new matching topic is read within seconds${hasWindows ? ', and none of its records is late' : ''}`, async () => {
    const { run, send, at, world, manage, results } = await shopStage((app, report) => {
      const all = app.streamMatching(/words$/, { value: text })
      if (hasWindows)
        countMinutes(
          all.keyBy(() => 'all'),
          report,
        )
      else all.filter(word => word === 'new').peek(() => report('2'))
    })
    await send(at(-hourMs))
    await run(first, { metadataMaxAgeMs: 300_000 })
    await world.pass(5_000)
    await manage(admin => admin.createTopics([{ name: 'new-words', partitions: 1 }]))
    await send(at(1 - hourMs, { topic: 'new-words', value: 'new' }))
    await send(at(0))
    await world.pass(8_000)
    assert.deepEqual(results, ['2'])
  })

test('windows behind a pattern list the cluster only as often as the search for new topics does', async t => {
  const { run, send, at, nowMs, world, results } = await shopStage((app, report) =>
    countMinutes(
      app.streamMatching(/words$/, { value: text }).keyBy(() => 'all'),
      report,
    ),
  )
  const { cluster } = await run(first, { metadataMaxAgeMs: 300_000 })
  await world.pass(2_000)
  const listing = t.mock.method(cluster, 'topics')
  for (const endMs = nowMs() + 30_000; nowMs() < endMs; await world.pass(200))
    await send(at(10 * nowMs() - hourMs))
  const listings = listing.mock.calls.filter(call => call.arguments[0] === null).length
  assert.ok(listings <= 11, `${listings} listings in half a minute`)
  assert.ok(results.length >= 4)
})

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  for (const isRepartitioned of [true, false])
    test(`with ${guarantee}, ${isRepartitioned ? 'repartitioned ' : ''}windows close once each after a matching topic is deleted`, async () => {
      const { run, send, at, world, manage, results, site } = await shopStage((app, report) => {
        const all = app.streamMatching(/words$/, { value: text })
        countMinutes(isRepartitioned ? all.keyBy(() => 'all') : all, report, { keep: '1d' })
      })
      await manage(admin => admin.createTopics([{ name: 'old-words', partitions: 1 }]))
      await send(at(-2 * hourMs), at(-hourMs), at(-hourMs, { topic: 'old-words' }))
      await run(first, { guarantee, metadataMaxAgeMs: 300_000 })
      await world.pass(5_000)
      await manage(admin => admin.deleteTopics(['old-words']))
      await send(at(-hourMs))
      await world.pass(10_000)
      await send(at(0))
      await world.pass(5_000)
      assert.deepEqual([results, site.problems], [['1', '3'], []])
    })

test('a large record waits as one copy, and a step may make records and rows larger than any topic accepts', async t => {
  const { run, send, at, world, site, manage, recordsOf, results } = await shopStage((app, report) => {
    const rows = rekeyed(app).toTable('rows')
    const large = rows.mapValues(row => row.repeat(3))
    app
      .stream(words)
      .mapValues(word => word.repeat(3))
      .join('joined', large, (word, row) => `${word.length} ${row.length}`)
      .peek(report)
  })
  // An earlier release has created this changelog with the brokers' limit.
  const configs = { 'cleanup.policy': 'compact' }
  await manage(admin =>
    admin.createTopics([{ name: 'app-joined.waiting-changelog', partitions: 1, configs }]),
  )
  const { tasks } = await run(first)
  await world.pass(3_000)
  const { id, task } = tasks.running.values().find(({ sub }) => sub.stores.length > 0)!
  t.mock.method(task, 'release', () => 0)
  const value = 'x'.repeat(600_000)
  await send(at(-30, { topic: others.name, value }), at(-20, { value }), at(-10, { topic: others.name }))
  await world.pass(3_000)
  const [waiting] = await recordsOf('app-rows.waiting-changelog')
  assert.ok(waiting!.value!.length < 601_000, `${waiting!.value!.length} bytes`)
  tasks.restart(id)
  await world.pass(5_000)
  assert.deepEqual([results, site.problems], [['1800000 1800000'], []])
})

for (const creator of ['this release', 'an earlier release'])
  test(`the largest record of a topic passes a repartition that ${creator} has created`, async () => {
    const { run, send, at, world, manage, results } = await shopStage((app, report) =>
      app
        .stream(words)
        .join('joined', rekeyed(app).toTable('rows'), (_, row) => `${row.length}`)
        .peek(report),
    )
    const configs = { 'segment.bytes': '52428800' }
    await manage(admin => admin.alterConfigs({ type: 'topic', name: others.name }, configs))
    await manage(admin => admin.createTopics([{ name: 'app-rows-changelog', partitions: 1, configs }]))
    if (creator === 'an earlier release')
      await manage(admin => admin.createTopics([{ name: 'app-rows-repartition', partitions: 1, configs }]))
    // The batch of this record is a few bytes below the brokers' limit of 1,048,588.
    const value = 'x'.repeat(1_048_505)
    await send(at(-20, { topic: others.name, value }), at(-10))
    await run(first)
    await world.pass(5_000)
    assert.deepEqual(results, [`${value.length}`])
  })

for (const refusal of ['POLICY_VIOLATION', 'TOPIC_AUTHORIZATION_FAILED'] as const)
  test(`a join starts with a warning if the size limit of its changelogs is refused with ${refusal}`, async t => {
    const { start, choice, send, at, price, world, manage, results, warnings } = await choosing()
    choice.latest = false
    const configs = { 'cleanup.policy': 'compact' }
    await manage(admin =>
      admin.createTopics([{ name: 'app-priced.waiting-changelog', partitions: 1, configs }]),
    )
    const refuse = () => Promise.reject(new ServerError(errorCodes[refusal], 'a change of sizes'))
    const setsSizes = ({ name, configs = {} }: NewTopic) =>
      name.endsWith('-changelog') && Object.keys(configs).some(setting => setting.endsWith('.bytes'))
    const { createTopics } = Admin.prototype
    t.mock.method(Admin.prototype, 'alterConfigs', refuse)
    if (refusal === 'POLICY_VIOLATION')
      t.mock.method(
        Admin.prototype,
        'createTopics',
        function (this: Admin, topics: NewTopic[], options = {}) {
          return topics.some(setsSizes) ? refuse() : createTopics.call(this, topics, options)
        },
      )
    await send(price(-20, 'cheap'), at(-10))
    await start()
    await world.pass(4_000)
    assert.deepEqual(results, ['cheap'])
    assert.match(warnings.join(), /cannot raise the size limit of topic 'app-priced.waiting-changelog'/)
  })

/** Starts an application whose orders and prices are repartitioned, with a choice of the option `latest`. */
async function choosing() {
  const choice = { latest: true }
  const stage = await shopStage((app, report) => {
    const prices: Table<string, string> = rekeyed(app).toTable('prices')
    rekeyed(app, words)
      .join('priced', prices, (_, price) => price, choice)
      .peek(report)
  })
  const disk = new Disk()
  const price = (ms: number, value: string) => stage.at(ms, { topic: others.name, value })
  return { ...stage, choice, price, start: () => stage.run(first, {}, disk) }
}

test('with latest, a join waits until its table has loaded, and never again', async t => {
  const { start, send, at, price, world, results, recordsOf } = await choosing()
  await send(at(-2 * hourMs), ...numbers(500).map(i => price(i - hourMs, `${i}`)))
  const { tasks } = await start()
  await world.pass(3_000)
  assert.deepEqual(results, ['499'])
  const written = (await recordsOf('app-priced.waiting-changelog')).length
  t.mock.method(
    tasks.running.values().find(({ queues }) => queues[0]!.topic === others.name)!,
    'run',
    () => 0,
  )
  await send(price(0, 'stalled'), at(1))
  await world.pass(2_000)
  assert.deepEqual(results, ['499', '499'])
  assert.equal((await recordsOf('app-priced.waiting-changelog')).length, written)
})

test('a deployment that switches to latest processes the orders and prices that still wait', async t => {
  const { start, choice, send, at, price, world, results, warnings } = await choosing()
  choice.latest = false
  const instance = await start()
  await world.pass(3_000)
  for (const { task } of instance.tasks.running.values()) t.mock.method(task, 'release', () => 0)
  await send(
    price(-20, 'waiting'),
    at(-20, { topic: others.name, key: 'jam', value: 'jam' }),
    at(-10, { key: 'jam' }),
  )
  await world.pass(2_000)
  await instance.stop()
  choice.latest = true
  await send(price(-30, 'newer'), at(0))
  await start()
  await world.pass(4_000)
  assert.deepEqual([results, warnings], [['jam', 'newer'], []])
})

test('the warning about a long wait names the option latest', async t => {
  const { start, choice, send, at, price, world, warnings } = await choosing()
  choice.latest = false
  const { tasks } = await start()
  await world.pass(3_000)
  t.mock.method(
    tasks.running.values().find(({ queues }) => queues[0]!.topic === others.name)!,
    'run',
    () => 0,
  )
  await send(price(0, 'stalled'), at(1))
  await world.pass(65_000)
  assert.match(warnings.join(), /waited for over a minute at step priced.*option latest/)
})
