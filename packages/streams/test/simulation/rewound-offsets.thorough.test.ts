// A tool moves the offsets of a stopped application. `advice` and `long-stops` follow the advice of the other refusals.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TransactionalProducer } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import type { App, StartOptions, Stream } from '../../src/index.ts'
import { shopStage } from './shop-stage.ts'
import { changelog, first, others, second, third, words } from './stage.ts'

type Version = (application: App) => Stream<string, unknown>

const counted = (stream: Stream<string, string | null>) => stream.groupByKey().count('counts').toStream()
const counting: Version = application => counted(application.stream(words))
const refusal = /offsets of 'app' were moved backwards.* --bootstrap-server \S+:\d+ --group app /

/** An application that has processed three records, and has stopped. */
async function stopped(version = counting, options: Partial<StartOptions> = {}) {
  const stage = await shopStage((application, report) =>
    version(application).peek(result => report(`${result}`)),
  )
  const { run, send, at, world, manage, results } = stage
  const feed = async (count: number) => {
    await send(...Array.from({ length: count }, () => at(0)))
    await world.pass(5_000)
  }
  const instance = await run(first, options)
  await feed(3)
  await instance.stop()
  return {
    ...stage,
    feed,
    moveTo: (offset: number, topic = words.name) =>
      manage(admin => admin.alterConsumerGroupOffsets('app', [{ topic, partition: 0, offset }])),
    /** Starts it again, and returns its result after one more record. */
    async resumed(more: Partial<StartOptions> = {}) {
      await run(second, { ...options, ...more })
      await feed(1)
      return results.at(-1)
    },
  }
}

const refused: Record<string, Version> = {
  'a count': counting,
  'a count behind a repartition': application => counted(application.stream(words).repartition('all')),
  'a count of the changes of a table': application => counted(application.table(words).toStream()),
}
for (const [what, version] of Object.entries(refused))
  for (const guarantee of ['exactly-once', 'at-least-once'] as const)
    test(`${what} refuses rewound offsets with ${guarantee}, and the offsets in its error undo the move`, async () => {
      const { moveTo, resumed } = await stopped(version, { guarantee, maxCacheBytes: 0 })
      await moveTo(1)
      const message = await resumed().then(() => 'it runs', String)
      assert.match(message, /moved backwards.*vivarium rewind.*tolerate: \['rewound-offsets'\]/s)
      await moveTo(Number(/^words,0,(\d+)$/m.exec(message)![1]))
      assert.equal(await resumed(), '4')
    })

test('a move is noticed after a crash too', async () => {
  const { run, feed, moveTo, resumed, world } = await stopped()
  await run(first)
  await feed(2)
  world.machine(first).kill()
  await world.pass(10_000)
  await moveTo(4)
  await assert.rejects(resumed(), /^words,0,5$/m)
})

for (const guarantee of ['exactly-once', 'at-least-once'] as const)
  test(`with ${guarantee}, a crash before a commit is not a move`, async () => {
    const { run, send, at, resumed, world, results } = await stopped(counting, {
      guarantee,
      maxCacheBytes: 0,
    })
    await run(first, { guarantee, maxCacheBytes: 0 })
    await send(at(0))
    await world.until('the record is processed', 30_000, () => results.at(-1) === '4')
    world.machine(first).kill()
    await world.pass(10_000)
    await resumed()
    await world.until('both records are counted', 90_000, () => Number(results.at(-1)) >= 5)
  })

test('an application that tolerates the move goes on with a warning, and its other instances need no option', async () => {
  const { moveTo, resumed, run, warnings } = await stopped()
  await moveTo(0)
  assert.equal(await resumed({ tolerate: ['rewound-offsets'] }), '7')
  await run(third)
  assert.equal(warnings.filter(warning => refusal.test(warning)).length, 1)
})

test('a record can be skipped', async () => {
  const { moveTo, resumed, feed } = await stopped()
  await feed(2)
  await moveTo(4)
  assert.equal(await resumed(), '5')
})

test('an application without state can be rewound, and has no topic for its offsets', async () => {
  const { moveTo, resumed, results, manage } = await stopped(application => application.stream(words))
  await moveTo(0)
  await resumed()
  assert.equal(results.length, 7)
  assert.doesNotMatch(`${await manage(admin => admin.listTopics())}`, /app-/)
})

test('an input that feeds no state can be rewound', async () => {
  const { moveTo, resumed, send, at, run, world } = await stopped(application => {
    application.stream(others).peek(() => {})
    return counting(application)
  })
  await send(at(0, { topic: others.name }))
  const instance = await run(first)
  await world.pass(5_000)
  await instance.stop()
  await moveTo(0, others.name)
  assert.equal(await resumed(), '4')
})

test('a move over an aborted transaction repeats nothing', async () => {
  const { moveTo, resumed, run, at, world, admin, manage } = await stopped()
  const producer = new TransactionalProducer(admin, { transactionalId: 'writer' })
  const aborted = producer.transaction(async () => {
    await producer.send(at(0))
    throw new Error('the writer gives up')
  })
  await assert.rejects(during(world, 'the abort', aborted), /gives up/)
  const instance = await run(first)
  await world.pass(40_000)
  await instance.stop()
  assert.equal((await manage(own => own.listConsumerGroupOffsets('app')))[0]!.offset, 5)
  await moveTo(3)
  assert.equal(await resumed(), '4')
})

test('a move over records that retention has deleted repeats nothing', async () => {
  const { moveTo, resumed, expire } = await stopped()
  await expire(words.name)
  await moveTo(0)
  assert.equal(await resumed(), '4')
})

test('an input that was created again is read from its beginning', async () => {
  const { resumed, manage, feed, world } = await stopped()
  await manage(admin => admin.deleteTopics([words.name]))
  await world.pass(3_000)
  await manage(admin => admin.createTopics([{ name: words.name, partitions: 1 }]))
  await feed(1)
  assert.equal(await resumed(), '5')
})

test('a rewind is allowed once the state is deleted, also for the instances that start later', async () => {
  const { moveTo, resumed, run, manage, world } = await stopped()
  await moveTo(0)
  await manage(admin => admin.deleteTopics([changelog]))
  await world.pass(3_000)
  assert.equal(await resumed(), '4')
  await run(third)
})
