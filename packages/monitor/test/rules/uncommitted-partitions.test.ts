import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  encodeStored,
  fetch,
  joinGroup,
  syncGroup,
} from '@vivarium/kafka-protocol'
import { nodeClock } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { GroupScraper } from '../../src/collect/kafka/group-scraper.ts'
import type { GroupRecord } from '../../src/records.ts'

/** Joins as a member that reads nothing, and never looks for new partitions. */
async function join(
  cluster: Cluster,
  groupId: string,
  assignor: string,
  partitions: number[],
  sessionTimeoutMs = 120_000,
) {
  const [broker] = cluster.brokers.keys()
  const metadata = encodeStored(consumerProtocolSubscription, 0, { topics: ['orders'] })
  const request = {
    groupId,
    sessionTimeoutMs,
    rebalanceTimeoutMs: 1_000,
    memberId: '',
    protocolType: 'consumer',
    protocols: [{ name: assignor, metadata }],
  }
  const { memberId, generationId } = await cluster.broker(broker!, joinGroup, request, { versions: [2, 3] })
  const assignment = encodeStored(consumerProtocolAssignment, 0, {
    assignedPartitions: [{ topic: 'orders', partitions }],
  })
  const assignments = [{ memberId, assignment }]
  const { errorCode } = await cluster.broker(
    broker!,
    syncGroup,
    { groupId, generationId, memberId, assignments },
    { versions: [1, 3] },
  )
  assert.equal(errorCode, 0)
}

test('records in a partition without a committed offset count as lag only if the group should have read them', async () => {
  await using servers = await startCluster()
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await using producer = new Producer(cluster)
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'orders', partitions: 3, replicationFactor: 1 }])
  const produce = (count: number) =>
    producer.send(Array.from({ length: count }, () => ({ topic: 'orders', partition: 1, value: 'x' })))
  await produce(900)
  for (const id of ['unaware', 'choosy', 'manual', 'assigned'])
    await admin.alterConsumerGroupOffsets(id, [{ topic: 'orders', partition: 0, offset: 0 }])
  await join(cluster, 'unaware', 'range', [0])
  await join(cluster, 'choosy', 'custom', [0])
  await join(cluster, 'assigned', 'range', [0, 1, 2])
  await join(cluster, 'never-commits', 'range', [0, 1, 2])
  let aheadMs = 0
  const clock = { ...nodeClock, monotonicMs: () => nodeClock.monotonicMs() + aheadMs }
  let last: GroupRecord[] = []
  const halfAnHour = async () => {
    // Each half hour has a new monitor, which knows only the last samples.
    const scraper = new GroupScraper('here', cluster, clock, { known: last })
    for (let minutes = 0; minutes < 30; minutes += 5, aheadMs += 5 * 60_000)
      last = (await scraper.scrape()).groups
    return Object.fromEntries(
      last.map(({ group, lag, unknown = 0, verdict }) => [group, [verdict, lag, unknown]]),
    )
  }
  const quiet = (unknown: number) => ['keeping-up', 0, unknown]
  const innocent = (unknown: number) => ({
    choosy: quiet(unknown),
    manual: quiet(unknown),
    'never-commits': quiet(unknown),
  })
  assert.deepEqual(await halfAnHour(), { ...innocent(900), unaware: ['stuck', 900, 0], assigned: quiet(900) })
  await produce(7)
  assert.deepEqual(await halfAnHour(), {
    ...innocent(907),
    unaware: ['stuck', 907, 0],
    assigned: ['stuck', 7, 900],
  })
})

test('a group that has stopped fetching before its first commit is stuck, and one that fetches on is not', async () => {
  await using servers = await startCluster()
  const connect = (clientId: string) => new Cluster({ bootstrapServers: servers.bootstrapServers, clientId })
  await using cluster = connect('monitor')
  await using hangs = connect('hangs')
  await using works = connect('works')
  await using producer = new Producer(cluster)
  await new Admin(cluster).createTopics([{ name: 'orders', partitions: 1, replicationFactor: 1 }])
  await producer.send(Array.from({ length: 9 }, () => ({ topic: 'orders', value: 'x' })))
  const fetchWith = (client: Cluster) => client.any(fetch, { maxWaitMs: 0, minBytes: 0, topics: [] })
  for (const [groupId, client] of Object.entries({ hangs, works })) {
    await client.refresh(['orders'])
    // This also waits until the group has a coordinator.
    assert.deepEqual(await new Admin(client).listConsumerGroupOffsets(groupId), [])
    await fetchWith(client)
    await join(client, groupId, 'range', [0], 1_000_000)
  }
  await servers.elapse(70_000)
  await fetchWith(works)
  let aheadMs = 0
  const clock = { ...nodeClock, monotonicMs: () => nodeClock.monotonicMs() + aheadMs }
  const scraper = new GroupScraper('here', cluster, clock, {})
  const verdicts = async () => {
    const { groups } = await scraper.scrape()
    return Object.fromEntries(groups.map(({ group, verdict, lag }) => [group, [verdict, lag]]))
  }
  for (; aheadMs < 15 * 60_000; aheadMs += 5 * 60_000) await verdicts()
  assert.deepEqual(await verdicts(), { hangs: ['stuck', 9], works: ['keeping-up', 0] })
  await fetchWith(hangs)
  assert.equal((await verdicts()).hangs![1], 0)
})
