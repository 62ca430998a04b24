// A changed topology continues where the previous one stopped, or is refused with a reason.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster } from '@vivarium/kafka-client'
import { type App, mean, type Stream, session, sum, tumbling } from '../../src/index.ts'
import { Probe } from '../../src/time/probe.ts'
import { Disk } from './disk.ts'
import { countMinutes, hourMs, minuteMs, shopStage } from './shop-stage.ts'
import { changelog, first, others, second, words } from './stage.ts'

type Version = (application: App, report: (result: string) => void) => void

async function deploying(options: object = {}) {
  let version: Version = () => {}
  const stage = await shopStage((application, report) => version(application, report))
  const disk = new Disk()
  const start = (next: Version, address = first, own: object = {}) => {
    version = next
    return stage.run(
      address,
      { guarantee: 'exactly-once', ...options, ...own },
      address === first ? disk : new Disk(),
    )
  }
  return {
    ...stage,
    start,
    /** Sends records at these times of the last hour, and runs a version until it has processed them. */
    async deploy(next: Version, ...times: number[]) {
      await stage.send(...times.map(ms => stage.at(ms - hourMs)))
      const instance = await start(next)
      await stage.world.pass(4_000)
      await instance.stop()
    },
  }
}

const counting =
  (input: (application: App) => Stream<string, string>, options = {}): Version =>
  (application, report) =>
    countMinutes(input(application), report, { keep: '1h', ...options })
const plain = counting(application => application.stream(words))

const joins: Record<string, Version> = {
  'a table': counting(application => {
    const table = application.table(others)
    return application.stream(words).leftJoin('joined', table, word => word)
  }),
  'a table behind a repartition': counting(application => {
    const table = application.table(others)
    return application
      .stream(words)
      .keyBy((_, key) => key)
      .leftJoin('joined', table, word => word)
  }),
}

for (const [name, joined] of Object.entries(joins))
  for (const options of [{}, { instanceId: 'static', sessionTimeout: '1m' }])
    test(`adding and removing a join with ${name} emits each result once${'instanceId' in options ? ', with static membership' : ''}`, async () => {
      const { deploy, results, site } = await deploying(options)
      for (const [i, version] of [plain, joined, joined, plain, joined, plain].entries())
        await deploy(version, ...Array.from({ length: i + 1 }, () => i * minuteMs))
      assert.deepEqual([results, site.problems], [['1', '2', '3', '4', '5'], []])
    })

test('a static member that does not lead its group can be the first to start with a new topology', async () => {
  const { start, world, site } = await deploying({ guarantee: 'at-least-once', sessionTimeout: '1m' })
  const leader = await start(plain, first, { instanceId: 'leader' })
  await world.pass(4_000)
  const follower = await start(plain, second, { instanceId: 'follower' })
  await world.pass(10_000)
  await leader.stop()
  await follower.stop()
  const changed = await start(joins['a table behind a repartition']!, second, { instanceId: 'follower' })
  await world.pass(70_000)
  assert.deepEqual(site.problems, [])
  assert.equal(changed.work.shape.length, 2)
})

test('a killed instance that does not lead its group can be the first to start with a new topology', async () => {
  const { start, world, site } = await deploying({ guarantee: 'at-least-once', sessionTimeout: '10s' })
  const changed = joins['a table behind a repartition']!
  await start(plain, second)
  await world.pass(4_000)
  // The instance joins the old version's group, and is killed before it learns of the difference.
  await start(changed)
  await world.pass(50)
  world.machine(first).kill()
  await world.pass(4_000)
  world.machine(second).kill()
  const successor = await start(changed)
  await world.pass(20_000)
  assert.deepEqual(site.problems, [])
  assert.equal(successor.work.shape.length, 2)
})

const keyed = (application: App) =>
  application
    .stream(words)
    .keyBy((_, key) => key)
    .repartition('keyed')
const joinedByKey = counting(application => {
  const counts = application
    .stream(others)
    .groupBy(value => value)
    .count('others-per-value')
  return keyed(application).leftJoin('joined', counts, word => word)
})

test('a join with a repartitioned table can be added after the input has got more partitions', async () => {
  const { deploy, manage, results } = await deploying()
  await deploy(counting(keyed), 0)
  for (const { name } of [words, others]) await manage(admin => admin.createPartitions(name, 3))
  await deploy(joinedByKey, 1, minuteMs)
  assert.deepEqual(results, ['2'])
})

for (const [step, build, expected] of [
  ['join', joinedByKey, ['2']],
  [
    'store',
    counting(application => keyed(application).groupByKey().count('seen').toStream().mapValues(String)),
    ['2'],
  ],
] as const)
  test(`a new ${step} follows the size of a repartition topic that the metadata does not show yet`, async t => {
    const { deploy, manage, results } = await deploying()
    await deploy(counting(keyed), 0)
    for (const { name } of [words, others]) await manage(admin => admin.createPartitions(name, 3))
    const { topics } = Cluster.prototype
    let staleAnswers = 2
    t.mock.method(Cluster.prototype, 'topics', async function (this: Cluster, names: string[] | null) {
      const all = await topics.call(this, names)
      return names === null && staleAnswers-- > 0 ? all.filter(({ name }) => !name.startsWith('app-')) : all
    })
    await deploy(build, 1, minuteMs)
    assert.deepEqual(results, expected)
  })

test('a reset forgets the clocks, although the offset of a removed join still has them', async () => {
  const { deploy, manage, results, world } = await deploying()
  await deploy(joins['a table']!, 0, minuteMs)
  await deploy(plain, 2 * minuteMs)
  await manage(admin =>
    admin.alterConsumerGroupOffsets('app', [{ topic: words.name, partition: 0, offset: 0 }]),
  )
  await manage(admin => admin.deleteTopics([changelog]))
  await world.pass(2_000)
  await deploy(plain)
  assert.deepEqual(results, ['1', '1', '1', '1'])
})

const aggregating =
  (size: '1m' | '5m', statistic: typeof sum): Version =>
  (application, report) =>
    application
      .stream(words)
      .groupByKey()
      .window(tumbling(size, { grace: 0 }))
      .aggregate(
        'counts',
        statistic(() => 2),
      )
      .toStream()
      .peek(value => report(`${value}`))

for (const [change, version, reason] of [
  [
    'a longer window',
    aggregating('5m', sum),
    /windows of 60000 ms, and would now store windows of 300000 ms/,
  ],
  ['another statistic', aggregating('1m', mean), /statistic sum, and would now store the statistic mean/],
] as const)
  test(`${change} is refused without disturbing a running instance, and starts after a reset`, async () => {
    const { start, send, at, world, manage, results } = await deploying()
    const running = await start(aggregating('1m', sum))
    await send(at(0))
    await world.pass(3_000)
    const { work } = running
    await assert.rejects(start(version, second), (error: Error) => {
      assert.match(error.message, /step 'counts' .* rename the step .* reset the application/)
      return reason.test(error.message)
    })
    await world.pass(3_000)
    assert.equal(running.work, work)
    await running.stop()
    await manage(admin => admin.deleteTopics([changelog]))
    await world.pass(2_000)
    await start(version)
    await send(at(1))
    await world.pass(3_000)
    assert.deepEqual(results, ['2', '2'])
  })

test('a longer grace period starts, and counts the records of emitted windows as late', async () => {
  const { deploy, results, warnings } = await deploying()
  await deploy(plain, 0, minuteMs)
  await deploy(
    counting(application => application.stream(words), { grace: '5m' }),
    1,
    10 * minuteMs,
  )
  assert.deepEqual(results, ['1', '1'])
  assert.match(warnings.join(), /as late, such as words-0 offset 2/)
})

test('a window that emits updates for a while does not repeat its earlier final results', async () => {
  const { deploy, results } = await deploying()
  await deploy(plain, 0, 1, 2, minuteMs)
  await deploy(
    counting(application => application.stream(words), { emit: 'update' }),
    minuteMs + 1,
  )
  await deploy(plain, 2 * minuteMs)
  assert.deepEqual(results, ['3', '2', '2'])
})

test('open sessions on disk survive another grace period', async () => {
  const sessions =
    (grace: '1m' | '7m'): Version =>
    (application, report) =>
      application
        .stream(words)
        .groupByKey()
        .window(session('1m', { grace, emit: 'close' }))
        .count('counts')
        .toStream()
        .peek(count => report(`${count}`))
  const { deploy, results } = await deploying()
  await deploy(sessions('1m'), 0, 1)
  await deploy(sessions('7m'), 2)
  await deploy(sessions('7m'), 30 * minuteMs)
  assert.deepEqual(results, ['3'])
})

test('a deployment warns of the records that still wait for a removed join', async () => {
  const { start, send, at, world, warnings } = await deploying()
  const running = await start(joins['a table behind a repartition']!)
  await world.pass(3_000)
  const { task } = running.tasks.running.values().find(({ sub }) => sub.stores.length > 0)!
  task.release = () => 0
  // An older record would not wait, because the table has been read beyond its time.
  await send(at(minuteMs))
  await world.pass(3_000)
  await running.stop()
  await start(plain)
  assert.match(warnings.join(), /no longer reads 'app-joined.waiting-changelog', whose last records/)
})

for (const way of ['processed', 'deleted'])
  test(`a deployment may remove latest from a join once the records that wait for its table are ${way}`, async t => {
    const joining =
      (latest: boolean): Version =>
      (application, report) =>
        application
          .stream(words)
          .leftJoin('joined', application.table(others), word => word, { latest })
          .peek(report)
    const { start, deploy, send, at, world, manage, results, warnings } = await deploying()
    const loading = t.mock.method(Probe.prototype, 'isAnswered', () => false)
    const running = await start(joining(true))
    await send(at(minuteMs))
    await world.pass(3_000)
    await running.stop()
    loading.mock.restore()
    await assert.rejects(
      start(joining(false)),
      /step 'joined' of 'app' has records that wait until its table/,
    )
    if (way === 'processed') await deploy(joining(true))
    else await manage(admin => admin.deleteTopics(['app-joined.waiting-changelog']))
    await world.pass(2_000)
    await deploy(joining(false), 0)
    assert.deepEqual([results, warnings], [way === 'processed' ? ['tea', 'tea'] : ['tea'], []])
  })
