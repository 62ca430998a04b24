// Recovery when more than the cluster has gone wrong: the repository is damaged, full or not mounted, or the
// target differs.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { BatchCursor } from '@vivarium/kafka-protocol'
import { type Stage, stage } from '../../test-support/src/simulation/backup-stage.ts'
import { at, create, write } from '../../test-support/src/simulation/stage-topic.ts'
import { compareMetadata, markerName, planRestore } from '../src/internal.ts'
import { beforeRequests, configure, restored } from './support.ts'

/** Returns a cluster with three records in the topic `t`, and a committed offset. */
async function filled(brokers = 1): Promise<Stage> {
  const site = await stage({ brokers })
  await create(site)
  await write(site, 3)
  await site.run(site.admin.alterConsumerGroupOffsets('g', [at(2)]))
  return site
}

function loseObjects({ store }: Stage, pattern: RegExp): void {
  for (const name of store.objects.keys()) if (pattern.test(name)) store.objects.delete(name)
}

test('one verification names all damaged objects, and its advice restores the intact topics', async () => {
  const source = await filled()
  await source.run(source.admin.createTopics([{ name: 'lost', partitions: 1 }]))
  for (const value of ['first', 'second']) {
    await source.run(new Producer(source.cluster).send([{ topic: 'lost', value }]))
    await source.backUp()
  }
  loseObjects(source, /\/(lost|__consumer_offsets|znodes)\./)
  const advice = /4 objects .* --skip-znodes --skip-topic __consumer_offsets,lost/s
  await assert.rejects(source.verify(), advice)
  const target = await stage({ seed: 2, brokers: 1, from: source })
  await assert.rejects(target.restore(), /--skip-topic __consumer_offsets/)
  await target.restore({ excludedTopics: ['__consumer_offsets', 'lost'], skipsZnodes: true })
  assert.deepEqual(await target.read('t'), await source.read('t'))
  assert.match(target.warnings.join(), /Committed offsets are not restored/)
  assert.match(target.warnings.join(), /ACLs.* are not restored/)
})

test('if the repository’s marker file is missing or damaged, verify and backup fail and print what the file must contain', async () => {
  const site = await filled()
  const { objects } = site.store
  await site.backUp()
  const marker = String(objects.get(markerName))
  const hasMarker = (error: Error) => error.message.endsWith(marker)
  for (const damage of [() => objects.delete(markerName), () => objects.set(markerName, Buffer.from('{'))]) {
    damage()
    await assert.rejects(site.verify(), hasMarker)
    await assert.rejects(site.backUp(), hasMarker)
  }
})

test('a backup warns if the repository lacks the cluster’s earlier backups, as when a file system is not mounted', async () => {
  const site = await filled()
  await site.backUp()
  await site.backUp()
  assert.equal(site.warnings.length, 0)
  site.store.objects.clear()
  await site.backUp()
  assert.match(site.warnings.join(), /has no backup, although this cluster was backed up at .* mounted/)
})

test('a backup reports an excluded znode that does not exist, and a restore reports the excluded znodes', async () => {
  const source = await filled()
  await source.backUp({ excludedZnodes: ['/config/users', '/secrest'] })
  assert.equal(source.warnings.length, 1)
  assert.match(source.warnings[0]!, /--exclude-znode \/secrest matches no znode/)
  const target = await restored(source, { brokers: 1 })
  assert.match(target.warnings.join(), /leaves out the znodes in \/config\/users/)
})

test('pruning keeps the backup of a failed restore, even if the restore created no topic and its lease has expired', async () => {
  const site = await filled()
  const expected = await site.read('t')
  await site.backUp()
  await site.run(site.admin.deleteTopics(['t']))
  await site.world.pass(2_000)
  let creations = 0
  beforeRequests(site, api => {
    // The first request only validates the topic.
    if (api === 'CreateTopics' && ++creations === 2) throw new Error('interrupted')
  })
  await assert.rejects(site.restore(), /interrupted/)
  // The lease of the restore expires after a day.
  loseObjects(site, /^lease\./)
  assert.deepEqual((await site.backUp({ isExpired: () => true })).pruned, [])
  assert.match(site.warnings.join(), /restore from backup \w+ is unfinished/)
  await site.restore()
  assert.deepEqual(await site.read('t'), expected)
})

test('planning a restore into an existing empty topic warns of a lower replication factor, and rejects an invalid override', async () => {
  const source = await filled(2)
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 2, from: source })
  await target.run(target.admin.createTopics([{ name: 't', partitions: 1, replicationFactor: 1 }]))
  const plan = (configs = {}) => target.run(planRestore(target.connections, { configs }))
  await plan()
  assert.match(target.warnings.join(), /Topic t exists with replication factor 1 instead of 2/)
  await assert.rejects(plan({ 'retention.ms': 'forever' }), /retention.ms/)
})

test('excluding __share_group_state lets a backup be restored into a cluster that has share groups disabled', async () => {
  const source = await filled()
  await source.run(source.admin.alterShareGroupOffsets('packers', [at(1)]))
  const { backup } = await source.backUp()
  const settings = { 'group.coordinator.rebalance.protocols': 'classic' }
  const target = await stage({ seed: 2, brokers: 1, from: source, settings })
  await target.restore({ excludedTopics: ['__share_group_state'] })
  assert.deepEqual(await target.read('t'), await source.read('t'))
  const { offsets } = await target.run(compareMetadata(target.connections, backup))
  assert.deepEqual(offsets, {
    equalCount: 1,
    differences: ['group "packers" in t-0: missing in the cluster'],
  })
})

test('a repeated restore does not hide that retention has deleted the records of the interrupted run', async () => {
  const source = await filled()
  await source.backUp()
  const settings = { 'log.retention.check.interval.ms': 200 }
  const target = await stage({ seed: 2, brokers: 1, from: source, settings })
  const restoreWith = (retentionMs: string) => target.restore({ configs: { 'retention.ms': retentionMs } })
  let appends = 0
  beforeRequests(target, api => {
    // The second request carries the records, and the third request would end the partition.
    if (api === 'RestoreRecords' && ++appends === 3) throw new Error('interrupted')
  })
  await assert.rejects(restoreWith('1000'), /interrupted/)
  await target.world.pass(10_000)
  await assert.rejects(restoreWith('-1'), /already deleted restored records of topic t.*delete the topic/)
  await restoreWith('1000')
  assert.match(target.warnings.join(), /already deleted restored records of topic t/)
  await target.run(target.admin.deleteTopics(['t']))
  await target.world.pass(2_000)
  await restoreWith('-1')
  assert.deepEqual(await target.read('t'), await source.read('t'))
})

for (const step of ['RestoreRecords', 'RestoreOffsets'])
  test(`a restore that was interrupted at ${step} is not reported as complete after somebody has opened its topic`, async () => {
    const site = await filled()
    const expected = await site.read('t')
    const { backup } = await site.backUp()
    const deleteTopic = async () => {
      await site.run(site.admin.deleteTopics(['t']))
      await site.world.pass(2_000)
    }
    await deleteTopic()
    let requests = 0
    beforeRequests(site, api => {
      if (api === step && ++requests === 1) throw new Error('interrupted')
    })
    await assert.rejects(site.restore(), /interrupted/)
    await configure(site, { 'max.message.bytes': null })
    // With these records, the end offset no longer shows that the topic is incomplete.
    await write(site, 3)
    await site.backUp()
    await assert.rejects(site.restore(), new RegExp(`Topic t is incomplete.*--backup-id ${backup.id}`))
    await deleteTopic()
    await site.restore({ backupId: backup.id })
    assert.deepEqual(await site.read('t'), expected)
  })

test('a restore refuses the name of an internal topic, and names that collide, before it changes the cluster', async () => {
  const source = await filled()
  await source.run(source.admin.createTopics([{ name: 'u' }]))
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  const restoreAs = (names: Record<string, string>) =>
    target.restore({ topics: new Map(Object.entries(names)) })
  for (const name of ['__consumer_offsets', '__transaction_state'])
    await assert.rejects(restoreAs({ u: name }), /is an internal topic/)
  await assert.rejects(restoreAs({ t: 'a.b', u: 'a_b' }), /a\.b and a_b collide/)
  assert.deepEqual(await target.run(target.admin.describeTopics()), [])
  assert.equal(await target.run(target.zk.exists('/admin/restores')), null)
})

test('a broker does not abort a committed transaction whose marker an interrupted restore has not written yet', async () => {
  const source = await stage({ brokers: 1 })
  await create(source)
  const producer = new TransactionalProducer(source.cluster, { transactionalId: 'shop' })
  await source.run(producer.send([{ topic: 't', value: 'paid' }]))
  await source.run(producer.commit())
  await source.world.pass(500)
  await source.backUp()
  const target = await stage({ seed: 2, brokers: 1, from: source })
  const send = target.cluster.broker.bind(target.cluster)
  target.cluster.broker = async (broker, api, request, options) => {
    const batch = new BatchCursor((request as { batches?: Buffer }).batches ?? Buffer.alloc(0))
    if (!batch.next()) return send(broker, api, request, options)
    await send(broker, api, { ...request, batches: batch.buffer.subarray(0, batch.position) }, options)
    throw new Error('interrupted')
  }
  await assert.rejects(target.restore(), /interrupted/)
  target.cluster.broker = send
  await target.world.pass(10_000)
  assert.doesNotMatch(target.brokers[0]!.log, /hanging transaction/)
  await target.restore()
  assert.deepEqual(await target.read('t'), await source.read('t'))
})

test('a restore refuses to both select and skip a topic, instead of succeeding without restoring it', async () => {
  const site = await filled()
  await site.backUp()
  const options = { topics: new Map([['t', 'copy']]), excludedTopics: ['t'] }
  await assert.rejects(site.restore(options), /Topic t is named by both --topic and --skip-topic/)
})
