import assert from 'node:assert/strict'
import { test } from 'node:test'
import { examineStraySegments } from '../../cli/src/commands/doctor/stray-segments.ts'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { tieredSettings } from '../../test-support/src/simulation/cluster.ts'
import { create, createTiered, restartAll, write } from '../../test-support/src/simulation/stage-topic.ts'
import { configure, restored } from './support.ts'

// A backup is old when it is restored, and so is a copy of ZooKeeper.

const dayMs = 24 * 3_600_000
const promptRetention = { 'log.retention.check.interval.ms': 500 }
const epochOf = async ({ run, zk }: Stage) => (await run(zk.retry(() => zk.setData('/', '')))).mzxid >> 32n

test('the records of an old backup stay for their retention from the restore', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  await write(source, 10)
  await source.backUp()
  const target = await stage({ brokers: 1, from: source, settings: promptRetention })
  target.world.skipCalendar(10 * dayMs)
  await target.restore()
  target.world.skipCalendar(6 * dayMs)
  await target.world.pass(5_000)
  assert.deepEqual([(await target.read('t')).length, target.warnings], [10, []])
  target.world.skipCalendar(2 * dayMs)
  await target.world.pass(5_000)
  assert.deepEqual(await target.read('t'), [])
})

test('a restore warns of old records if a broker counts retention from their timestamps', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  await write(source, 1)
  await source.backUp()
  const target = await stage({ brokers: 1, from: source })
  const { run, zk } = target
  const { data } = await run(zk.getData('/brokers/ids/1'))
  await run(zk.setData('/brokers/ids/1', `${data}`.replace('vivarium.retention', 'vivarium.other')))
  target.world.skipCalendar(10 * dayMs)
  await target.restore()
  assert.match(target.warnings.join(), /Topic t has records older than its retention.ms/)
})

for (const brokers of [1, 3])
  test(`a restore raises the epoch of fencing tokens, and never lowers it (${brokers} machines)`, async () => {
    const source = await stage({ brokers: 1 })
    const before = await epochOf(source)
    await source.backUp()
    const target = await restored(source, { brokers })
    assert.deepEqual([await epochOf(target), target.warnings], [before + 1_000n, []])
    assert.equal(await target.run(target.zk.exists('/vivarium-min-epoch')), null)
    for (const member of target.ensemble.members) member.kill()
    for (const member of target.ensemble.members) member.boot()
    const restarted = await epochOf(target)
    assert.ok(restarted >= before + 1_000n)
    await target.restore()
    assert.equal(await epochOf(target), restarted)
  })

test('a restore without znodes raises the epoch too, but a restore of one topic does not', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  const before = await epochOf(source)
  await source.backUp()
  const target = await stage({ brokers: 1, from: source })
  await target.restore({ topics: new Map([['t', 'copy']]) })
  assert.ok((await epochOf(target)) < 10n)
  await target.restore({ skipsZnodes: true })
  assert.equal(await epochOf(target), before + 1_000n)
})

test('a restore keeps the epoch below 2²¹, and says that tokens may go back', async () => {
  const source = await stage({ brokers: 1 })
  const { run, zk } = source
  await run(zk.create('/vivarium-min-epoch', `${2 ** 21}`))
  assert.ok((await epochOf(source)) < 10n)
  await run(zk.setData('/vivarium-min-epoch', `${2 ** 21 - 2 ** 16}`))
  await run(zk.retry(() => zk.delete('/vivarium-min-epoch')))
  await source.backUp()
  const target = await restored(source, { brokers: 1 })
  assert.equal(await epochOf(target), 2n ** 21n - 2n ** 16n)
  assert.match(target.warnings.join(), /epoch is not raised .* below 2²¹. Fencing tokens/)
})

test('a restore says so if the servers do not raise their epoch', async t => {
  const source = await stage({ brokers: 1 })
  await source.backUp()
  const target = await stage({ brokers: 1, from: source })
  // Other servers store the request like any znode, as ours do with data that is not a number.
  const setData = target.zk.setData.bind(target.zk)
  t.mock.method(target.zk, 'setData', (path: string, data: string, version?: number) =>
    setData(path, path === '/vivarium-min-epoch' ? '' : data, version),
  )
  await target.restore()
  assert.match(target.warnings.join(), /only Vivarium’s servers from 0.7 on can raise it. Fencing tokens/)
})

/** Changes ZooKeeper while the brokers are down, as its restore from an older copy does. */
async function goBack(site: Stage, change: () => Promise<unknown>): Promise<void> {
  for (const broker of site.brokers) broker.kill()
  await site.run(change())
  await restartAll(site)
}

test('new producers get new ids after ZooKeeper has gone back', async () => {
  const site = await stage({ brokers: 1 })
  await create(site)
  const path = '/latest_producer_id_block'
  const { data } = await site.run(site.zk.getData(path))
  await write(site, 3)
  await goBack(site, () => site.zk.setData(path, data))
  await write(site, 3)
  assert.equal((await site.read('t')).length, 6)
  const { block_end: end } = JSON.parse(`${(await site.run(site.zk.getData(path))).data}`)
  assert.ok(1_000_000 * Number(end) < 2 ** 51, `a restart has used the ids up to ${end}`)
})

const forgotten: Readonly<Record<string, (site: Stage) => Promise<unknown>>> = {
  'the topic': ({ zk }) =>
    Promise.all([zk.deleteRecursive('/brokers/topics/t'), zk.delete('/config/topics/t')]),
  'that the topic is tiered': ({ zk }) => zk.setData('/config/topics/t', '{"version":1,"config":{}}'),
}

for (const [what, forget] of Object.entries(forgotten))
  test(`remote segments stay, and doctor names them, if ZooKeeper forgets ${what}`, async () => {
    const site = await stage({ settings: tieredSettings })
    await createTiered(site)
    const examine = () => site.run(examineStraySegments(site.cluster, [1, 2, 3]))
    assert.deepEqual(await examine(), [])
    await site.world.pass(5_000)
    const { size } = site.remote.objects
    await goBack(site, () => forget(site))
    await site.world.pass(30_000)
    assert.equal(site.remote.objects.size, size)
    assert.match(
      (await examine()).map(({ text }) => text).join(),
      /^keeps [\d,]+ bytes of topic t with the id/,
    )
  })

for (const [how, giveUp] of Object.entries({
  'is deleted': (site: Stage) => site.run(site.admin.deleteTopics(['t'])),
  'turns tiering off': (site: Stage) =>
    configure(site, { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' }),
}))
  for (const keptMs of [0, 5_000])
    test(`a topic that ${how} frees its bucket (kept for ${keptMs} ms)`, async () => {
      const site = await stage({
        settings: { ...tieredSettings, 'vivarium.deleted.topic.retention.ms': keptMs },
      })
      await createTiered(site)
      await giveUp(site)
      await site.world.until('the bucket is empty', 180_000, () => site.remote.objects.size === 0)
    })
