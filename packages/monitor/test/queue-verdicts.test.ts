import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { nodeClock } from '@vivarium/platform/node'
import { startCluster } from '../../testing/src/index.ts'
import { GroupScraper } from '../src/collect/kafka/group-scraper.ts'

test('a queue is stuck if its workers finish no job, and keeps up when they have finished all', async () => {
  await using servers = await startCluster()
  await servers.createTopic('mails')
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  await using producer = new Producer(cluster)
  await producer.send(['a', 'b', 'c'].map(value => ({ topic: 'mails', value })))
  let aheadMs = 0
  const scraper = new GroupScraper('here', cluster, {
    ...nodeClock,
    monotonicMs: () => nodeClock.monotonicMs() + aheadMs,
  })
  const look = async () => {
    const { groups } = await scraper.scrape()
    return groups.map(({ group, members, lag, verdict }) => ({ group, members, lag, verdict }))
  }

  const queue = new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'], startAt: 'earliest' })
  const hanging = Promise.withResolvers<void>()
  const first = Promise.withResolvers<void>()
  const loop = queue.eachJob(async () => {
    first.resolve()
    await hanging.promise
  })
  await first.promise
  assert.deepEqual(await look(), [{ group: 'postmen', members: 1, lag: 3, verdict: 'new' }])
  let found = await look()
  for (let minutes = 0; minutes < 30 && found[0]!.verdict !== 'stuck'; minutes++) {
    aheadMs += 60_000
    found = await look()
  }
  assert.deepEqual(found, [{ group: 'postmen', members: 1, lag: 3, verdict: 'stuck' }])

  hanging.resolve()
  await servers.untilCaughtUp('postmen')
  assert.deepEqual(await look(), [{ group: 'postmen', members: 1, lag: 0, verdict: 'keeping-up' }])
  await queue.close()
  await loop
})
