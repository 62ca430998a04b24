import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { at, create, write } from '../../test-support/src/simulation/stage-topic.ts'
import { pruneBackups, repositoryAccess, verifyBackup } from '../src/internal.ts'
import { partitionsOf } from '../src/repository/format.ts'
import { listLeases, withLeasedBackup } from '../src/repository/leases.ts'
import {
  manifestName,
  markerName,
  pageName,
  segmentName,
  znodesName,
} from '../src/repository/object-names.ts'
import { restored } from './support.ts'

const keepNone = { isExpired: () => true }

/** Returns a cluster with one backup, whose topic has been deleted since. */
async function withObsoleteBackup() {
  const site = await stage({ brokers: 1 })
  await create(site)
  await write(site, 3)
  const { id } = (await site.backUp()).backup
  await site.run(site.admin.deleteTopics(['t']))
  return { site, id }
}

async function assertOnlyNeededObjects({ repository, store, run }: Stage): Promise<void> {
  const needed = new Set([markerName])
  for (const id of await run(repository.ids())) {
    const backup = await run(repository.read(id))
    needed.add(manifestName(id)).add(znodesName(backup.znodes))
    for (const partition of partitionsOf(backup.topics)) {
      for (const page of partition.pages) needed.add(pageName(page))
      for (const segment of await run(repository.segmentsOf(partition)))
        needed.add(segmentName(partition, segment))
    }
  }
  assert.deepEqual(new Set(store.objects.keys()), needed)
}

test('a backup is not pruned while it is being verified, and is pruned afterwards', async () => {
  const { site, id } = await withObsoleteBackup()
  site.store.faultOf = (operation, name) => (operation === 'get' && name.endsWith('.log') ? 'delayed' : null)
  const verification = verifyBackup(repositoryAccess(site.connections), id)
  assert.deepEqual((await site.backUp(keepNone)).pruned, [])
  assert.match(site.warnings.join(), /is not pruned yet/)
  await site.run(verification)
  assert.ok((await site.backUp(keepNone)).pruned.includes(id))
  await assertOnlyNeededObjects(site)
})

test('a backup survives pruning if a reader starts just as its manifest is being removed', async () => {
  const { site, id } = await withObsoleteBackup()
  site.store.faultOf = (operation, name) => {
    if (operation !== 'remove' || name !== manifestName(id)) return null
    void withLeasedBackup(repositoryAccess(site.connections), id, () => site.cluster.pause(60_000))
    return 'delayed'
  }
  assert.deepEqual((await site.backUp(keepNone)).pruned, [])
  assert.equal((await site.verify(id)).id, id)
})

test('the lease of a reader that was killed expires', async () => {
  const { site, id } = await withObsoleteBackup()
  const access = repositoryAccess(site.connections)
  const clock = { ...access.clock, wallMs: () => access.clock.wallMs() - 25 * 3_600_000 }
  void withLeasedBackup({ ...access, clock }, id, () => new Promise(() => {}))
  await site.world.pass(1_000)
  assert.equal((await site.run(listLeases(site.repository))).length, 1)
  assert.deepEqual((await site.backUp(keepNone)).pruned, [id])
  await assertOnlyNeededObjects(site)
})

test('a read-only repository can be restored, with a warning', async () => {
  const { site } = await withObsoleteBackup()
  site.store.faultOf = operation => (operation === 'put' || operation === 'remove' ? 'refused' : null)
  await site.restore()
  assert.equal((await site.read('t')).length, 3)
  assert.match(site.warnings.join(), /is not protected from pruning/)
})

test('the next backup completes an interrupted pruning, and leaves foreign files alone', async () => {
  const { site } = await withObsoleteBackup()
  site.store.objects.set('segments/notes.txt', Buffer.from('mine'))
  site.store.faultOf = (operation, name) =>
    operation === 'remove' && name.endsWith('.log') ? 'refused' : null
  await assert.rejects(site.backUp(keepNone), /does not answer/)
  site.store.heal()
  await site.backUp()
  assert.ok(site.store.objects.delete('segments/notes.txt'))
  await assertOnlyNeededObjects(site)
})

test('pruning backups in any order leaves exactly the objects that the remaining backups need', async () => {
  const site = await stage({ brokers: 1 })
  const { chance } = site.world
  await create(site)
  let pageCount = 0
  for (let count = 1; count <= 70; count++) {
    await write(site, 1)
    if (count > 25 && chance.happens(0.2)) await site.run(site.admin.deleteRecords([at(count - 25)]))
    const excludedTopics = count === 45 ? ['t'] : []
    const { backup } = await site.backUp({ excludedTopics, isExpired: () => chance.happens(0.2) })
    pageCount += backup.topics[0]?.partitions[0]?.pages.length ?? 0
    await assertOnlyNeededObjects(site)
  }
  assert.ok(pageCount > 0)
  assert.deepEqual(await (await restored(site, { brokers: 1 })).read('t'), await site.read('t'))
})

test('a backup prunes nothing if its clock is a year ahead, and backups continue once its future-dated manifest is deleted', async () => {
  const { site, id } = await withObsoleteBackup()
  const { clock } = site.cluster
  const { wallMs } = clock
  const dayMs = 86_400_000
  const backUp = () => site.backUp({ isExpired: ({ timeMs }) => timeMs < clock.wallMs() - 30 * dayMs })
  Object.assign(clock, { wallMs: () => wallMs() + 365 * dayMs })
  const { backup, pruned } = await backUp()
  assert.deepEqual(pruned, [])
  assert.match(site.warnings.join(), /No backup is pruned, because this machine's clock/)
  Object.assign(clock, { wallMs })
  await assert.rejects(backUp(), new RegExp(`delete ${manifestName(backup.id)}`))
  site.store.objects.delete(manifestName(backup.id))
  await backUp()
  await site.verify(id)
  await assertOnlyNeededObjects(site)
})

test('a repository that rejects writes can be pruned, but only while connected to the cluster that was backed up', async () => {
  const { site, id } = await withObsoleteBackup()
  await site.backUp()
  site.store.faultOf = operation => (operation === 'put' ? 'refused' : null)
  await assert.rejects(site.backUp(keepNone), /does not answer/)
  const other = await stage({ seed: 2, brokers: 1, from: site })
  const pruneAll = ({ run, connections }: Stage) => run(pruneBackups(connections, () => true))
  await assert.rejects(pruneAll(other), /connect to the cluster that was backed up/)
  assert.deepEqual(await pruneAll(site), [id])
  await assertOnlyNeededObjects(site)
  await site.verify()
})

test('the last backup of a topic stays while later backups exclude that topic', async () => {
  const site = await stage({ brokers: 1 })
  await create(site)
  await write(site, 3)
  const older = (await site.backUp()).backup.id
  const last = (await site.backUp()).backup.id
  const excluding = { ...keepNone, excludedTopics: ['t'] }
  const first = await site.backUp(excluding)
  assert.deepEqual(first.pruned, [older])
  assert.deepEqual((await site.backUp(excluding)).pruned, [first.backup.id])
  assert.deepEqual(await site.run(pruneBackups(site.connections, () => true)), [])
  assert.match(
    site.warnings.join(),
    new RegExp(`${last} is not pruned, because later backups leave out t\\.`),
  )
  assert.equal((await site.verify(last)).id, last)
  await assertOnlyNeededObjects(site)
  const dropping = Object.assign(() => true, { dropsExcluded: true })
  assert.deepEqual(await site.run(pruneBackups(site.connections, dropping)), [last])
})

test('once a backup has the topic again, its earlier backup is pruned', async () => {
  const site = await stage({ brokers: 1 })
  await create(site)
  const { id } = (await site.backUp()).backup
  await site.backUp({ ...keepNone, excludedTopics: ['t'] })
  assert.ok((await site.backUp(keepNone)).pruned.includes(id))
})
