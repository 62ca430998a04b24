// Offsets and rows that brokers delete by the wall clock must not change an application's results in silence.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, errorCodes, ServerError, TransactionalProducer } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { holidayStage } from './holidays.ts'
import { changelog, first, others, second, words } from './stage.ts'

const notes = 'app-step-descriptions-changelog'
const refusal =
  /'app' has state but no committed offsets.* --bootstrap-server \S+:\d+ --group app .*--topic words --to-datetime .*application-reset/

/** Returns a stage on which an application has counted two records, and has stopped. */
async function stopped(
  guarantee: 'at-least-once' | 'exactly-once' = 'exactly-once',
  isRepartitioned = false,
) {
  const stage = await holidayStage((application, report) => {
    const all = application.stream(words)
    const grouped = isRepartitioned ? all.groupBy(() => 'all') : all.groupByKey()
    grouped
      .count('counts')
      .toStream()
      .peek(count => report(`${count}`))
  })
  const { run, feed, at, manage, world } = stage
  const instance = await run(first, { guarantee })
  await feed(at(0), at(0))
  await instance.stop()
  async function recreate(name: string): Promise<void> {
    await manage(admin => admin.deleteTopics([name]))
    await world.pass(3_000)
    await manage(admin => admin.createTopics([{ name, partitions: 1 }]))
  }
  return { ...stage, recreate, start: (address = second) => run(address, { guarantee }) }
}

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, a start after eight days is refused until the offsets are set again`, async () => {
    const { start, skipDays, manage, feed, at, results } = await stopped(guarantee)
    await skipDays(8)
    await assert.rejects(start(), refusal)
    await manage(admin =>
      admin.alterConsumerGroupOffsets('app', [{ topic: words.name, partition: 0, offset: 2 }]),
    )
    await start()
    await feed(at(0))
    assert.deepEqual(results, ['1', '2', '3'])
  })

test('a start after six days resumes', async () => {
  const { start, skipDays, feed, at, results } = await stopped()
  await skipDays(6)
  await start()
  await feed(at(0))
  assert.deepEqual(results, ['1', '2', '3'])
})

test('the refusal lasts until the repartition topics have their offsets too', async () => {
  const { start, skipDays, manage } = await stopped('exactly-once', true)
  await skipDays(8)
  await assert.rejects(start(), refusal)
  await manage(admin =>
    admin.alterConsumerGroupOffsets('app', [{ topic: words.name, partition: 0, offset: 2 }]),
  )
  await assert.rejects(start(), /--execute --topic app-counts-repartition --to-latest/)
})

test('a start is also refused if an earlier release has noted no topic ids', async () => {
  const { start, skipDays, manage } = await stopped()
  await manage(admin => admin.deleteTopics([notes]))
  await skipDays(8)
  await assert.rejects(start(), refusal)
})

test('a copy of all topics without the offsets is refused, although its input has another id', async () => {
  const { start, recreate, recordsOf, send, at } = await stopped()
  const copied = await recordsOf(notes)
  for (const name of [notes, words.name]) await recreate(name)
  await send(at(0), at(0), ...copied.map(({ key, value }) => ({ topic: notes, key, value })))
  await assert.rejects(start(), refusal)
})

test('after a reset, an application starts without offsets', async () => {
  const { start, skipDays, manage, world, results } = await stopped()
  await skipDays(8)
  await manage(admin => admin.deleteTopics([changelog, notes]))
  await world.pass(3_000)
  await start()
  await world.pass(3_000)
  assert.deepEqual(results, ['1', '2', '1', '2'])
})

test('an input topic that was created again is read from its beginning, but only once', async () => {
  const { start, recreate, send, at, world, skipDays, results } = await stopped()
  await recreate(words.name)
  await send(at(0))
  const instances = [await start(first), await start(second)]
  await world.pass(5_000)
  assert.deepEqual(results, ['1', '2', '3'])
  for (const instance of instances) await instance.stop()
  await skipDays(8)
  await assert.rejects(start(), refusal)
})

test('an instance that was cut off for eight days stops instead of counting again', async () => {
  const { start, world, site, skipDays, results } = await stopped()
  await start()
  await world.pass(3_000)
  const brokers = site.cluster.brokers.map(({ host }) => host)
  world.partition([second], brokers, false)
  await world.pass(5_000)
  await skipDays(8)
  site.heal()
  await world.until('the instance stops', 30_000, () => site.problems.length > 0)
  assert.match(site.problems.join(), refusal)
  assert.deepEqual(results, ['1', '2'])
})

function counting() {
  return holidayStage((application, report) =>
    application
      .stream(words)
      .groupByKey()
      .count('counts')
      .toStream()
      .peek(count => report(`${count}`)),
  )
}

test('a first start that has crashed inside its first transaction starts again', async t => {
  const { run, send, at, world, results } = await counting()
  await send(at(0))
  const { commit } = TransactionalProducer.prototype
  const hanging = t.mock.method(
    TransactionalProducer.prototype,
    'commit',
    async function (this: TransactionalProducer) {
      if (results.length === 0) return commit.call(this)
      await this.flush()
      await new Promise(() => {})
    },
  )
  const options = { guarantee: 'exactly-once', instanceId: 'only' } as const
  await run(first, options)
  await world.pass(3_000)
  world.machine(first).kill()
  hanging.mock.restore()
  await run(first, options)
  await world.pass(5_000)
  assert.deepEqual(results, ['1', '1'])
})

test('an instance starts although another makes the first commit while it looks at the offsets', async t => {
  const { run, feed, at, results } = await counting()
  await run(first)
  await feed(at(0))
  t.mock.method(Admin.prototype, 'listConsumerGroupOffsets').mock.mockImplementationOnce(async () => [])
  await run(second)
  await feed(at(0))
  assert.deepEqual(results, ['1', '2'])
})

test('a first start processes the other partitions while one of its input has no leader', async () => {
  const { run, send, at, manage, world, site, results } = await counting()
  await manage(admin => admin.deleteTopics([words.name]))
  await world.pass(3_000)
  await manage(admin => admin.createTopics([{ name: words.name, partitions: 2, replicationFactor: 1 }]))
  await send(at(0, { partition: 0 }), at(0, { partition: 1 }))
  // This creates the topic of offsets, which needs both brokers.
  await manage(admin => admin.listConsumerGroupOffsets('app'))
  await during(world, 'a leader stops', site.cluster.brokers[1]!.shutDown())
  // One broker is too few for the topic of transactions.
  await run(first, { replicationFactor: 1, guarantee: 'at-least-once' })
  await world.pass(5_000)
  assert.deepEqual(results, ['1'])
})

test('a global table needs no permission to describe its topic', async t => {
  const { run, warnings } = await holidayStage(application =>
    application.stream(words).join(
      'known',
      application.globalTable(others),
      (_, key) => key,
      word => word,
    ),
  )
  const refused = new ServerError(errorCodes.TOPIC_AUTHORIZATION_FAILED, 'the settings')
  t.mock.method(Admin.prototype, 'describeConfigs', () => Promise.reject(refused))
  await run(first)
  assert.deepEqual(warnings, [])
})
