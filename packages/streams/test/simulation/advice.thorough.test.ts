// The advice of each refusal leads to right results. `default-options`, `deployments` and `long-stops` have more cases.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type App, mean, type Stream, sum, type Table, text, topic } from '../../src/index.ts'
import { Disk } from './disk.ts'
import { shopStage } from './shop-stage.ts'
import { first, others, second, words } from './stage.ts'

/** Returns the results of a version of the application. */
type Version = (application: App) => Stream<string, unknown>

const keys = Array.from({ length: 30 }, (_, i) => `customer-${i}`)
const recordsFor = (name: string, value = 'order') => keys.map(key => ({ topic: name, key, value }))
const each = (result: unknown) => Object.fromEntries(keys.map(key => [key, result]))

/** All deployments use the same state folder, so that stale state would show. */
async function deployments() {
  let version: Version
  let latest: Record<string, unknown> = {}
  const stage = await shopStage(application => {
    version(application).peek((result, key) => {
      latest[key] = result
    })
  }, 2)
  const disk = new Disk()
  const start = (next: Version, address = first) => {
    version = next
    return stage.run(address, {}, address === first ? disk : new Disk())
  }
  return {
    ...stage,
    start,
    order: () => stage.send(...recordsFor(words.name)),
    /** Runs a version until it has caught up, and returns its last result for each key. */
    async deploy(next: Version) {
      latest = {}
      const instance = await start(next)
      await stage.world.pass(8_000)
      await instance.stop()
      assert.deepEqual(stage.site.problems, [])
      return latest
    },
    async grow(name: string) {
      await stage.manage(admin => admin.createPartitions(name, 3))
      await during(stage.world, 'the metadata', stage.admin.refresh([name]))
    },
  }
}

const counted = (stream: Stream<string, string>) => stream.groupByKey().count('counts').toStream()
const joined = (stream: Stream<string, string>, table: Table<string, string>) =>
  stream.leftJoin('named', table, (_, row) => row)
const joining: Version = application => joined(application.stream(words), application.table(others))
const movedTable = (application: App) => application.stream(others).repartition('rows').toTable('rows-table')

const absent = topic('absent', { value: text })
const missing: Record<string, Version> = {
  'an input topic': application => counted(application.stream(words, absent)),
  'an output topic': application => {
    application.stream(others).to(absent)
    return counted(application.stream(words))
  },
}
for (const [what, version] of Object.entries(missing))
  test(`${what} that is missing can be created`, async () => {
    const { deploy, order, manage } = await deployments()
    await order()
    await assert.rejects(deploy(version), /topic 'absent' does not exist; create it/)
    await manage(admin => admin.createTopics([{ name: absent.name, partitions: 2 }]))
    assert.deepEqual(await deploy(version), each(1))
  })

test('a topic can be created for a pattern that matches none', async () => {
  const { deploy, send, manage } = await deployments()
  const version: Version = application =>
    counted(application.streamMatching(/^absent$/, { key: text, value: text }))
  await assert.rejects(deploy(version), /no topic matches .*; create one/)
  await manage(admin => admin.createTopics([{ name: absent.name, partitions: 2 }]))
  await send(...recordsFor(absent.name))
  assert.deepEqual(await deploy(version), each(1))
})

const repartitioned: Record<string, Version> = {
  stream: application => joined(application.stream(words).repartition('orders'), application.table(others)),
  table: application => joined(application.stream(words), movedTable(application)),
}
for (const [side, version] of Object.entries(repartitioned)) {
  test(`joined topics of different sizes work with a repartition of the ${side}`, async () => {
    const { deploy, send, order, grow } = await deployments()
    await grow(words.name)
    await send(...recordsFor(others.name, 'row'))
    await order()
    await assert.rejects(
      deploy(joining),
      /must be co-partitioned .* add \.repartition\('name'\) to one of them/,
    )
    assert.deepEqual(await deploy(version), each('row'))
  })

  test(`after the topic of a join's ${side} has gained partitions, a repartition of it gives all rows`, async () => {
    const { deploy, send, order, grow, reset } = await deployments()
    await send(...recordsFor(others.name, 'row'))
    await order()
    await deploy(joining)
    await grow(side === 'stream' ? words.name : others.name)
    await order()
    await assert.rejects(
      deploy(joining),
      /must be co-partitioned.* has already read that table, also reset it/,
    )
    if (side === 'table') await reset()
    assert.deepEqual(await deploy(version), each('row'))
  })
}

test('after both joined topics have gained partitions, repartitions and a reset give all rows', async () => {
  const { deploy, send, order, grow, reset } = await deployments()
  await send(...recordsFor(others.name, 'row'))
  await deploy(joining)
  for (const { name } of [words, others]) await grow(name)
  await order()
  await assert.rejects(
    deploy(joining),
    /read a table with stream\(topic\)\.repartition.* reset the application/,
  )
  await reset()
  assert.deepEqual(await deploy(repartitioned.table!), each('row'))
})

test('after the partner of a repartition has gained partitions, a repartition of it and a reset give all rows', async () => {
  const { deploy, send, order, grow, reset } = await deployments()
  await send(...recordsFor(others.name, 'row'))
  await deploy(repartitioned.stream!)
  await grow(others.name)
  await order()
  await assert.rejects(
    deploy(repartitioned.stream!),
    /reset the application.* add \.repartition\('name'\) to that topic too/,
  )
  await reset()
  const both: Version = application =>
    joined(application.stream(words).repartition('orders'), movedTable(application))
  assert.deepEqual(await deploy(both), each('row'))
})

test('an application that has counted split keys counts exactly after a repartition and a reset', async () => {
  const { run, deploy, send, order, grow, reset, world } = await deployments()
  const merged: Version = application => counted(application.stream(words, others))
  await grow(others.name)
  await order()
  await send(...recordsFor(others.name))
  await assert.rejects(deploy(merged), /Add \.repartition\('name'\).* has already run, also reset it/)
  const tolerant = await run(first, { tolerate: ['split-keys'] })
  await world.pass(5_000)
  await tolerant.stop()
  await reset()
  assert.deepEqual(
    await deploy(application => counted(application.stream(words, others).repartition('all'))),
    each(2),
  )
})

const aggregating =
  (name: string, statistic: typeof sum): Version =>
  application =>
    application
      .stream(words)
      .groupByKey()
      .aggregate(
        name,
        statistic(() => 2),
      )
      .toStream()

test('a step whose state no longer fits can be undone, renamed or reset', async () => {
  const { deploy, order, reset } = await deployments()
  await order()
  await deploy(aggregating('totals', sum))
  await order()
  await assert.rejects(
    deploy(aggregating('totals', mean)),
    /Undo the change, rename the step .* reset the application/,
  )
  assert.deepEqual(await deploy(aggregating('totals', sum)), each(4))
  await order()
  assert.deepEqual(await deploy(aggregating('means', mean)), each(2))
  await reset()
  assert.deepEqual(await deploy(aggregating('means', sum)), each(6))
})

for (const options of [{ expireAfter: '1d' }, { history: '1d' }] as const)
  test(`a table gets ${Object.keys(options)} once its offsets are reset, and counts no row twice`, async () => {
    const { deploy, send, order, manage } = await deployments()
    let rows = 0
    const version =
      (own = {}): Version =>
      application => {
        const table = application.table(others, own)
        table
          .groupBy(row => [row, row])
          .count('rows')
          .toStream()
          .peek(count => {
            rows = count ?? 0
          })
        return joined(application.stream(words), table)
      }
    await send(...recordsFor(others.name, 'row'))
    await deploy(version())
    await assert.rejects(deploy(version(options)), /table 'others' .* reset the offsets of topic 'others'/)
    const starts = [0, 1].map(partition => ({ topic: others.name, partition, offset: 0 }))
    await manage(admin => admin.alterConsumerGroupOffsets('app', starts))
    await order()
    assert.deepEqual([await deploy(version(options)), rows], [each('row'), keys.length])
    await order()
    assert.deepEqual(await deploy(version(options)), each('row'))
  })

test('another topology starts once the instances of the previous one are stopped', async () => {
  const { start, deploy, order, world, site } = await deployments()
  const changed: Version = application => counted(application.stream(words).repartition('orders'))
  await order()
  const previous = await start(application => counted(application.stream(words)))
  await world.pass(5_000)
  const refused = await start(changed, second)
  // A problem of the site would end the test.
  site.problems.push = () => 0
  assert.match(
    await during(world, 'it refuses', refused.done.then(String, String)),
    /different topology.* Stop them first/,
  )
  Reflect.deleteProperty(site.problems, 'push')
  await refused.stop()
  await previous.stop()
  await order()
  assert.deepEqual(await deploy(changed), each(2))
})

test('a stream joins a regrouped table with latest, or an aggregate of a stream', async () => {
  const { deploy, send, order, reset } = await deployments()
  await send(...recordsFor(others.name, 'row'))
  await order()
  const regrouped =
    (latest: boolean): Version =>
    application => {
      const counts = application
        .table(others)
        .groupBy((row, key) => [key, row])
        .count('rows')
      return application.stream(words).leftJoin('named', counts, (_, count) => count, { latest })
    }
  await assert.rejects(deploy(regrouped(false)), /Pass \{ latest: true \}, aggregate a stream/)
  assert.deepEqual(await deploy(regrouped(true)), each(1))
  await reset()
  const aggregated: Version = application => {
    const counts = application
      .stream(others)
      .groupBy((_, key) => key)
      .count('rows')
    return application.stream(words).leftJoin('named', counts, (_, count) => count)
  }
  assert.deepEqual(await deploy(aggregated), each(1))
})
