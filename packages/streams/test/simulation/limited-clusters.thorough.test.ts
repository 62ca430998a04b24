// Quotas, and the policies of managed clusters.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { Admin, errorCodes, type NewTopic, ServerError, TransactionalProducer } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type StreamsEvent, tumbling } from '../../src/index.ts'
import { first, others, setUp, words } from './stage.ts'

const quotaBytes = 20_000
const clientId = 'limited'
const value = 'x'.repeat(1_000)

async function underQuota(build: Parameters<typeof setUp>[0]) {
  const stage = await setUp(build)
  const quota = new Admin(stage.admin).alterClientQuotas(
    { 'client-id': clientId },
    { producer_byte_rate: quotaBytes },
  )
  await during(stage.world, 'the quota', quota)
  return stage
}

test('under a write quota, exactly-once commits at the rate of the quota, and writes little twice', async () => {
  const { send, run, world, recordsOf } = await underQuota(application =>
    application.stream(words).to(others),
  )
  const count = 2_000
  await send(...Array.from({ length: count }, (_, i) => ({ topic: words.name, key: `${i}`, value })))
  await run(first, { clientId, sessionTimeout: '45s' })
  await world.pass((1.3 * 1_000 * count * value.length) / quotaBytes)
  const records = await recordsOf(others.name)
  assert.equal(records.length, count)
  assert.ok(records.at(-1)!.offset < 1.3 * count)
})

test('the results of one record get a longer transaction if they cannot be written in the usual time', async () => {
  const count = 1_500
  const { send, run, world, recordsOf } = await underQuota(application =>
    application
      .stream(words)
      .flatMap(() => Array.from({ length: count }, (_, i) => [`${i}`, value] as const))
      .to(others),
  )
  await send({ topic: words.name, value })
  await run(first, { clientId, sessionTimeout: '45s' })
  await world.pass(600_000)
  assert.equal((await recordsOf(others.name)).length, count)
})

test('rollbacks are logged by default, and a series of them says that there is no progress', async t => {
  const { send, run, world } = await setUp(application => application.stream(words).to(others))
  const lines: string[] = []
  const failure = new ServerError(errorCodes.INVALID_TXN_STATE, 'the commit')
  t.mock.method(TransactionalProducer.prototype, 'commit', () => Promise.reject(failure))
  await send({ topic: words.name, value })
  await run(first, { onEvent: undefined as never, logger: { warn: line => lines.push(line) } })
  await world.until('three lines', 30_000, () => lines.length >= 3)
  assert.match(lines[0]!, /goes back to its last commit/)
  assert.match(lines[2]!, /makes no progress: it has gone back to its last commit 3 times/)
})

test('a start names the likely cause within ten seconds if the brokers cannot begin transactions', async t => {
  const { run, world } = await setUp(application => application.stream(words).to(others))
  // Apache's brokers answer COORDINATOR_NOT_AVAILABLE while they are too few, and the client retries for minutes.
  t.mock.method(TransactionalProducer.prototype, 'start', () => new Promise(() => {}))
  const startedMs = world.nowMs
  const found: [afterMs: number, message: string][] = []
  const onEvent = (event: StreamsEvent) =>
    event.type === 'warning' && found.push([world.nowMs - startedMs, event.message])
  await assert.rejects(run(first, { onEvent }), /the start/)
  assert.ok(found[0]![0] < 10_000)
  assert.match(found[0]![1], /has 2 brokers.* transaction.state.log.replication.factor=2.*at-least-once/)
})

type Configs = Readonly<Record<string, string | null>>
const fitsSize = (configs: Configs) => Number(configs['max.message.bytes'] ?? 0) <= 8 * 1024 * 1024
const policies: Record<string, (configs: Configs) => boolean> = {
  'Confluent Cloud': configs =>
    fitsSize(configs) && Number(configs['segment.bytes'] ?? 1e9) >= 50 * 1024 * 1024,
  MSK: configs => fitsSize(configs) && configs['segment.bytes'] === undefined,
}

function enforce(t: TestContext, allows: (configs: Configs) => boolean): void {
  const refuse = () => Promise.reject(new ServerError(errorCodes.POLICY_VIOLATION, 'the settings'))
  const { createTopics, alterConfigs } = Admin.prototype
  t.mock.method(Admin.prototype, 'createTopics', function (this: Admin, topics: NewTopic[], options = {}) {
    return topics.every(({ configs = {} }) => allows(configs))
      ? createTopics.call(this, topics, options)
      : refuse()
  })
  t.mock.method(
    Admin.prototype,
    'alterConfigs',
    function (this: Admin, ...args: Parameters<Admin['alterConfigs']>) {
      return allows(args[1] as Configs) ? alterConfigs.apply(this, args) : refuse()
    },
  )
}

for (const [service, allows] of Object.entries(policies))
  test(`within the limits of ${service}, repartitions, tables and the guard against moved offsets work`, async t => {
    const { send, run, world, admin, results, warnings } = await setUp((application, report) =>
      application
        .stream(words)
        .keyBy(word => word)
        .join('priced', application.table(others), (_, price) => price)
        .groupBy(price => price)
        .window(tumbling('1h'))
        .count('counts')
        .toStream()
        .peek((count, { key }) => report(`${key} ${count}`)),
    )
    enforce(t, allows)
    await send({ topic: others.name, key: 'tea', value: 'cheap' }, { topic: words.name, value: 'tea' })
    const instance = await run(first)
    await world.pass(5_000)
    await instance.stop()
    assert.deepEqual([results, warnings], [['cheap 1'], []])
    const start = { topic: words.name, partition: 0, offset: 0 }
    await during(world, 'the move', new Admin(admin).alterConsumerGroupOffsets('app', [start]))
    await assert.rejects(run(first), /moved backwards/)
  })
