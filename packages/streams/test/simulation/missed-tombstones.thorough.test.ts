import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import type { TableOptions } from '../../src/index.ts'
import { dayMs } from './calendar.ts'
import { Disk } from './disk.ts'
import { expireTombstones, promptCleaning, promptlyCompacted } from './old-data.ts'
import { first, others, setUp, words } from './stage.ts'

const keys = ['a', 'b', 'c', 'd']
const rows = (value: string | null, some = keys) => some.map(key => ({ topic: others.name, key, value }))

/** An application has read four customers. */
async function withCustomers(policy = 'compact', options: TableOptions = {}) {
  const counts = new Map<string, number>()
  const stage = await setUp(
    (application, report) => {
      const customers = application.table(others, options)
      application
        .stream(words)
        .join('known', customers, (_, __, key) => key)
        .peek(report)
      const towns = customers.groupBy(town => [town, town]).count('per-town')
      towns.toStream().peek((count, town) => void counts.set(town, count))
    },
    1,
    promptCleaning,
  )
  const { world, admin, send, run, results, site } = stage
  const manage = <T>(act: (admin: Admin) => Promise<T>) => during(world, 'the change', act(new Admin(admin)))
  const configs = { ...promptlyCompacted, 'cleanup.policy': policy }
  await manage(admin => admin.alterConfigs({ type: 'topic', name: others.name }, configs))
  const disk = new Disk()
  const instance = await run(first, {}, disk)
  await send(...rows('Oslo'))
  await world.pass(3_000)
  return {
    ...stage,
    manage,
    counts,
    instance,
    disk,
    async deleteUnseen(): Promise<void> {
      await send(...rows(null, ['a', 'b']))
      await expireTombstones(site, () => send(...rows('Rome', ['z'])))
      assert.ok((await stage.recordsOf(others.name)).every(({ value }) => value !== null))
    },
    async joined(): Promise<string[]> {
      results.length = 0
      await send(...keys.map(key => ({ topic: words.name, key, value: '' })))
      await world.pass(5_000)
      return results
    },
    async recreate(): Promise<void> {
      await manage(admin => admin.deleteTopics([others.name]))
      await world.pass(3_000)
      await manage(admin => admin.createTopics([{ name: others.name, partitions: 1, configs }]))
      await send(...rows('Oslo', ['a']))
    },
  }
}

for (const options of [{}, { history: '1h' }, { expireAfter: '300d' }] as const)
  for (const keepsFolder of [true, false])
    test(`a table with ${JSON.stringify(options)} deletes the rows whose tombstones have expired during a stop, ${keepsFolder ? 'with' : 'without'} its folder`, async () => {
      const { instance, deleteUnseen, run, disk, joined, counts, warnings } = await withCustomers(
        'compact',
        options,
      )
      await instance.stop()
      await deleteUnseen()
      await run(first, {}, keepsFolder ? disk : new Disk())
      assert.deepEqual(await joined(), ['c', 'd'])
      assert.deepEqual([Object.fromEntries(counts), warnings], [{ Oslo: 2, Rome: 1 }, []])
    })

test('a table deletes the rows whose tombstones have expired while its instance was cut off', async () => {
  const { world, site, deleteUnseen, joined } = await withCustomers()
  world.partition(
    [first],
    site.cluster.brokers.map(({ host }) => host),
    false,
  )
  await deleteUnseen()
  site.heal()
  await world.pass(20_000)
  assert.deepEqual(await joined(), ['c', 'd'])
})

test('if retention may have removed rows too, the table keeps all, and warns once', async () => {
  const { instance, deleteUnseen, run, joined, warnings } = await withCustomers('compact,delete')
  await instance.stop()
  await deleteUnseen()
  for (const _ of [1, 2]) {
    const next = await run(first)
    assert.deepEqual(await joined(), keys)
    await next.stop()
  }
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /table 'others' may keep deleted rows.* cleanup.policy=compact,delete/)
})

test('a long stop causes no warning if no record was removed meanwhile', async () => {
  const { instance, world, send, run, joined, warnings } = await withCustomers('compact,delete')
  await instance.stop()
  await send(...rows(null, ['a']))
  world.skipCalendar(3 * dayMs)
  await run(first)
  assert.deepEqual([await joined(), warnings], [['b', 'c', 'd'], []])
})

test('a recreated topic is refused, and rows that are kept on purpose outlast a later comparison', async () => {
  const { instance, recreate, run, joined, deleteUnseen, warnings } = await withCustomers()
  await instance.stop()
  await recreate()
  await assert.rejects(
    run(first),
    /'others' was deleted and created again.*application-reset.*'recreated-tables'/,
  )
  const tolerant = await run(first, { tolerate: ['recreated-tables'] })
  assert.deepEqual(await joined(), keys)
  await tolerant.stop()
  await deleteUnseen()
  await run(first)
  assert.deepEqual(await joined(), keys)
  assert.match(warnings.at(-1)!, /keeps the rows of an earlier topic/)
})

test('after a reset, the table of a recreated topic has only the new rows', async () => {
  const { instance, recreate, run, disk, joined, manage, admin, world } = await withCustomers()
  await instance.stop()
  await recreate()
  const all = await during(world, 'the topics', admin.topics(null))
  await manage(admin =>
    admin.deleteTopics(all.map(({ name }) => name).filter(name => name.startsWith('app-'))),
  )
  await world.pass(3_000)
  await run(first, {}, disk)
  assert.deepEqual(await joined(), ['a'])
})

test('an instance stops if the topic of its table is recreated while it runs', async () => {
  const { recreate, world, site } = await withCustomers()
  await recreate()
  await world.until('the instance stops', 30_000, () => site.problems.length > 0)
  assert.match(site.problems.join(), /'others' was deleted and created again/)
})
