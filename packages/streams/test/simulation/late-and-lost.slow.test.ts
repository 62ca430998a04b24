// State stays correct when its changelog writes arrive late, arrive without their results, or are no longer
// in their topic.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type App, text, topic, tumbling, within } from '../../src/index.ts'
import { Disk } from './disk.ts'
import { changelog, first, others, second, setUp, third, words } from './stage.ts'

/** Transactions would fence the late writes, and commit state and results together. */
const atLeastOnce = { guarantee: 'at-least-once' } as const

function counting(application: App, report: (result: string) => void): void {
  application
    .stream(words)
    .groupByKey()
    .count('counts')
    .toStream()
    .peek((count, word) => report(`${word} ${count}`))
}

/**
 * The first instance is cut off while it writes the count 2 of tea. The second has counted up to 4 when that
 * write arrives.
 */
async function lateWrite() {
  const scene = await setUp(counting)
  const { world, site, run, resultOf } = scene
  const late = await run(first, atLeastOnce)
  assert.equal(await resultOf('tea'), 'tea 1')
  await world.pass(2_000)
  assert.equal(await resultOf('tea'), 'tea 2')
  await world.pass(5)
  const brokers = site.cluster.brokers.map(({ host }) => host)
  world.partition([first], brokers, false)
  const successor = await run(second, atLeastOnce)
  await world.until('it has the task', 30_000, () => successor.tasks.running.size > 0)
  await world.pass(500)
  assert.equal(await resultOf('tea'), 'tea 3')
  assert.equal(await resultOf('tea'), 'tea 4')
  await world.pass(1_500)
  const arrive = async () => {
    late.isPaused = true
    site.heal()
    await world.pass(2_000)
    await late.stop()
    assert.deepEqual(await scene.compacted(), { tea: 2 })
  }
  return { ...scene, successor, arrive }
}

test('restoring skips a late changelog write from a previous owner, and corrects the changelog', async () => {
  const { world, successor, arrive, run, resultOf, compacted } = await lateWrite()
  await arrive()
  await successor.stop()
  await run(third, atLeastOnce)
  assert.equal(await resultOf('jam'), 'jam 1')
  await world.pass(2_000)
  assert.deepEqual(await compacted(), { tea: 4, jam: 1 })
  assert.equal(await resultOf('tea'), 'tea 5')
})

test('the new owner corrects a previous owner’s late write with its next write, before compaction can keep the stale value', async () => {
  const { world, arrive, resultOf, compacted } = await lateWrite()
  await arrive()
  assert.equal(await resultOf('jam'), 'jam 1')
  await world.pass(3_000)
  assert.deepEqual(await compacted(), { tea: 4, jam: 1 })
})

test('a standby skips a previous owner’s late write, and corrects it when it takes over after a restart', async () => {
  const { world, successor, arrive, run, resultOf, compacted } = await lateWrite()
  await successor.stop()
  const options = { ...atLeastOnce, standbys: 1 }
  const owner = await run(second, options)
  await world.until('it has the task', 30_000, () => owner.tasks.running.size > 0)
  const disk = new Disk()
  const standby = await run(third, options, disk)
  await world.until('it has a copy', 30_000, () => standby.tasks.ready.length > 0)
  await arrive()
  await standby.stop()
  await owner.stop()
  await run(third, options, disk)
  assert.equal(await resultOf('jam'), 'jam 1')
  await world.pass(2_000)
  assert.deepEqual(await compacted(), { tea: 4, jam: 1 })
})

test('a task starts although all records of its changelog have expired', async () => {
  const { world, run, resultOf, expire } = await setUp((application, report) =>
    application
      .stream(words)
      .groupByKey()
      .window(tumbling('1s', { grace: 0 }))
      .count('counts')
      .toStream()
      .peek((count, { key }) => report(`${key} ${count}`)),
  )
  const former = await run(first)
  await resultOf('tea')
  await former.stop()
  await world.pass(2_000)
  await expire(changelog)
  await run(second)
  assert.equal(await resultOf('tea'), 'tea 1')
})

test('a task does not wait for records of one input that expired before it read them', async () => {
  const { run, send, resultOf, expire } = await setUp((application, report) =>
    application
      .stream(words)
      .peek((_, word) => report(word))
      .join('pairs', application.stream(others), within('1s', { grace: 0 }), () => ''),
  )
  const former = await run(first)
  await resultOf('tea')
  await former.stop()
  await send({ topic: others.name, key: 'tea', value: '' })
  await expire(others.name)
  await run(second)
  assert.equal(await resultOf('jam'), 'jam')
})

test('a suppressed result is still written after a crash in which its state was saved but the result was lost', async () => {
  const out = topic('out', { value: text })
  const { world, site, admin, run, send, recordsOf } = await setUp(application =>
    application.table(words).suppress('calm', '1s').toStream().to(out),
  )
  const keeper = site.cluster.brokers[0]!
  const unmatched = { name: out.name, partitions: 1, replicas: [[keeper.id]] }
  await during(world, 'the topic is there', new Admin(admin).createTopics([unmatched]))
  await run(first, atLeastOnce)
  await send({ topic: words.name, key: 'tea', value: 'green', timestampMs: 1_000 })
  await world.pass(3_000)
  await during(world, 'the broker stops', keeper.shutDown())
  await world.pass(5_000)
  await send({ topic: words.name, key: 'jam', value: 'red', timestampMs: 3_000 })
  await world.pass(5_000)
  world.machine(first).kill()
  await site.recover()
  await run(second, atLeastOnce)
  await world.pass(10_000)
  assert.deepEqual(
    (await recordsOf(out.name)).map(({ key, value }) => `${key} ${value}`),
    ['tea green'],
  )
})

test('local state is discarded if it has missed changes for longer than compaction keeps tombstones', async () => {
  const { run, send, resultOf, expire, world, admin } = await setUp((application, report) =>
    application
      .stream(words)
      .leftJoin('colours', application.table(others), (_, colour) => `${colour}`)
      .peek(report),
  )
  const disk = new Disk()
  const resultWith = async (address: string, on: Disk) => {
    const instance = await run(address, {}, on)
    const result = await resultOf('tea')
    await instance.stop()
    return result
  }
  const age = (days: number) => {
    const engine = disk.engines.get('0_0')!
    const mark = engine.markOf('app-others-changelog')
    const marks = new Map([['', { ...mark, atMs: mark.atMs - days * 86_400_000 }]])
    engine.commit({ changes: new Map(), expired: new Map(), marks })
  }
  await send({ topic: others.name, key: 'tea', value: 'green' })
  await world.pass(10)
  assert.equal(await resultWith(first, disk), 'green')
  age(2)
  assert.equal(await resultWith(first, disk), 'green', 'it has missed nothing')
  await send(...['tea', 'jam'].map(key => ({ topic: others.name, key, value: null })))
  assert.equal(await resultWith(second, new Disk()), 'null')
  // This stands in for the compaction of the tombstones.
  const log = { type: 'topic', name: 'app-others-changelog' } as const
  await during(
    world,
    'the change',
    new Admin(admin).alterConfigs(log, { 'cleanup.policy': 'compact,delete' }),
  )
  await world.pass(500)
  await expire(log.name)
  age(2)
  assert.equal(await resultWith(first, disk), 'null')
})
