import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteRecords, errorCode } from '@vivarium/kafka-protocol'
import { leaderIn, range, readAll, recordCount, tieredTopic } from './tiered-topic.ts'

for (const lost of ['the log', 'the log and the list of segments'] as const)
  test(`when ${lost} is lost, the segments stay until retention removes them, and are reported`, async () => {
    const site = await tieredTopic(1)
    const { world, cluster, store, client, run, write, log, configure, problems, metric } = site
    await world.pass(2_000)
    const before = new Map(store.objects)
    if (lost === 'the log') {
      const broker = cluster.brokers[leaderIn(cluster)!.id - 1]!
      broker.kill()
      world.machine(broker.host).disk.replace('/kafka')
      broker.boot()
      await world.until('it leads again', 60_000, () => leaderIn(cluster) !== null)
    } else await site.loseDisks()
    await world.until('it is reported', 20_000, () => /vivarium restore --topic t --dry-run/.test(problems()))
    assert.equal(metric('vivarium_remote_storage_orphaned_segments'), before.size / 3)

    // New records take the same offsets, and are copied, read and deleted on their own.
    await write(recordCount + 20)
    await world.until('they are copied', 60_000, () => log().localLogStartOffset > recordCount)
    assert.deepEqual(await readAll(site), range(0, recordCount + 20))
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: -1 }] }]
    await run(client.ask(leaderIn(cluster)!.id, deleteRecords, 2, { topics, timeoutMs: 2_000 }))
    const leader = cluster.brokers[leaderIn(cluster)!.id - 1]!
    await run(leader.shutDown())
    leader.boot()
    await world.until('they are deleted', 60_000, () => store.objects.size <= before.size)
    await world.pass(5_000)
    assert.deepEqual(store.objects, before)

    await configure({ 'retention.ms': '1000' })
    await world.until('the orphans expire', 20_000, () => store.objects.size === 0)
    await world.pass(1_000)
    assert.doesNotMatch(problems(), /restore/)
  })

test('deleting a topic removes the segments that its lost log had', async () => {
  const { world, client, run, store, loseDisks, problems } = await tieredTopic()
  await loseDisks()
  await world.until('they are found', 20_000, () => /restore/.test(problems()))
  assert.equal(await run(client.remove((await run(client.controller()))!, 't')), errorCode.NONE)
  await world.until('all objects are gone', 60_000, () => store.objects.size === 0)
})

test('a log keeps its remote records when only the list of segments is lost', async () => {
  const site = await tieredTopic(1)
  const { world, cluster, log, problems } = site
  for (const broker of cluster.brokers) await site.run(broker.shutDown())
  for (const broker of cluster.brokers) {
    for (const index of [0, 1])
      world.machine(broker.host).disk.replace(`/kafka/__remote_log_metadata-${index}`)
    broker.boot()
  }
  await world.pass(15_000)
  assert.equal(log().logStartOffset, 0)
  assert.deepEqual(await readAll(site), range(0, recordCount))
  assert.doesNotMatch(problems(), /restore/)
})
