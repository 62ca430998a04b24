// If the changelog of a window has a finite retention, brokers delete its records by their timestamps, which are old
// on a backlog.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, session, sliding, tumbling, within } from '../../src/index.ts'
import { Queries } from '../../src/queries/remote.ts'
import { changelog, first, others, second, setUp, words } from './stage.ts'

const hourMs = 3_600_000
const windows = {
  tumbling: tumbling('1h', { grace: 0 }),
  sliding: sliding('1h', { grace: 0 }),
  session: session('1h', { grace: 0 }),
}

async function counting(window: (typeof windows)[keyof typeof windows], ageMs: number) {
  const stage = await setUp((application, report) => {
    const grouped = application.stream(words).groupByKey()
    // Sessions have an overload of their own.
    const windowed = window.type === 'session' ? grouped.window(window) : grouped.window(window)
    windowed
      .count('counts')
      .toStream()
      .peek(count => report(`${count}`))
  })
  await stage.limitRetention(changelog)
  const timestampMs = stage.admin.clock.wallMs() - ageMs
  async function count(): Promise<void> {
    await stage.send({ topic: words.name, key: 'jam', value: '', timestampMs })
    await stage.world.pass(5_000)
  }
  return { ...stage, count }
}

for (const guarantee of ['at-least-once', 'exactly-once'] as const) {
  for (const [kind, window] of Object.entries(windows))
    test(`with ${guarantee}, ${kind} windows of an old backlog move to another machine with their state`, async () => {
      const { world, run, count, results, warnings } = await counting(window, 72 * hourMs)
      const instance = await run(first, { guarantee })
      await count()
      await count()
      await instance.stop()
      // Meanwhile the brokers delete expired segments.
      await world.pass(40_000)
      await run(second, { guarantee })
      await count()
      assert.deepEqual(results, ['1', '2', '3'])
      assert.equal(warnings.length, 2, 'each start warns of the retention, and of nothing else')
    })

  test(`with ${guarantee}, each commit of an old backlog begins with a recent record that compaction keeps`, async () => {
    const { run, count, recordsOf, admin } = await counting(windows.tumbling, 72 * hourMs)
    await run(first, { guarantee })
    await count()
    await count()
    const records = await recordsOf(changelog)
    const isRecent = records.map(({ timestampMs }) => admin.clock.wallMs() - timestampMs < 13 * hourMs)
    assert.deepEqual(isRecent, [true, false, true, false])
    assert.notDeepEqual(records[0]!.key, records[2]!.key)
  })

  test(`with ${guarantee}, the changelog of a backlog of a few hours has nothing but the windows`, async () => {
    const { run, count, recordsOf } = await counting(windows.tumbling, 6 * hourMs)
    await run(first, { guarantee })
    await count()
    assert.equal((await recordsOf(changelog)).length, 1)
  })
}

test('a join of an old backlog finds the records that another machine has stored', async () => {
  const { world, run, send, results, admin, limitRetention } = await setUp((application, report) =>
    application
      .stream(words)
      .join('pairs', application.stream(others), within('1h', { grace: 0 }), (left, right) => left + right)
      .peek(report),
  )
  await limitRetention('app-pairs-this-join-changelog', 'app-pairs-other-join-changelog')
  const record = { key: 'jam', timestampMs: admin.clock.wallMs() - 72 * hourMs }
  const instance = await run(first)
  await send({ ...record, topic: words.name, value: 'left' })
  await world.pass(5_000)
  await instance.stop()
  await world.pass(40_000)
  await run(second)
  await send({ ...record, topic: others.name, value: 'right' })
  await world.pass(5_000)
  assert.deepEqual(results, ['leftright'])
})

test('the changes of a table on an old backlog are those of its windows, and no others', async () => {
  let follow = async () => {}
  const keys: unknown[] = []
  const { world, run, send, admin, limitRetention } = await setUp(application => {
    const table = application
      .stream(words)
      .groupBy((_, word) => ({ word }), json<{ word: string }>())
      .window(windows.tumbling)
      .count('counts')
    follow = async () => {
      const queries = new Queries(admin, application.topology, () => assert.fail('no instance is asked'))
      for await (const { key } of queries.table(table).changes()) keys.push(key.key)
    }
  })
  await limitRetention(changelog)
  await run(first)
  follow().catch((error: Error) => keys.push(error))
  await world.pass(3_000)
  await send({ topic: words.name, key: 'jam', value: '', timestampMs: admin.clock.wallMs() - 72 * hourMs })
  await world.pass(5_000)
  assert.deepEqual(keys, [{ word: 'jam' }])
})
