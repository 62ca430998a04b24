// Committed changes wait in memory before they are written to the local state.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tumbling } from '../../src/index.ts'
import { maxWriteDelayMs } from '../../src/state/write-buffer.ts'
import { Disk } from './disk.ts'
import { changelog, first, setUp, words } from './stage.ts'

const endings = [
  { ending: 'a crash before the write', waitMs: 2_000, isKilled: true, records: 1 },
  { ending: 'a crash after the write', waitMs: maxWriteDelayMs + 2_000, isKilled: true, records: 0 },
  { ending: 'a graceful shutdown', waitMs: 2_000, isKilled: false, records: 0 },
]

for (const { ending, waitMs, isKilled, records } of endings)
  test(`after ${ending}, a task restores ${records === 0 ? 'nothing' : 'the changes that waited'}`, async () => {
    const { world, run, resultOf } = await setUp((application, report) =>
      application
        .stream(words)
        .groupByKey()
        .count('counts')
        .toStream()
        .peek(count => report(`${count}`)),
    )
    const disk = new Disk()
    const guarantee = 'exactly-once'
    const instance = await run(first, { guarantee }, disk)
    await resultOf('jam')
    await world.pass(2_000)
    await resultOf('tea')
    await world.pass(waitMs)
    if (isKilled) world.machine(first).kill()
    else await instance.stop()
    const restored: number[] = []
    await run(
      first,
      { guarantee, onEvent: event => event.type === 'restored' && restored.push(event.records) },
      disk,
    )
    assert.equal(await resultOf('tea'), '2')
    assert.deepEqual(restored, [records])
  })

test('an aggregate of a table stays right after a crash, although its topic has lost a replaced row', async () => {
  const { world, run, send, results, expire } = await setUp((application, report) =>
    application
      .table(words)
      .groupBy((place, word) => [place, word])
      .count('counts')
      .toStream()
      .peek((count, place) => report(`${place}: ${count}`)),
  )
  const moveTo = async (place: string) => {
    results.length = 0
    await send({ topic: words.name, key: 'jam', value: place })
    await world.pass(5_000)
    return results.toSorted()
  }
  const disk = new Disk()
  await run(first, { guarantee: 'exactly-once' }, disk)
  await moveTo('shop')
  await moveTo('van')
  world.machine(first).kill()
  // Compaction does the same to the row, once the next move is written.
  await expire(words.name)
  await run(first, { guarantee: 'exactly-once' }, disk)
  assert.deepEqual(await moveTo('home'), ['home: 1', 'van: 0'])
})

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, windows of an old backlog survive a crash and the retention of their changelog`, async () => {
    const { world, run, send, results, admin, limitRetention } = await setUp((application, report) =>
      application
        .stream(words)
        .groupByKey()
        .window(tumbling('1h', { grace: 0 }))
        .count('counts')
        .toStream()
        .peek(count => report(`${count}`)),
    )
    await limitRetention(changelog)
    const timestampMs = admin.clock.wallMs() - 3 * 86_400_000
    const count = async () => {
      await send({ topic: words.name, key: 'jam', value: '', timestampMs })
      await world.pass(5_000)
    }
    const disk = new Disk()
    await run(first, { guarantee }, disk)
    await count()
    await count()
    world.machine(first).kill()
    // Meanwhile the brokers delete expired segments.
    await world.pass(40_000)
    await run(first, { guarantee }, disk)
    await count()
    assert.deepEqual(results, ['1', '2', '3'])
  })

const downtimes = [
  { records: 'live records', ageMs: 0, downtime: 'days', guarantee: 'exactly-once' },
  { records: 'a backlog', ageMs: 6 * 3_600_000, downtime: 'twenty hours', guarantee: 'at-least-once' },
] as const

for (const { records, ageMs, downtime, guarantee } of downtimes)
  test(`the open windows of ${records} survive a crash that is followed by ${downtime} of downtime`, async () => {
    const { world, run, send, results, admin, expire, limitRetention } = await setUp((application, report) =>
      application
        .stream(words)
        .groupByKey()
        .window(tumbling('1h', { grace: 0 }))
        .count('counts')
        .toStream()
        .peek(count => report(`${count}`)),
    )
    await limitRetention(changelog)
    const record = { topic: words.name, key: 'jam', value: '', timestampMs: admin.clock.wallMs() - ageMs }
    const disk = new Disk()
    await run(first, { guarantee }, disk)
    for (const _ of [1, 2]) {
      await send(record)
      await world.pass(2_000)
    }
    world.machine(first).kill()
    // Retention does the same to the changelog of a window during a long downtime.
    await expire(changelog)
    await run(first, { guarantee }, disk)
    await send(record)
    await world.pass(5_000)
    assert.deepEqual(results, ['1', '2', '3'])
  })
