import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { until } from '../../test-support/src/until.ts'
import { startCluster } from '../../testing/src/index.ts'
import { Groups } from '../src/server/groups/groups.ts'

test('the dashboard shows the progress of a share group, and can reset it', async () => {
  await using servers = await startCluster()
  await servers.createTopic('mails')
  await servers.createTopic('dlq.mails')
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers, clientId: 'postman' })
  await using producer = new Producer(cluster)
  await producer.send(['a', 'b', 'c'].map(value => ({ topic: 'mails', value })))
  const groups = new Groups(cluster)
  const keepsDeadLetters = { 'errors.deadletterqueue.topic.name': 'dlq.mails' }
  await new Admin(cluster).alterConfigs({ type: 'group', name: 'postmen' }, keepsDeadLetters)
  const queue = new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'], startAt: 'earliest' })
  for await (const { accept } of queue) {
    const { state, members, partitions, givenUp } = await groups.describe('postmen')
    assert.deepEqual([state, members.map(({ clientId }) => clientId)], ['Stable', ['postman']])
    // A member that is busy for some seconds gives up its partitions, so the reader is checked below.
    const [{ oldestMs, reader: _, ...place }] = partitions as [(typeof partitions)[number]]
    assert.deepEqual(place, {
      topic: 'mails',
      partition: 0,
      committed: 0,
      position: 0,
      lag: 3,
      unknown: 0,
      end: 3,
    })
    assert.ok(oldestMs !== null && oldestMs <= Date.now())
    assert.deepEqual(givenUp, { mostAttempts: 5, topic: 'dlq.mails', letters: 0 })
    accept()
    break
  }
  const back = { topic: 'mails', to: 'earliest', at: 0, isPreview: false } as const
  assert.deepEqual(await groups.reset('postmen', back), [
    { topic: 'mails', partition: 0, from: 1, to: 0, jobs: { dropped: 0, repeated: 1, isExact: true } },
  ])
  for await (const { value, deliveries } of queue) {
    assert.deepEqual([`${value}`, deliveries], ['a', 1])
    break
  }
  await groups.delete('postmen')
  assert.deepEqual(await groups.list(), [])
})

test('the page shows who waits for the jobs of a partition', async () => {
  await using servers = await startCluster()
  await servers.createTopic('mails')
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers, clientId: 'postman' })
  const queue = new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'] })
  const working = queue.eachJob(() => {})
  const groups = new Groups(cluster)
  const reader = async () =>
    (await groups.list()).length === 0 ? null : (await groups.describe('postmen')).partitions[0]?.reader
  await until(
    async () => (await reader()) === 'postman',
    () => 'nobody reads the partition',
  )
  await queue.close()
  await working
})

test('the page names the job that fails, and finds the dead letters that workers have written', async () => {
  await using servers = await startCluster()
  for (const name of ['mails', 'attic', 'dlq.others']) await servers.createTopic(name)
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers, logger: false })
  await using producer = new Producer(cluster)
  await producer.send(Array.from({ length: 30 }, (_, n) => ({ topic: 'mails', value: `${n}` })))
  await producer.send({ topic: 'dlq.others', value: 'x', headers: [['__dlq.errors.group', 'others']] })
  await using queue = new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'] })
  const hanging = Promise.withResolvers<void>()
  void queue.eachJob(
    async ({ offset, deliveries, reject }) => {
      if (offset === 2) reject()
      if (offset !== 7) return
      if (deliveries === 1) throw new Error('a bad job')
      await hanging.promise
    },
    { deadLetters: 'attic', retryBackoffMs: 1 },
  )
  const groups = new Groups(cluster)
  const describe = async () => ((await groups.list()).length === 0 ? null : groups.describe('postmen'))
  await until(async () => {
    const group = await describe()
    return group?.partitions[0]?.lag === 1 && group.queue?.failingCount === 1
  })
  const { partitions, queue: jobs } = (await describe())!
  const job = { topic: 'mails', partition: 0, offset: 7, deliveries: 2, state: 'held' }
  assert.deepEqual(jobs, {
    oldest: [job],
    failing: [job],
    failingCount: 1,
    attempts: [{ attempt: 2, held: 1, released: 0 }],
    unknown: null,
  })
  assert.equal(partitions[0]!.committed, 7)
  assert.deepEqual(await groups.deadLetterTopics('postmen'), { topics: ['attic'] })
  hanging.resolve()
})
