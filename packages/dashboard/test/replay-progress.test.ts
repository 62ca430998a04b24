import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { startCluster } from '../../testing/src/index.ts'
import { ReplayProgress } from '../src/server/records/replay-progress.ts'

test('a replay remembers any selection of letters, however scattered, and only for their topic and target', async () => {
  await using servers = await startCluster()
  await servers.createTopic('letters')
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  const load = (target: string | null = null) => ReplayProgress.load(cluster, 'letters', target)
  let offset = 0
  const scattered = Array.from({ length: 6_000 }, (_, n) => {
    offset += 2 + ((n * n * 7_919) % 9_973)
    return { partition: 0, offset }
  })
  await (await load()).note(scattered.slice(0, 4_000))
  await (await load()).note(scattered.slice(4_000))
  const progress = await load()
  assert.ok(scattered.every(letter => progress.has(letter)))
  assert.ok(!scattered.some(letter => progress.has({ ...letter, offset: letter.offset + 1 })))
  const admin = new Admin(cluster)
  assert.ok((await admin.listGroups()).length > 1, 'one page was enough')
  assert.equal((await load('archive')).has(scattered[0]!), false)
  await admin.deleteTopics(['letters'])
  await servers.createTopic('letters')
  await cluster.refresh(['letters'])
  assert.equal((await load()).has(scattered[0]!), false)
})
