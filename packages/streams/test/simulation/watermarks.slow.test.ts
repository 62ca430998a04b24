// Which inputs hold windows open, and which do not. The scenario's batch model covers backlogs and faults.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, TransactionalProducer } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { inspectApplication, tumbling } from '../../src/index.ts'
import { instanceMetrics } from '../../src/queries/metrics.ts'
import { maxRecordsAhead } from '../../src/runtime/time/input-progress.ts'
import { first, second, setUp, words } from './stage.ts'

const at = (partition: number, timestampMs: number) => ({
  topic: words.name,
  partition,
  key: 'k',
  value: '',
  timestampMs,
})

/** Counts the records of two partitions in windows of a second. */
async function counting() {
  const stage = await setUp(
    (application, report) =>
      application
        .stream(words)
        .groupBy(() => 'all')
        .window(tumbling('1s', { grace: 0, emit: 'close' }))
        .count('counts')
        .toStream()
        .peek(count => report(`${count}`)),
    2,
  )
  // The timestamps of these tests are from 1970.
  const change = new Admin(stage.admin).alterConfigs(
    { type: 'topic', name: words.name },
    { 'retention.ms': '-1' },
  )
  await during(stage.world, 'the records are kept', change)
  return stage
}

/** Runs the application while the only record of partition 1 is in an open transaction. */
async function withOpenTransaction() {
  const stage = await counting()
  const producer = new TransactionalProducer(stage.admin, {
    transactionalId: 'slow',
    transactionTimeoutMs: 600_000,
  })
  await during(stage.world, 'the start', producer.start())
  await during(stage.world, 'the write', producer.send([at(1, 500)]))
  const instance = await stage.run(first, { guarantee: 'exactly-once' })
  return { ...stage, instance, commit: () => during(stage.world, 'the commit', producer.commit()) }
}

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, neither an empty partition nor rare commits hold a window open`, async () => {
    const { run, send, world, results } = await counting()
    for (const address of [first, second]) await run(address, { guarantee, commitEvery: '5m' })
    await world.pass(6_000)
    await send(at(0, 100), at(0, 1_000))
    await world.pass(guarantee === 'exactly-once' ? 3_000 : 1_000)
    assert.deepEqual(results, ['1'])
  })

test('an open transaction holds a window open, and tools and metrics name its task', async () => {
  const { send, world, results, commit, admin, instance } = await withOpenTransaction()
  await send(at(0, 100), at(0, 5_000))
  await world.pass(10_000)
  assert.deepEqual(results, [])
  const { tasks } = (await during(world, 'the details', inspectApplication(admin, 'app')))!
  const held = { timeMs: -1, topic: 'app-counts-repartition', upstreamTask: '0_1' }
  assert.deepEqual(Object.fromEntries(tasks.map(({ id, watermark }) => [id, watermark])), {
    '0_0': { timeMs: 5_000, topic: 'words', partition: 0, upstreamTask: null },
    '0_1': { timeMs: -1, topic: 'words', partition: 1, upstreamTask: null },
    '1_0': { ...held, partition: 0 },
    '1_1': { ...held, partition: 1 },
  })
  const samplesOf = (metric: string) =>
    JSON.stringify(instanceMetrics.find(({ name }) => name.endsWith(metric))!.read(instance))
  assert.match(samplesOf('watermark_ms'), /"task":"0_0"},5000/)
  assert.match(
    samplesOf('watermark_held_by'),
    /"task":"1_0","topic":"app-counts-repartition","upstream_task":"0_1"/,
  )
  await commit()
  await world.pass(2_000)
  assert.deepEqual(results, ['2'])
})

test('a partition that is far ahead waits for the slowest one, with a warning', async () => {
  const { send, world, results, warnings, commit, instance } = await withOpenTransaction()
  const seconds = (1.5 * maxRecordsAhead) / 1_000
  for (let n = 0; n < seconds; n++)
    await send(...Array.from({ length: 1_000 }, (_, i) => at(0, n * 1_000 + i)))
  await world.pass(70_000)
  assert.ok(instance.tasks.running.get('0_0')!.task.processed < 1.1 * maxRecordsAhead)
  assert.match(warnings.join(), /^task 0_0 holds back words-0, .* open transaction$/)
  await commit()
  await world.pass(5_000)
  assert.deepEqual(results, ['1001', ...Array.from({ length: seconds - 2 }, () => '1000')])
})

test('a partition whose instance reaches no broker holds a window open', async () => {
  const { run, send, world, site, results } = await counting()
  await run(first, { sessionTimeout: '45s' })
  const { tasks } = await run(second, { sessionTimeout: '45s' })
  const sourceTasks = () => [...tasks.running.values()].filter(({ sub }) => sub.id === 0)
  await world.pass(20_000)
  assert.equal(sourceTasks().length, 1)
  const { partition } = sourceTasks()[0]!
  world.partition(
    [second],
    site.cluster.brokers.map(({ host }) => host),
    false,
  )
  await send(at(partition, 500))
  await send(at(1 - partition, 100), at(1 - partition, 5_000))
  await world.pass(10_000)
  assert.deepEqual(results, [])
  site.heal()
  await world.until('the window closes', 60_000, () => results.length > 0)
  assert.deepEqual(results, ['2'])
})
