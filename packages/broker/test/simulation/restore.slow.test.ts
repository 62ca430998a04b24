import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  BatchCursor,
  describeRemoteLogs,
  errorCode,
  offsetForLeaderEpoch,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import { assertReads, create, restore } from './restoring.ts'
import { leaderIn, range, tieredTopic } from './tiered-topic.ts'

test('after all disks are lost, a partition gets its records back, with their offsets and leader epochs', async () => {
  const site = await tieredTopic()
  const { world, cluster, client, run, store, log, write, problems } = site
  await world.pass(2_000)
  const [end, before] = [log().remoteEndOffset, new Map(store.objects)]
  await site.loseDisks()
  assert.deepEqual(await restore(site, 't'), ['NONE', end])
  assert.deepEqual(store.objects, before)
  // A consumer validates its committed offset like this.
  const topics = [{ topic: 't', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] }]
  const answer = await run(
    client.ask(leaderIn(cluster)!.id, offsetForLeaderEpoch, 4, { replicaId: -1, topics }),
  )
  assert.equal(answer!.topics[0]!.partitions[0]!.endOffset, end)
  await write(30)
  await world.until('new records are copied', 20_000, () => log().localLogStartOffset > end)
  assert.doesNotMatch(problems(), /restore/)
  await assertReads(site, 't', range(0, end + 30))
})

test('a new topic gets copies in its own leader epoch, which outlive the source', async () => {
  const site = await tieredTopic()
  const { world, cluster, client, run, store, log, write } = site
  const leader = cluster.brokers[leaderIn(cluster)!.id - 1]!
  await run(leader.shutDown())
  leader.boot()
  await world.pass(10_000)
  await write(30)
  await world.pass(3_000)
  const [end, before] = [log().remoteEndOffset, new Map(store.objects)]
  await create(site, 'copy')
  assert.deepEqual(await restore(site, 'copy'), ['NONE', end])
  for (const [name, object] of before) assert.equal(store.objects.get(name), object)
  for (const [name, object] of store.objects)
    if (/^copy-.*\.log$/.test(name))
      for (const batch = new BatchCursor(object); batch.next(); ) assert.equal(batch.partitionLeaderEpoch, 0)
  assert.equal(await run(client.remove((await run(client.controller()))!, 't')), errorCode.NONE)
  await world.until('the source is gone', 60_000, () =>
    [...store.objects.keys()].every(name => name.startsWith('copy-')),
  )
  await assertReads(site, 'copy', range(0, end))
})

test('only an empty partition is filled, even if a producer comes during the copy', async () => {
  const site = await tieredTopic()
  const { world, cluster, client, run, store } = site
  await world.pass(2_000)
  assert.equal((await restore(site, 't'))[0], 'POLICY_VIOLATION')
  await create(site, 'copy')
  const { id } = leaderIn(cluster, 'copy')!
  const copies = () => [...store.objects.keys()].filter(name => name.startsWith('copy-')).length
  const produce = async () => void (copies() > 3 && (await run(client.write(id, 'copy', 0, 'new'))))
  assert.equal((await restore(site, 'copy', produce))[0], 'POLICY_VIOLATION')
  await world.until('the copies are removed', 30_000, () => copies() === 0)
  assert.equal(leaderIn(cluster, 'copy')!.partition.log.localLogStartOffset, 0)
})

test('a restore that loses its leader or its store can be repeated, and leaves nothing behind', async () => {
  const site = await tieredTopic()
  const { world, cluster, store, log } = site
  await world.pass(2_000)
  const [end, objectCount] = [log().remoteEndOffset, store.objects.size]
  await create(site, 'copy')
  store.faultOf = (operation, name) => (operation === 'put' && /^copy-.*0030-/.test(name) ? 'refused' : null)
  assert.equal((await restore(site, 'copy'))[0], 'KAFKA_STORAGE_ERROR')
  store.heal()
  await world.until('the copies are removed', 30_000, () => store.objects.size === objectCount)
  const leader = cluster.brokers[leaderIn(cluster, 'copy')!.id - 1]!
  let isKilled = false
  const killOnce = async () => {
    if (isKilled || store.objects.size < objectCount + 4) return
    isKilled = true
    leader.kill()
    await world.until('another broker leads', 20_000, () => leaderIn(cluster, 'copy') !== null)
    leader.boot()
    await world.pass(10_000)
  }
  assert.deepEqual([await restore(site, 'copy', killOnce), isKilled], [['NONE', end], true])
  await world.until('there is one copy of each object', 30_000, () => store.objects.size === 2 * objectCount)
  await assertReads(site, 'copy', range(0, end))
})

test('a name that is not a topic’s never reaches the store', async () => {
  const { client, run } = await tieredTopic(1)
  const answer = await run(
    client.ask(1, describeRemoteLogs, 0, { topic: '../t', topicId: ZERO_UUID, partition: 0 }),
  )
  assert.equal(answer!.errorCode, errorCode.INVALID_TOPIC_EXCEPTION)
})
