// The changelogs of windows keep what their stores need, however long the application rests, and nothing else for long.
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { Admin, errorCodes, ServerError } from '@vivarium/kafka-client'
import { type App, session, sliding, text, tumbling, windowStore } from '../../src/index.ts'
import { dayMs, purgingMs } from './calendar.ts'
import { Disk } from './disk.ts'
import { holidayStage } from './holidays.ts'
import { hourMs } from './shop-stage.ts'
import { changelog, first, others, second, words } from './stage.ts'

const final = { grace: 0, emit: 'close' } as const
const windows = {
  tumbling: tumbling('1h', final),
  sliding: sliding('1h', final),
  session: session('30m', final),
}
const initialRetention = `${hourMs + dayMs}`

function counting(window: (typeof windows)[keyof typeof windows] = windows.tumbling) {
  return holidayStage((application: App, report) => {
    const grouped = application.stream(words).groupByKey()
    // Sessions have an overload of their own.
    const windowed = window.type === 'session' ? grouped.window(window) : grouped.window(window)
    windowed
      .count('counts')
      .toStream()
      .peek(count => report(`${count}`))
  })
}

/** The times of one record an hour, from so many days before midnight. */
function hoursOf(fromDays: number, days: number): number[] {
  return Array.from({ length: 24 * days }, (_, hour) => hour * hourMs - fromDays * dayMs)
}

const isEntry = ({ value }: { value: unknown }) => value !== null

function entriesOn(disk: Disk): number {
  return [...disk.engineOf('0_0').range('counts', '', '\u{ffff}')].length
}

function removeIndex(disk: Disk): void {
  const engine = disk.engineOf('0_0')
  const { slots: _, ...mark } = engine.markOf(changelog)
  engine.commit({ changes: new Map(), expired: new Map(), marks: new Map([['counts', mark]]) })
}

for (const guarantee of ['at-least-once', 'exactly-once'] as const) {
  for (const [kind, window] of Object.entries(windows))
    test(`with ${guarantee}, open ${kind} windows survive a weekend and a start without the folder`, async () => {
      const { run, feed, at, skipDays, results, warnings } = await counting(window)
      const instance = await run(first, { guarantee })
      await feed(at(0), at(0))
      await instance.stop()
      await skipDays(3)
      await run(second, { guarantee })
      await feed(at(2 * dayMs))
      assert.deepEqual([results, warnings], [['2'], []])
    })

  test(`with ${guarantee}, a restore after a replay reads one day of its changelog, and warns of nothing`, async t => {
    const { run, feed, at, world, recordsOf, manage, results, warnings } = await counting()
    const onWarning = (warning: unknown) => warnings.push(JSON.stringify(warning))
    t.after(() => unsubscribe('vivarium:kafka-client:warning', onWarning))
    const instance = await run(first, { guarantee })
    for (const fromDays of [20, 10]) await feed(...hoursOf(fromDays, 10).map(ms => at(ms)))
    await world.pass(purgingMs)
    await instance.stop()
    const { length } = (await recordsOf(changelog)).filter(isEntry)
    assert.ok(length >= 24 && length <= 28, `${length} records`)
    const newest = await manage(admin =>
      admin.listOffsets([{ topic: changelog, partition: 0 }], 'maxTimestamp'),
    )
    assert.equal(newest.length, 1)
    subscribe('vivarium:kafka-client:warning', onWarning)
    await run(second, { guarantee })
    await feed(at(0))
    assert.deepEqual([results.length, new Set(results), warnings], [480, new Set('1'), []])
  })

  test(`with ${guarantee}, a standby replica drops the windows that its task has dropped`, async () => {
    const { run, feed, at, world, results } = await counting()
    const disk = new Disk()
    const active = await run(first, { guarantee, standbys: 1 })
    await world.pass(3_000)
    await run(second, { guarantee, standbys: 1 }, disk)
    await world.pass(3_000)
    await feed(...hoursOf(5, 5).map(ms => at(ms)))
    assert.ok(entriesOn(disk) <= 2, `${entriesOn(disk)} entries`)
    await active.stop()
    await feed(at(-1), at(0))
    assert.deepEqual(results.slice(118), ['1', '2'])
  })
}

for (const hasFolder of [true, false])
  test(`restarts ${hasFolder ? 'with' : 'without'} the folder do not put off the purge`, async () => {
    const { run, feed, at, world, recordsOf } = await counting()
    const disk = new Disk()
    for (let day = 6; day > 0; day--) {
      const instance = await run(first, {}, hasFolder ? disk : new Disk())
      await feed(...hoursOf(day, 1).map(ms => at(ms)))
      if (day === 1) await world.pass(purgingMs)
      await instance.stop()
    }
    const { length } = (await recordsOf(changelog)).filter(isEntry)
    assert.ok(length >= 24 && length <= 28, `${length} records`)
  })

test('a purge spares the open windows that a restore has read', async () => {
  const { run, feed, at, world, results } = await counting()
  for (const key of ['tea', 'jam']) {
    const instance = await run(first)
    await feed(at(-1, { key }))
    await world.pass(purgingMs)
    await instance.stop()
  }
  await run(second)
  await feed(at(0))
  assert.deepEqual(results, ['1', '1'])
})

test('state without an index, as earlier releases leave it, is purged once its last entry has expired', async () => {
  const { run, feed, at, world, recordsOf } = await counting()
  const disk = new Disk()
  const instance = await run(first, {}, disk)
  await feed(at(-5 * dayMs))
  await instance.stop()
  removeIndex(disk)
  await run(first, {}, disk)
  await feed(at(1 - 5 * dayMs, { key: 'jam' }))
  await world.pass(purgingMs)
  const keys = async () =>
    (await recordsOf(changelog)).filter(isEntry).map(({ key }) => `${key!.subarray(0, 3)}`)
  assert.deepEqual(await keys(), ['tea', 'jam'])
  await feed(at(0, { key: 'oil' }))
  await world.pass(purgingMs)
  assert.deepEqual(await keys(), ['oil'])
})

test('state without an index opens even if its windows are kept for a century', async () => {
  const { run, feed, at, site, results } = await counting(tumbling('1h', { ...final, keep: '36500d' }))
  const disk = new Disk()
  const instance = await run(first, {}, disk)
  await feed(at(-1))
  await instance.stop()
  removeIndex(disk)
  await run(first, {}, disk)
  await feed(at(-1), at(0))
  assert.deepEqual([results, site.problems], [['2'], []])
})

test('a purge spares a version that was written long ago, and has ended only now', async () => {
  const { run, feed, at, world, results } = await holidayStage((application, report) =>
    application
      .stream(words)
      .leftJoin('priced', application.table(others, { history: '1h' }), (_, price) => `${price}`)
      .peek(report),
  )
  const price = (ms: number, value: string) => at(ms, { topic: others.name, value })
  const instance = await run(first)
  await feed(price(-9 * dayMs, 'old'), price(-100, 'new'), at(-50))
  await world.pass(purgingMs)
  await instance.stop()
  await run(second)
  await feed(at(-200))
  assert.deepEqual(results, ['new', 'old'])
})

test('a purge spares a value that a processor has stored for a much later time', async () => {
  const { run, feed, at, world, results } = await holidayStage((application, report) =>
    application.stream(words).process('planning', {
      stores: { plans: windowStore(text, text, { keep: '1h' }) },
      process(word, key, { stores: { plans } }, { timestampMs }) {
        if (word === 'plan') plans.put(key, timestampMs + 5 * dayMs, 'planned')
        else report(`${plans.get(key, timestampMs)}`)
      },
    }),
  )
  const instance = await run(first)
  await feed(at(-5 * dayMs, { value: 'plan' }), at(-1))
  await world.pass(purgingMs)
  await instance.stop()
  await run(second)
  await feed(at(0))
  assert.deepEqual(results, ['null', 'planned'])
})

test('the retention with which an earlier release has created a changelog is lifted', async () => {
  const { run, world, manage, retentionOf, warnings } = await counting()
  const configs = { 'cleanup.policy': 'compact,delete', 'retention.ms': initialRetention }
  await manage(admin => admin.createTopics([{ name: changelog, partitions: 1, configs }]))
  await run(first)
  await world.pass(3_000)
  assert.deepEqual([await retentionOf(changelog), warnings], ['-1', []])
})

test('a changelog whose retention an operator has set keeps it, is not purged, and earns one warning', async () => {
  const { run, feed, at, world, limitRetention, retentionOf, recordsOf, warnings } = await counting()
  await limitRetention(changelog)
  await run(first)
  await feed(...hoursOf(3, 3).map(ms => at(ms)))
  await world.pass(purgingMs)
  assert.equal(await retentionOf(changelog), `${26 * hourMs}`)
  assert.equal((await recordsOf(changelog)).filter(isEntry).length, 72)
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /'app-counts-changelog' .* half a day.* retention\.ms=-1/)
})

test('a restore warns of the records that a changelog with a size limit has lost', async t => {
  const { run, feed, at, manage } = await counting()
  const lost: unknown[] = []
  const onWarning = (warning: unknown) => lost.push(warning)
  t.after(() => unsubscribe('vivarium:kafka-client:warning', onWarning))
  const instance = await run(first)
  await feed(at(0))
  await instance.stop()
  await manage(admin =>
    admin.alterConfigs({ type: 'topic', name: changelog }, { 'retention.bytes': '1000000' }),
  )
  await manage(admin => admin.deleteRecords([{ topic: changelog, partition: 0, offset: 1 }]))
  subscribe('vivarium:kafka-client:warning', onWarning)
  await run(second)
  await feed(at(1))
  assert.match(inspect(lost), /app-counts-changelog/)
})

const refuse = () => Promise.reject(new ServerError(errorCodes.TOPIC_AUTHORIZATION_FAILED, 'a request'))

for (const request of ['deleteRecords', 'alterConfigs'] as const)
  test(`if ${request} is refused, retention stays finite with one warning, and a backlog keeps its windows`, async t => {
    const { run, feed, at, world, retentionOf, results, warnings } = await counting()
    t.mock.method(Admin.prototype, request, refuse)
    const instance = await run(first)
    await feed(at(-3 * dayMs), at(-3 * dayMs))
    await world.pass(purgingMs)
    assert.equal(await retentionOf(changelog), initialRetention)
    assert.equal(warnings.length, 1)
    assert.match(warnings[0]!, /'app-counts-changelog' keep their finite retention.* Delete/)
    await instance.stop()
    await run(second)
    await feed(at(0))
    assert.deepEqual(results, ['2'])
  })

test('a start warns if a changelog without retention may no longer be purged', async t => {
  const { run, world, warnings } = await counting()
  const instance = await run(first)
  await world.pass(3_000)
  await instance.stop()
  t.mock.method(Admin.prototype, 'deleteRecords', refuse)
  await run(first)
  await world.pass(3_000)
  assert.match(warnings.join(), /^the changelogs 'app-counts-changelog' grow without limit/)
})
