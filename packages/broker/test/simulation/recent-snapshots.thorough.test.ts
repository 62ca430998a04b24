// All brokers crash, and the first to return has a shorter log than another one, but cannot know that.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobQueue } from '@vivarium/kafka-client'
import { buildBatch, decodeRecords, errorCode, produce } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { installBrokerSettings } from '../../../test-support/src/simulation/cluster.ts'
import { faultDescriptions } from '../../src/admin/faults.ts'
import { surveyGraceMs } from '../../src/controller/replica-survey.ts'
import { firstPartition, type Scene, scene } from './deletion/scene.ts'

/** A cluster whose partition `t-0` has its first record. */
async function cluster(): Promise<Scene> {
  const site = await scene(3, { 'min.insync.replicas': 2, 'replica.lag.time.max.ms': 30_000 })
  await site.create([1, 2, 3])
  await site.write({ a: '1' })
  return site
}

const snapshotOf = (site: Scene, id: number) => site.server(id).machine.disk.snapshot('/kafka')

async function crashAll(site: Scene): Promise<void> {
  for (const broker of site.brokers) if (broker.isUp) broker.losePower()
  await site.world.pass(5_000)
}

/** Sends one record, and resolves to the error code. */
async function writeToLeader(
  site: Scene,
  leader: number,
  key: string,
  acks = 1,
  timeoutMs = 1_000,
): Promise<number> {
  const record = { key: Buffer.from(key), value: Buffer.from('?'), timestampMs: site.cluster.clock.wallMs() }
  const partitionData = [{ index: 0, records: buildBatch({ records: [record] }) }]
  const request = { acks, timeoutMs, topicData: [{ name: 't', partitionData }] }
  const { responses } = await site.run(site.connect().broker(leader, produce, request))
  return responses[0]!.partitionResponses[0]!.errorCode
}

/** Makes broker 1 store a record that a follower cannot fetch. The write times out before a failover begins. */
async function writeUnreplicated(site: Scene, key: string): Promise<void> {
  assert.equal(await writeToLeader(site, 1, key, 1, 50), errorCode.REQUEST_TIMED_OUT)
}

/** Broker 1 is down, and has two records that it could not replicate. */
async function clusterWithUnreplicatedRecords(): Promise<Scene> {
  const site = await cluster()
  site.world.partition([site.server(1).host], [site.server(2).host, site.server(3).host], false)
  for (const key of ['x', 'y']) await writeUnreplicated(site, key)
  await site.kill(1)
  site.world.network.heal()
  return site
}

async function recordsOnceInSync(site: Scene): Promise<string[]> {
  await site.untilInSync([1, 2, 3])
  await site.write({ z: '9' })
  return (await site.read()).slice(0, -1)
}

const between: Record<string, (site: Scene) => Promise<unknown>> = {
  'in the same leader epoch': async () => {},
  'in a later leader epoch': async site => {
    await site.reassign([2, 1, 3])
    await site.run(site.admin.electLeaders([firstPartition]))
  },
}

for (const [when, happen] of Object.entries(between))
  test(`a snapshot that is seconds old erases no record that was written ${when}`, async () => {
    const site = await cluster()
    const revert = snapshotOf(site, 1)
    await happen(site)
    await site.write({ b: '2', c: '3' })
    await crashAll(site)
    revert()
    await site.boot(1)
    await site.boot(2, 3)
    assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2', 'c=3'])
  })

test('a snapshot of an empty log erases no record', async () => {
  const site = await scene(3, { 'min.insync.replicas': 2 })
  await site.create([1, 2, 3])
  await site.world.pass(500)
  const revert = snapshotOf(site, 1)
  await site.write({ a: '1' })
  await crashAll(site)
  revert()
  await site.boot(1)
  await site.boot(2, 3)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1'])
})

test('the longest log takes over, although a producer is waiting and a shorter one qualifies too', async () => {
  const site = await cluster()
  const revert = snapshotOf(site, 1)
  await site.write({ b: '2' })
  const revertSecond = snapshotOf(site, 2)
  await site.write({ c: '3' })
  await crashAll(site)
  revert()
  revertSecond()
  await site.boot(1)
  for (const id of [2, 3]) site.server(id).boot()
  await site.write({ d: '4' })
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2', 'c=3', 'd=4'])
})

test('a longer replica that takes over has first deleted what the in-sync one has deleted', async () => {
  const site = await cluster()
  await site.write({ b: '2' })
  const revert = snapshotOf(site, 1)
  await site.write({ c: '3' })
  await crashAll(site)
  revert()
  await site.boot(1)
  await site.run(site.logOn(1).deleteRecordsBefore(1))
  await restart(site, 1)
  await site.boot(2, 3)
  assert.deepEqual(await recordsOnceInSync(site), ['b=2', 'c=3'])
})

/** Broker 1 is back alone, without the second record. */
async function loneRevertedBroker(): Promise<Scene> {
  const site = await cluster()
  const revert = snapshotOf(site, 1)
  await site.write({ b: '2' })
  await crashAll(site)
  revert()
  await site.boot(1)
  return site
}

async function restart(site: Scene, id: number): Promise<void> {
  await site.run(site.server(id).shutDown())
  await site.boot(id)
}

test('a broker that is alone after a crash serves no older state, and says whom it waits for', async () => {
  const site = await loneRevertedBroker()
  await site.world.pass(20_000)
  assert.equal(site.state()!.leader, -1)
  assert.match(site.server(1).broker!.problems().join(), /after a crash.*start broker 2 or 3.*unclean/)
  await site.boot(2, 3)
  assert.deepEqual(site.server(1).broker!.problems(), [])
})

test('a graceful restart does not hide the crash, until the replica has led or caught up', async () => {
  const site = await loneRevertedBroker()
  for (const _ of [1, 2]) await restart(site, 1)
  assert.equal(site.state()!.leader, -1)
  await site.boot(2, 3)
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await site.read(), ['a=1', 'b=2'])
  const leader = site.state()!.leader
  // Broker 1 has only caught up, and stops last but one, so that it is eligible.
  for (const id of [leader === 2 ? 3 : 2, 1, leader]) await site.run(site.server(id).shutDown())
  for (const id of [leader, 1]) {
    await site.boot(id)
    assert.equal(site.state()!.leader, id)
    await site.run(site.server(id).shutDown())
  }
})

const setConfig = (site: Scene, configs: Record<string, string>) =>
  site.run(site.admin.alterConfigs({ type: 'topic', name: 't' }, configs))

const waysOut: Record<string, (site: Scene) => Promise<unknown>> = {
  'a requested unclean election': site =>
    site.run(site.admin.electLeaders([firstPartition], { isUnclean: true })),
  'enabling unclean elections': site => setConfig(site, { 'unclean.leader.election.enable': 'true' }),
  'a lower minimum of the topic': site => setConfig(site, { 'min.insync.replicas': '1' }),
  'a lower minimum of the brokers': site =>
    site.run(site.admin.alterConfigs({ type: 'broker', name: '' }, { 'min.insync.replicas': '1' })),
}

for (const [way, take] of Object.entries(waysOut))
  test(`${way} ends the wait after a crash`, async () => {
    const site = await loneRevertedBroker()
    await site.world.pass(3_000)
    await take(site)
    await site.world.pass(500)
    assert.equal(site.state()!.leader, 1)
  })

test('a drain replaces the brokers that a partition waits for after a crash', async () => {
  const site = await scene(5, { 'min.insync.replicas': 2 })
  await site.create([1, 2, 3])
  await site.write({ a: '1' })
  for (const id of [3, 2, 1]) await site.kill(id)
  await site.boot(1)
  await site.world.pass(3_000)
  assert.equal(site.state()!.leader, -1)
  await site.run(
    site.cluster.controller(rebalance, { action: 'start', brokers: [2, 3] }, ({ errorCode }) => [errorCode]),
  )
  await site.untilInSync([1, 4, 5])
  assert.deepEqual(await site.read(), ['a=1'])
})

test('a reassignment to the only surviving broker ends the wait after a crash', async () => {
  const site = await loneRevertedBroker()
  await site.run(site.admin.alterPartitionReassignments([{ ...firstPartition, replicas: [1] }]))
  await site.world.pass(3_000)
  assert.deepEqual([site.state()!.leader, site.state()!.replicas], [1, [1]])
})

test('all brokers that return after a crash elect a leader without the grace period', async () => {
  const site = await cluster()
  await crashAll(site)
  for (const broker of site.brokers) broker.boot()
  await site.world.until('the brokers serve', 60_000, () => site.brokers.every(({ isServing }) => isServing))
  await site.world.until('there is a leader', 200, () => (site.state()?.leader ?? -1) >= 0)
})

test('a single replica leads at once after a crash', async () => {
  const site = await scene(2)
  await site.create([1])
  await crashAll(site)
  site.server(1).boot()
  await site.world.until('the broker serves', 60_000, () => site.server(1).isServing)
  await site.world.until('it leads', 200, () => site.state()?.leader === 1)
})

test('a snapshot from just before an undelete erases no record', async () => {
  const site = await cluster()
  await site.delete()
  const revert = snapshotOf(site, 1)
  await site.undelete()
  await site.untilInSync([1, 2, 3])
  await site.write({ b: '2' })
  await crashAll(site)
  revert()
  await site.boot(1)
  await site.boot(2, 3)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2'])
})

test('an undelete does not rely on a log alone that was deleted while it waited after a crash', async () => {
  const site = await loneRevertedBroker()
  await site.run(site.zookeeper.create('/admin/delete_topics/t'))
  await site.world.pass(1_000)
  await site.boot(2, 3)
  for (const id of [2, 3]) await site.run(site.server(id).shutDown())
  const [kept] = await site.kept()
  assert.deepEqual(kept!.partitions[0]!.isr, [])
})

/** Works for a while on the jobs of a queue, and returns their keys. */
async function jobsWithin(site: Scene, durationMs: number): Promise<string[]> {
  const queue = new JobQueue(site.connect(), { groupId: 'q', topics: ['t'] })
  const keys: string[] = []
  const work = queue.eachJob(({ key }) => keys.push(String(key)))
  await site.world.pass(durationMs)
  await site.run(Promise.all([queue.close(), work]))
  return keys
}

/** The brokers 1 to 3 have crashed, and the in-sync one is back alone, without the second of two jobs that are done. */
async function queueWithRevertedLeader() {
  // Broker 4 never crashes, and keeps the state of the group available.
  const site = await scene(4, {
    'offsets.topic.replication.factor': 4,
    'share.coordinator.state.topic.replication.factor': 4,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.state.topic.min.isr': 1,
  })
  await site.create([1, 2, 3], { 'min.insync.replicas': '2' })
  await site.write({ a: '1' })
  const reverts = new Map([1, 2, 3].map(id => [id, snapshotOf(site, id)]))
  await site.write({ b: '2' })
  assert.deepEqual(await jobsWithin(site, 10_000), ['a', 'b'])
  for (const id of reverts.keys()) site.server(id).kill()
  await site.world.pass(5_000)
  const last = site.state()!.isr[0]!
  reverts.get(last)!()
  await site.boot(last)
  return { site, followers: [...reverts.keys()].filter(id => id !== last) }
}

test('a queue repeats no job whose record the leader lacks for a while', async () => {
  const { site, followers } = await queueWithRevertedLeader()
  assert.deepEqual(await jobsWithin(site, 10_000), [])
  await site.boot(...followers)
  await site.write({ c: '3' })
  assert.deepEqual(await jobsWithin(site, 10_000), ['c'])
})

test('a record with acks=1 waits for a second replica, instead of erasing what the snapshot lacks', async () => {
  const site = await loneRevertedBroker()
  assert.equal(await writeToLeader(site, 1, 'x'), errorCode.NOT_LEADER_OR_FOLLOWER)
  await site.boot(2, 3)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2'])
})

test('a record with acks=1 waits too if a dead broker was elected first, whose session was still open', async () => {
  const site = await cluster()
  const { machine, host, settings } = site.server(3)
  await site.kill(3)
  installBrokerSettings(machine, 3, host, { ...settings, 'zookeeper.session.timeout.ms': 4_000 })
  await site.boot(3)
  for (const broker of site.brokers) broker.losePower()
  await site.world.pass(2_000)
  await site.boot(1)
  await site.world.pass(5_000)
  assert.match(site.server(1).log, /Follower t-0 with leader epoch \d+, ISR \[3\]$/m)
  assert.equal(await writeToLeader(site, 1, 'x'), errorCode.NOT_LEADER_OR_FOLLOWER)
})

test('a leader that has crashed accepts acks=1 alone, once another replica has been in sync', async () => {
  const site = await cluster()
  await crashAll(site)
  await site.boot(1)
  await site.boot(2)
  await site.kill(2)
  assert.equal(await writeToLeader(site, 1, 'b'), errorCode.NONE)
})

test('a snapshot erases no record if a replica that has missed them too returns before the one that has them', async () => {
  const site = await cluster()
  const revert = snapshotOf(site, 1)
  await site.kill(3)
  await site.write({ b: '2' })
  await crashAll(site)
  revert()
  await site.boot(1)
  await site.boot(3)
  await site.world.pass(surveyGraceMs)
  assert.equal(site.state()!.leader, -1)
  await site.boot(2)
  await site.write({ c: '3' })
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2', 'c=3'])
})

test('a broker that has merely restarted leads alone, and keeps what it has accepted since', async () => {
  const site = await clusterWithUnreplicatedRecords()
  for (const id of [3, 2]) await site.run(site.server(id).shutDown())
  await site.boot(2)
  assert.deepEqual([site.state()!.leader, await writeToLeader(site, 2, 'b')], [2, 0])
  await site.boot(1, 3)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=?'])
  assert.equal(site.state()!.leader, 2)
})

test('a follower that has taken over in a failover keeps the partition, although it has had no record yet', async () => {
  const site = await scene(3, { 'min.insync.replicas': 2, 'replica.lag.time.max.ms': 30_000 })
  await site.create([1, 2, 3])
  await site.world.pass(2_000)
  site.world.partition([site.server(1).host], [site.server(2).host], false)
  await writeUnreplicated(site, 'x')
  await site.kill(1)
  assert.deepEqual([site.state()!.leader, site.logOn(3).logEndOffset], [2, 0])
})

test('a longer log that has diverged is truncated', async () => {
  const site = await clusterWithUnreplicatedRecords()
  await site.write({ b: '2' })
  await crashAll(site)
  await site.boot(2, 3)
  await site.boot(1)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2'])
})

test('a longer replica that crashes when it is elected holds up writes only briefly', async () => {
  const site = await clusterWithUnreplicatedRecords()
  await crashAll(site)
  await site.boot(2)
  for (const id of [1, 3]) site.server(id).boot()
  await site.world.until('broker 1 is elected', 10_000, () => site.state()?.leader === 1)
  site.server(1).kill()
  const startMs = site.world.nowMs
  await site.write({ b: '2' })
  assert.ok(site.world.nowMs - startMs < 7_000)
  assert.deepEqual(await site.read(), ['a=1', 'b=2'])
})

/** The keys in the files in which a broker has saved records that it had to truncate. */
function savedKeys(site: Scene, id: number): string[] {
  return [...site.server(id).machine.disk.image()]
    .filter(([path]) => path.endsWith('.truncated'))
    .sort(([a], [b]) => a.localeCompare(b))
    .flatMap(([, bytes]) =>
      decodeRecords(Buffer.from(bytes))
        .toArray()
        .map(({ key }) => String(key)),
    )
}

/**
 * Broker 1 leads from a snapshot that was taken while broker 3 was down, and both accept a record before
 * broker 2 returns. They cannot tell this from a crash after which broker 2 is lost for good.
 */
async function overwrite(site: Scene, records: Record<string, string>): Promise<void> {
  await site.kill(3)
  const revert = snapshotOf(site, 1)
  await site.write(records)
  await site.world.pass(6_000)
  await crashAll(site)
  revert()
  await site.boot(1, 3)
  await site.write({ x: '0' })
}

test('a follower saves and reports the acknowledged records that a reverted leader has overwritten', async () => {
  const site = await scene(3, { 'min.insync.replicas': 2, 'log.segment.bytes': 1_500_000 })
  await site.create([1, 2, 3])
  await site.write({ a: '1', b: '2' })
  const large = 'v'.repeat(700_000)
  await overwrite(site, { c: large, d: large, e: large })
  await site.boot(2)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2', 'x=0'])
  assert.deepEqual(savedKeys(site, 2), ['c', 'd', 'e'])
  assert.match(
    site.server(2).log,
    /error.* from offset \d to 4\. Offsets \d to 4 are saved in \S+\.truncated/,
  )
  assert.match(faultDescriptions(site.server(2).broker!).join(), /Acknowledged records were truncated/)

  await site.run(site.server(2).shutDown())
  await site.boot(2)
  assert.deepEqual(savedKeys(site, 2), ['c', 'd', 'e'])
  assert.deepEqual(faultDescriptions(site.server(2).broker!), [])
})

test('a follower reports the loss of a whole compacted log, even if it has crashed soon after its start', async () => {
  const site = await scene(3, { 'min.insync.replicas': 2, 'log.initial.task.delay.ms': 30_000 })
  await site.create([1, 2, 3], { 'cleanup.policy': 'compact' })
  await overwrite(site, { a: '1' })
  await site.boot(2)
  assert.deepEqual(await recordsOnceInSync(site), ['x=0'])
  assert.deepEqual(savedKeys(site, 2), ['a'])
})

test('a follower without space for the overwritten records says so, and catches up', async () => {
  const site = await scene(3, {
    'min.insync.replicas': 2,
    'log.segment.bytes': 1_500_000,
    'vivarium.disk.reserve.bytes': 60_000,
  })
  await site.create([1, 2, 3])
  await site.write({ a: '1' })
  await overwrite(site, { b: 'v'.repeat(900_000) })
  const { disk } = site.server(2).machine
  disk.capacityBytes = disk.usedBytes + 200_000
  await site.boot(2)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'x=0'])
  assert.match(site.server(2).log, /error.* from offset 1 to 1\. They could not be saved/)
})

test('a topic that enables unclean elections gets no files of truncated records', async () => {
  const site = await scene(3)
  await site.create([1, 2], { 'unclean.leader.election.enable': 'true' })
  await site.write({ a: '1' })
  await site.kill(2)
  await site.write({ b: '2' })
  await site.run(site.server(1).shutDown())
  await site.boot(2)
  await site.write({ x: '0' })
  await site.boot(1)
  assert.match(site.server(1).log, /warn.*Truncating t-0 to offset 1 below high watermark 2/)
  assert.deepEqual(savedKeys(site, 1), [])
})

test('records that were never committed are truncated without a file or a report', async () => {
  const site = await clusterWithUnreplicatedRecords()
  await site.write({ b: '2' })
  await site.boot(1)
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2'])
  assert.deepEqual([savedKeys(site, 1), faultDescriptions(site.server(1).broker!)], [[], []])
})

test('a follower that must copy a compacted partition again reports no loss', async () => {
  const site = await scene(3, { 'min.insync.replicas': 2 })
  const compacts = { 'delete.retention.ms': '0', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' }
  await site.create([1, 2, 3], compacts)
  await site.write({ a: '1' })
  await site.world.pass(1_000)
  await site.run(site.server(3).shutDown())
  const setPolicy = (policy: string) =>
    site.run(site.admin.alterConfigs({ type: 'topic', name: 't' }, { 'cleanup.policy': policy }))
  await setPolicy('compact')
  for (const records of [{ a: null }, { b: '2' }, { c: '3' }, { d: '4' }]) {
    await site.write(records)
    await site.world.pass(2_000)
  }
  // The follower never learns that the topic was compacted.
  await setPolicy('delete')
  await site.boot(3)
  await site.untilInSync([1, 2, 3])
  assert.match(site.server(3).log, /Truncating to offset 0/)
  assert.deepEqual([savedKeys(site, 3), faultDescriptions(site.server(3).broker!)], [[], []])
})

test('a longer replica leads after a crash, even if it cannot reach the in-sync one', async () => {
  const site = await cluster()
  await site.kill(3)
  const revert = snapshotOf(site, 1)
  await site.write({ b: '2' })
  await crashAll(site)
  revert()
  await site.boot(1)
  site.world.partition([site.server(1).host], [site.server(2).host], false)
  await site.boot(2, 3)
  assert.notEqual(await writeToLeader(site, 1, 'x', -1), errorCode.NONE)
  site.world.network.heal()
  await site.untilInSync([1, 2, 3])
  assert.deepEqual(await recordsOnceInSync(site), ['a=1', 'b=2'])
})

test('a live replica that never answers holds up the first write after a crash only briefly', async () => {
  const site = await cluster()
  await crashAll(site)
  await site.boot(1)
  site.world.partition([site.server(1).host], [site.server(2).host], false)
  await site.boot(2, 3)
  const startMs = site.world.nowMs
  await site.write({ b: '2' })
  assert.ok(site.world.nowMs - startMs < 4_000)
})

test('a follower that is ahead takes none of its records for committed, because they may have diverged', async () => {
  const site = await clusterWithUnreplicatedRecords()
  await site.write({ b: '2' })
  await site.run(site.admin.deleteRecords([{ ...firstPartition, offset: 1 }]))
  await crashAll(site)
  await site.boot(2, 3)
  await site.boot(1)
  assert.deepEqual(await recordsOnceInSync(site), ['b=2'])
  assert.deepEqual(savedKeys(site, 1), [])
})
