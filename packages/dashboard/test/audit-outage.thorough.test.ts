import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { silentLog } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { until } from '../../test-support/src/until.ts'
import { Audit } from '../src/server/users/audit.ts'
import { auditTopic } from '../src/server/users/user.ts'

test('the audit log shows the entries that wait for Kafka, stores them later, and says if it cannot be read', async () => {
  await using servers = await startCluster({ brokers: 2 })
  await using cluster = new Cluster({
    bootstrapServers: servers.bootstrapServers,
    logger: false,
    retryForMs: 5_000,
  })
  const configs = { 'min.insync.replicas': '2' }
  await new Admin(cluster).createTopics([{ name: auditTopic, partitions: 1, replicationFactor: 2, configs }])
  const failed = Promise.withResolvers<void>()
  const audit = new Audit(cluster, null, {
    disk: nodeDisk,
    log: { ...silentLog, error: () => failed.resolve() },
  })
  await using _ = { [Symbol.asyncDispose]: () => audit.close() }
  const note = (ts: number, action: string) =>
    audit.note({ ts, person: 'anna', address: '', action, result: 'done' })
  const shown = async (search = '') =>
    (await audit.newest(search)).map(({ action, isUnstored }) => (isUnstored ? `${action}?` : action)).join()
  const [leader, follower] = (await cluster.topic(auditTopic)).partitions[0]!.replicas as [number, number]

  await servers.broker(follower).stop()
  await until(async () => (await cluster.refresh([auditTopic]))[0]!.partitions[0]!.isr.length === 1)
  note(1, 'first')
  note(2, 'second')
  await failed.promise
  assert.equal(await shown(), 'second?,first?')
  assert.equal(await shown('first'), 'first?')

  await servers.broker(follower).start()
  // An attempt that times out may store its entry all the same.
  await until(
    async () => /^(second,)+first(,first)*$/.test(await shown()),
    'the entries are not stored',
    120_000,
  )

  for (const id of [follower, leader]) await servers.broker(id).stop()
  await assert.rejects(shown(), /The newest entries are missing here, because Kafka fails/)
})
