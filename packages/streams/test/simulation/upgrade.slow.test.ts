// Instances of an earlier release are replaced one by one while records arrive, and one of them is rolled back.
// `PREVIOUS` names a checkout of that release, with its dependencies installed. The packages of 0.7 load only if Node has
// the flag `--conditions=source`.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { partitionOf } from '@vivarium/kafka-client/internal'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { Process } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import * as present from '../../src/index.ts'
import { Instance } from '../../src/runtime/instance.ts'
import { dayMs, purgingMs } from './calendar.ts'
import { Disk, foldersOn } from './disk.ts'
import { holidayStage } from './holidays.ts'
import { hourMs, shopStage } from './shop-stage.ts'
import { changelog, first, others, second, third, words } from './stage.ts'

type Release = typeof present & { Instance: typeof Instance }

const checkout = process.env.PREVIOUS
const partitions = 3
const products = ['tea', 'jam', 'oil', 'rye']

async function previous(): Promise<Release> {
  const load = (file: string) => import(pathToFileURL(join(checkout!, 'packages/streams/src', file)).href)
  return { ...(await load('index.ts')), ...(await load('runtime/instance.ts')) }
}

function shop({ app, session, text, topic, tumbling }: Release): present.App {
  const application = app('app')
  const results = topic('results', { value: text })
  const prices = application.table(topic(others.name, { value: text }))
  const orders = application
    .stream(topic(words.name, { value: text }))
    .keyBy(product => product)
    .join('priced', prices, (_, price) => Number(price))
    .groupByKey()
  const write = (name: string, table: present.Table<present.Windowed<string>, number>) =>
    table
      .toStream()
      .map((value, { key }) => [`${name} ${key}`, `${value}`])
      .to(results)
  write(
    'revenue',
    orders.window(tumbling('4s', { grace: 0, emit: 'close' })).reduce('revenue', (a, b) => a + b),
  )
  write('visit', orders.window(session('1500ms', { grace: 0, emit: 'close' })).count('visits'))
  orders
    .count('recent', { expireAfter: '1d' })
    .toStream()
    .map((count, key) => [`count ${key}`, `${count}`])
    .to(results)
  return application
}

/** Starts an instance, and returns a function that stops it. */
async function start(
  { site, warnings }: { site: BrokerSite; warnings: string[] },
  release: Release,
  { topology }: present.App,
  guarantee: 'at-least-once' | 'exactly-once' | undefined,
  { address, disk }: { address: string; disk: Disk },
): Promise<() => Promise<void>> {
  const process = new Process(address, address, site)
  const onEvent = (event: present.StreamsEvent) => event.type === 'warning' && warnings.push(event.message)
  const options = {
    ...process.clusterOptions,
    ...(guarantee && { guarantee }),
    sessionTimeout: 2_000,
    onEvent,
  }
  const instance = new release.Instance(topology, options, foldersOn(disk, 0, process))
  instance.done.catch((error: Error) => site.problems.push(error.message))
  await during(site.world, 'the start', instance.start())
  return () => during(site.world, 'the stop', instance.close())
}

for (const guarantee of [undefined, 'at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee ?? 'the default guarantee of each release'}, a rolling upgrade gives every result once`, {
    skip: checkout === undefined && 'PREVIOUS names no checkout',
  }, async () => {
    const { world, site, send, at, manage, recordsOf, warnings } = await shopStage(() => {}, partitions)
    await manage(admin => admin.createTopics([{ name: 'results', partitions: 1 }]))
    const [older, newer] = [await previous(), { ...present, Instance }]
    const machines = [first, second, third].map(address => ({
      address,
      disk: new Disk(),
      stop: async () => {},
    }))
    async function replace(machine: (typeof machines)[number], release: Release) {
      await machine.stop()
      machine.stop = await start({ site, warnings }, release, shop(release), guarantee, machine)
    }
    const price = (key: string) => ({
      topic: others.name,
      key,
      value: '5',
      partition: partitionOf(Buffer.from(key), partitions),
    })
    await send(...products.map(key => at(-2 * hourMs, price(key))))
    for (const machine of machines) await replace(machine, older)
    await world.pass(5_000)

    // Each round has three seconds of orders and a pause, so it fills one window and one session.
    const steps = [null, [0, newer], [1, newer], [0, older], [0, newer], [2, newer], null] as const
    for (const [round, step] of steps.entries())
      for (const second of [0, 1, 2]) {
        const ms = 4_000 * round + 1_000 * second - hourMs
        await send(...products.map((value, i) => at(ms, { value, partition: (i + second) % partitions })))
        if (second === 1 && step !== null) await replace(machines[step[0]]!, step[1])
        await world.pass(1_000)
      }
    await send(at(0, { value: 'unknown' }))
    await world.pass(10_000)

    const written = Map.groupBy(await recordsOf('results'), ({ key }) => `${key}`)
    for (const product of products) {
      const valuesOf = (name: string) =>
        written.get(`${name} ${product}`)?.map(({ value }) => Number(`${value}`))
      assert.deepEqual(
        valuesOf('revenue'),
        steps.map(() => 15),
      )
      assert.deepEqual(
        valuesOf('visit'),
        steps.map(() => 3),
      )
      assert.deepEqual(
        valuesOf('count'),
        Array.from({ length: 3 * steps.length }, (_, i) => i + 1),
      )
    }
    assert.deepEqual([site.problems, warnings], [[], []])
  })

for (const guarantee of ['at-least-once', 'exactly-once'] as const)
  test(`with ${guarantee}, windows and versions survive an upgrade, a purge, a weekend and a rollback`, {
    skip: checkout === undefined && 'PREVIOUS names no checkout',
  }, async () => {
    const stage = await holidayStage(() => {})
    const { world, site, feed, at, skipDays, recordsOf, results, warnings } = stage
    const [older, newer] = [await previous(), { ...present, Instance }]
    function run(release: Release, disk: Disk) {
      const { app, text, topic, tumbling } = release
      const application = app('app')
      application
        .stream(topic(words.name, { value: text }))
        .leftJoin(
          'priced',
          application.table(topic(others.name, { value: text }), { history: '2h' }),
          (_, price) => `${price}`,
        )
        .peek(price => results.push(price))
        .groupByKey()
        .window(tumbling('1d', { grace: 0 }))
        .count('counts')
        .toStream()
        .peek(count => results.push(`${count}`))
      return start(stage, release, application, guarantee, { address: first, disk })
    }
    const price = (ms: number, value: string) => at(ms, { topic: others.name, value })
    const disk = new Disk()
    let stop = await run(older, disk)
    for (const record of [price(-9 * dayMs, 'a'), at(-9 * dayMs), price(1_000, 'b'), at(2_000)])
      await feed(record)
    await stop()

    stop = await run(newer, disk)
    await feed(price(3_000, 'c'))
    await world.pass(purgingMs)
    await stop()
    await skipDays(3)
    stop = await run(newer, new Disk())
    await feed(at(500))
    await world.pass(purgingMs)
    await stop()
    const windows = (await recordsOf(changelog)).filter(({ value }) => value !== null)
    assert.equal(windows.length, 2, 'the old window is purged')

    await run(older, new Disk())
    await feed(at(500), at(2_500))
    assert.deepEqual(results, ['a', '1', 'b', '1', 'a', '2', 'a', '3', 'b', '4'])
    assert.deepEqual([site.problems, warnings], [[], []])
  })

/** Each step runs a release on one of several folders. Retention empties the table's topic after the steps that say so. */
const histories: Record<string, readonly (readonly ['older' | 'newer', folder: string, expires?: true])[]> = {
  'in place': [
    ['older', 'a', true],
    ['newer', 'a', true],
    ['newer', 'b'],
  ],
  'without its folder': [
    ['older', 'a'],
    ['newer', 'b', true],
    ['newer', 'c'],
  ],
  'and a rollback in place': [
    ['newer', 'a', true],
    ['older', 'a', true],
    ['newer', 'a', true],
    ['newer', 'b'],
  ],
  'and a rollback elsewhere': [
    ['newer', 'a', true],
    ['older', 'b'],
    ['newer', 'b', true],
    ['newer', 'c'],
  ],
  'and a rollback without any folder': [
    ['newer', 'a', true],
    ['older', 'b'],
    ['newer', 'c', true],
    ['newer', 'd'],
  ],
  'elsewhere, before the old folder returns': [
    ['older', 'a', true],
    ['newer', 'b'],
    ['newer', 'a', true],
    ['newer', 'c'],
  ],
}

for (const [name, steps] of Object.entries(histories))
  for (const guarantee of [undefined, 'at-least-once'] as const)
    test(`a table keeps its rows through an upgrade ${name}, with ${guarantee ?? 'default options'}`, {
      skip: checkout === undefined && 'PREVIOUS names no checkout',
    }, async () => {
      const stage = await shopStage(() => {})
      const { world, site, send, expire, results } = stage
      const releases = { older: await previous(), newer: { ...present, Instance } }
      const disks = new Map(steps.map(([, folder]) => [folder, new Disk()]))
      const expected = new Map<string, string | null>()
      const write = (key: string, value: string | null) => {
        expected.set(key, value)
        return send({ topic: others.name, key, value })
      }
      for (const [i, [version, folder, expires]] of steps.entries()) {
        const { app, text, topic } = releases[version]
        const application = app('app')
        application
          .stream(topic(words.name, { value: text }))
          .leftJoin(
            'rows',
            application.table(topic(others.name, { value: text })),
            (_, row, key) => `${key} ${row}`,
          )
          .peek(result => results.push(result))
        const machine = { address: first, disk: disks.get(folder)! }
        const stop = await start(stage, releases[version], application, guarantee, machine)
        // Each step adds two rows, changes one, and deletes one of the step before.
        for (const key of [`kept-${i}`, `deleted-${i}`, 'changed']) await write(key, `${i}`)
        await write(`deleted-${i - 1}`, null)
        if (i === steps.length - 1)
          await send(...expected.keys().map(key => ({ topic: words.name, key, value: '' })))
        await world.pass(10_000)
        await stop()
        if (expires) await expire(others.name)
      }
      assert.deepEqual(
        results,
        Array.from(expected, ([key, value]) => `${key} ${value}`),
      )
      assert.deepEqual(site.problems, [])
    })

test('a window that the earlier release has dropped never starts again, in an upgrade or after a rollback', {
  skip: checkout === undefined && 'PREVIOUS names no checkout',
}, async () => {
  const { world, site, send, at, warnings } = await shopStage(() => {})
  const [older, newer] = [await previous(), { ...present, Instance }]
  const disk = new Disk()
  /** Runs a release on records of these hours, and returns the counts that it emits. */
  async function counts(release: Release, ...hours: number[]): Promise<number[]> {
    const emitted: number[] = []
    const application = release.app('app')
    application
      .stream(release.topic(words.name, { value: release.text }))
      .groupByKey()
      .window(release.tumbling('1h'))
      .count('counts')
      .toStream()
      .peek(count => void emitted.push(count))
    const stop = await start({ site, warnings }, release, application, undefined, { address: first, disk })
    await send(...hours.map(hour => at((hour - 100) * hourMs)))
    await world.pass(5_000)
    await stop()
    return emitted
  }
  assert.deepEqual(await counts(older, 0, 10), [1, 1])
  assert.deepEqual(await counts(newer, 0, 10, 20, 10), [2, 1, 3])
  assert.deepEqual(await counts(older, 10, 30), [1])
  assert.deepEqual(await counts(newer, 10, 20, 30), [2])
  assert.deepEqual(site.problems, [])
})
