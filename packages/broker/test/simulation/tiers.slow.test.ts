import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, errorCode } from '@vivarium/kafka-protocol'
import { committedOffsets, leaderIn, recordCount, tieredTopic } from './tiered-topic.ts'

const [earliest, latest, largestTimestamp, earliestLocal, latestTiered] = [-2, -1, -3, -4, -5]

test('consumers find offsets on both sides of the boundary between remote and local segments', async () => {
  const { log, offsetAt } = await tieredTopic()
  const seam = log().localLogStartOffset
  assert.deepEqual(
    [
      await offsetAt(earliest),
      await offsetAt(earliestLocal),
      await offsetAt(latestTiered),
      await offsetAt(latest),
    ],
    [0, seam, log().remoteEndOffset - 1, recordCount],
  )
  for (const offset of [0, 7, seam - 1, seam, recordCount - 1])
    assert.equal(await offsetAt(1_000 + offset), offset)
  assert.equal(await offsetAt(largestTimestamp), recordCount - 1)
})

test('consumers retry a timestamp lookup while remote storage cannot be searched', async () => {
  const { store, offsetAt } = await tieredTopic()
  store.faults = { ...store.faults, isDown: true }
  assert.equal(await offsetAt(1_007), 'OFFSET_NOT_AVAILABLE')
  store.heal()
  assert.equal(await offsetAt(1_007), 7)
})

test('read_committed consumers learn which transactions were aborted, wherever the marker is', async () => {
  const { cluster, client, run, write, log, world } = await tieredTopic()
  const producer = { producerId: 9, producerEpoch: 0, isTransactional: true }
  const { id, partition } = leaderIn(cluster)!
  const begin = log().logEndOffset
  for (const { broker } of cluster.brokers)
    broker!.replicas.partition('t', 0)!.log.producers.admitTransaction(9, 0)
  const value = Buffer.from('lost'.padEnd(300))
  const lost = buildBatch({ records: [{ key: null, value, timestampMs: 1 }], ...producer, baseSequence: 0 })
  partition.log.appendAsLeader(lost, partition.leaderEpoch, 'client')
  await write(20)
  const marker = { key: Buffer.from([0, 0, 0, 0]), value: Buffer.alloc(6), timestampMs: 1 }
  const end = buildBatch({ records: [marker], ...producer, isControl: true })
  partition.log.appendAsLeader(end, partition.leaderEpoch, 'coordinator')
  await write(30)
  await world.until(
    'the marker is only in remote storage',
    60_000,
    () => log().localLogStartOffset > begin + 25,
  )
  const offsets = await run(committedOffsets(client, id, log().logEndOffset))
  const expected = Array.from({ length: log().logEndOffset }, (_, offset) => offset).filter(
    one => one !== begin,
  )
  assert.deepEqual(offsets, expected)
})

test('a new replica copies only what its leader has on the disk, and can lead immediately', async () => {
  const { world, cluster, client, run, log, offsetAt } = await tieredTopic(1)
  const seam = log().localLogStartOffset
  const { id } = leaderIn(cluster)!
  const other = (id % 3) + 1
  const controller = await run(client.controller())
  assert.equal(await run(client.move(controller!, 't', 0, [other])), errorCode.NONE)
  await world.until('the new replica leads', 60_000, () => leaderIn(cluster)?.id === other)
  assert.deepEqual(
    [log().logStartOffset, log().localLogStartOffset >= seam, log().logEndOffset],
    [0, true, recordCount],
  )
  assert.equal(await offsetAt(1_003), 3)
  const offsets = await run(committedOffsets(client, other, recordCount))
  assert.equal(offsets.length, recordCount)
})

test('remote storage keeps nothing of a deleted topic', async () => {
  const { world, client, run, store } = await tieredTopic()
  assert.ok(store.objects.size > 0)
  const controller = await run(client.controller())
  assert.equal(await run(client.remove(controller!, 't')), errorCode.NONE)
  await world.until('all objects are gone', 60_000, () => store.objects.size === 0)
})

test('an object that reaches remote storage after the deletion of its topic is removed as well', async () => {
  const { world, client, run, store, write } = await tieredTopic(1)
  const known = new Set(store.objects.keys())
  const controller = await run(client.controller())
  // A copy begins, and its first object arrives when everything else is gone.
  store.faultOf = operation => (operation === 'put' ? 'delayed' : null)
  await write(15)
  await world.pass(1_000)
  store.heal()
  assert.equal(await run(client.remove(controller!, 't')), errorCode.NONE)
  await world.until('all objects are gone', 4_000, () => store.objects.size === 0)
  await world.until('an object arrives late', 10_000, () => store.objects.size > 0)
  assert.ok([...store.objects.keys()].every(name => !known.has(name)))
  await world.until('it is removed', 30_000, () => store.objects.size === 0)
})

test('a topic disables remote storage only when somebody confirms the loss', async () => {
  const { world, store, log, configure } = await tieredTopic(1)
  const refused = await configure({ 'remote.storage.enable': 'false' })
  assert.equal(refused.errorCode, errorCode.INVALID_CONFIG)
  assert.match(refused.errorMessage!, /remote\.log\.delete\.on\.disable=true/)
  const seam = log().localLogStartOffset
  assert.equal(log().logStartOffset, 0)
  const off = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' }
  assert.equal((await configure(off)).errorCode, errorCode.NONE)
  await world.until('all objects are gone', 60_000, () => store.objects.size === 0)
  assert.deepEqual([log().logStartOffset, log().localLogStartOffset], [seam, seam])
})

test('a topic can keep what is in remote storage, and stop copying', async () => {
  const { world, cluster, client, run, store, log, write, configure } = await tieredTopic()
  await world.pass(2_000)
  const copied = log().remoteEndOffset
  const refused = await configure({ 'remote.log.copy.disable': 'true' })
  assert.match(refused.errorMessage!, /local\.retention\.bytes=-2/)
  const readOnly = { 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' }
  assert.equal((await configure(readOnly)).errorCode, errorCode.NONE)
  await write(40)
  await world.pass(5_000)
  assert.deepEqual([log().logStartOffset, log().remoteEndOffset], [0, copied])
  const { id } = leaderIn(cluster)!
  assert.equal((await run(committedOffsets(client, id, recordCount + 40))).length, recordCount + 40)
  // Without copies, the limit of the whole topic removes records from the disk.
  assert.equal((await configure({ 'retention.bytes': '6000' })).errorCode, errorCode.NONE)
  await world.until('the old records are gone everywhere', 60_000, () => store.objects.size === 0)
  assert.ok(log().logStartOffset > copied)
  assert.equal(log().logStartOffset, log().localLogStartOffset)
})

test('while remote storage is down, segments stay on the disk, and the broker reports it', async () => {
  const { world, cluster, store, log, write } = await tieredTopic()
  store.faults = { ...store.faults, isDown: true }
  const { copied } = { copied: log().remoteEndOffset }
  await write(30)
  await world.pass(150_000)
  const { broker } = cluster.brokers[leaderIn(cluster)!.id - 1]!
  assert.ok(log().localLogStartOffset <= copied)
  assert.match(
    broker!.problems().join(),
    /t-0 have waited \d minutes for remote storage, and are filling the disk/,
  )
  store.heal()
  await world.until('copies go on', 60_000, () => log().localLogStartOffset > copied)
  await world.pass(5_000)
  assert.deepEqual(broker!.problems(), [])
})

test('a topic can be deleted, and a broker stops, while remote storage does not answer', async () => {
  const { world, cluster, client, run, store, log, write } = await tieredTopic()
  const copied = log().remoteEndOffset
  store.faults = { ...store.faults, latencyMs: [600_000, 600_000] }
  await write(30)
  await world.pass(2_000)
  assert.ok(log().remoteEndOffset <= copied + 15)
  const { id } = leaderIn(cluster)!
  await run(cluster.brokers[id - 1]!.shutDown())
  await world.until('another broker leads', 10_000, () => leaderIn(cluster) !== null)
  await world.pass(2_000)
  cluster.brokers[id - 1]!.boot()
  await world.until('the broker is back', 20_000, () => cluster.brokers[id - 1]!.isServing)
  assert.equal(await run(client.remove((await run(client.controller()))!, 't')), errorCode.NONE)
  const isDeleted = () => cluster.brokers.every(({ broker }) => broker!.replicas.partition('t', 0) === null)
  await world.until('the topic is deleted', 10_000, isDeleted)
})

test('the followers of an idle partition learn that its remote segments have expired', async () => {
  const { world, cluster, log, configure } = await tieredTopic()
  await world.pass(30_000)
  await configure({ 'retention.bytes': '8000' })
  await world.until('remote segments have expired', 60_000, () => log().logStartOffset > 0)
  await world.pass(5_000)
  const starts = cluster.brokers.map(({ broker }) => broker!.replicas.partition('t', 0)!.log.logStartOffset)
  assert.deepEqual(new Set(starts), new Set([log().logStartOffset]))
})
