// The best-known ways in which results go missing cause a warning, if the application tolerates them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import { Admin } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type App, inspectApplication, tumbling } from '../../src/index.ts'
import { Disk } from './disk.ts'
import { first, others, setUp, words } from './stage.ts'

const partitions = 6
const tolerant = { tolerate: ['different-partitioners', 'split-keys'] } as const
const customers = Array.from({ length: 60 }, (_, i) => `customer-${i}`)
const placements = {
  java: () => ({}),
  librdkafka: (key: string) => ({ partition: crc32(key) % partitions }),
  custom: (key: string) => ({ partition: Number(key.split('-')[1]) % partitions }),
}
type Placement = keyof typeof placements

function recordsOf(topic: string, placement: Placement) {
  return customers.map(key => ({ topic, key, value: 'known', ...placements[placement](key) }))
}

async function joining(table: Placement, stream: Placement, isRepartitioned = false) {
  const read = (application: App) =>
    isRepartitioned
      ? application.stream(others).repartition('fixed').toTable('fixed-table')
      : application.table(others)
  const stage = await setUp(
    (application, report) =>
      application
        .stream(words)
        .join('known', read(application), value => value)
        .peek(report),
    partitions,
  )
  const disk = new Disk()
  await stage.send(...recordsOf(others.name, table))
  const instance = await stage.run(first, tolerant, disk)
  await stage.world.pass(6_000)
  await stage.send(...recordsOf(words.name, stream))
  await stage.world.pass(1_000)
  return { ...stage, instance, disk }
}

test('a join warns once if librdkafka has partitioned the table’s topic, even if the table is restored', async () => {
  const { results, warnings, instance, run, disk, send, world } = await joining('librdkafka', 'java')
  assert.ok(results.length < 20)
  assert.equal(warnings.length, 1)
  assert.match(
    warnings[0]!,
    /topic 'others' .* Java's partitioner .* joins with 'words' .* partitioner=murmur2_random/,
  )
  await instance.stop()
  await run(first, tolerant, disk)
  await send(...recordsOf(words.name, 'java'))
  await world.pass(6_000)
  assert.deepEqual(warnings, [warnings[0], warnings[0]])
})

for (const isRepartitioned of [false, true])
  test(`a count of merged topics of different sizes ${isRepartitioned ? 'is quiet after a repartition' : 'warns'}`, async () => {
    const { run, world, admin, warnings } = await setUp(application => {
      const merged = application.stream(words).merge(application.stream(others))
      const input = isRepartitioned ? merged.repartition('by-key') : merged
      input.groupByKey().count('counts').suppress('settled', '1s')
    }, 2)
    await during(world, 'the growth', new Admin(admin).createPartitions(others.name, 3))
    await world.pass(1_000)
    await run(first, tolerant)
    assert.equal(warnings.length, isRepartitioned ? 0 : 1)
    for (const warning of warnings)
      assert.match(warning, /step 'counts' .* 'words' \(2 partitions\) and 'others' \(3\).*\.repartition/)
  })

test('a join warns if the stream’s topic was written with a custom partitioner', async () => {
  const { warnings } = await joining('java', 'custom')
  assert.match(warnings.join(), /^the keys of topic 'words' .* a different partitioner/)
})

for (const [table, stream, isRepartitioned] of [
  ['java', 'java', false],
  ['librdkafka', 'librdkafka', false],
  ['custom', 'custom', false],
  ['librdkafka', 'java', true],
] as const)
  test(`a ${isRepartitioned ? 'repartitioned ' : ''}table by ${table} and a stream by ${stream} join without a warning`, async () => {
    const { results, warnings } = await joining(table, stream, isRepartitioned)
    assert.deepEqual([results.length, warnings], [60, []])
  })

test('with queries enabled, a warning is given if a table’s partitioner would make queries miss keys', async () => {
  const { run, send, world, warnings } = await setUp(application => application.table(others), partitions)
  await send(...recordsOf(others.name, 'librdkafka'))
  await run(first, { queries: {} })
  await world.pass(6_000)
  assert.match(warnings.join(), /topic 'others' .* queries by key miss entries/)
})

/** 61 clicks of now, the first of which is followed by one from 2099. */
async function clicks() {
  const stage = await setUp((application, report) =>
    application
      .stream(words)
      .groupByKey()
      .window(tumbling('1h', { grace: 0 }))
      .count('counts')
      .toStream()
      .peek(n => report(`${n}`)),
  )
  const click = { topic: words.name, key: 'k', value: '' }
  await stage.send(
    click,
    { ...click, timestampMs: Date.UTC(2099, 0) },
    ...Array.from({ length: 60 }, () => click),
  )
  const dropped = async () =>
    (await during(stage.world, 'the details', inspectApplication(stage.admin, 'app')))!.tasks[0]!.dropped
  return { ...stage, click, dropped }
}

test('a record from the future is named and costs no other, and late records are counted across restarts', async () => {
  const { run, world, admin, warnings, results, dropped, send, click } = await clicks()
  const late = { ...click, timestampMs: Math.floor(admin.clock.wallMs()) - 7_200_000 }
  await send(late)
  const instance = await run(first)
  await world.pass(6_000)
  assert.equal(results.at(-1), '61')
  assert.equal(warnings.length, 2)
  assert.match(
    warnings[0]!,
    /^task 0_0 has read words-0 offset 1, which is dated 2099-01-01.*maxTimestampAhead/,
  )
  assert.match(warnings[1]!, /as late, such as words-0 offset 62.* a longer grace/)
  await instance.stop()
  await run(first)
  await send(late)
  await world.pass(6_000)
  assert.deepEqual(await dropped(), { late: 2, future: 0, 'no-key': 0, 'no-value': 0 })
})

test('maxTimestampAhead drops the record from the future, and all others count', async () => {
  const { run, world, warnings, results, dropped } = await clicks()
  await run(first, { maxTimestampAhead: '1h' })
  await world.pass(6_000)
  assert.equal(results.at(-1), '61')
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /later than maxTimestampAhead allows, such as words-0 offset 1, dated 2099/)
  assert.deepEqual(await dropped(), { late: 0, future: 1, 'no-key': 0, 'no-value': 0 })
})
