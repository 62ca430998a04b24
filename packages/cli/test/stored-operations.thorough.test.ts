// stored-operations/make.ts describes the contents of the samples.
import assert from 'node:assert/strict'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Producer } from '@vivarium/kafka-client'
import { unpack } from '../../test-support/src/packed-folder.ts'
import { ServerProcess, sourceFlags } from '../../test-support/src/server-process.ts'
import { StoredCluster } from '../../test-support/src/stored-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import { valuesOf, vivarium } from './stored-after-crash/site.ts'
import { keepsTopics, loneBroker } from './stored-operations/settings.ts'

async function unpacked(sample: string) {
  const folder = await mkdtempDisposable(join(tmpdir(), 'stored-operations-'))
  await unpack(await readFile(new URL(`stored-operations/${sample}.json.gz`, import.meta.url)), folder.path)
  return folder
}

async function assertOrders(cluster: StoredCluster, values: readonly string[]): Promise<void> {
  const admin = new Admin(cluster.kafka)
  assert.deepEqual(await valuesOf(cluster, 'orders'), values)
  const [limit] = await admin.describeConfigs({ type: 'topic', name: 'orders' }, ['max.message.bytes'])
  assert.equal(limit!.value, '5000')
  const [committed] = await admin.listConsumerGroupOffsets('billing')
  assert.deepEqual([committed?.topic, committed?.offset], ['orders', 1])
}

test('a topic that commit ceadb523 has kept is undeleted, and its drained broker gets no replicas', async () => {
  await using folder = await unpacked('undelete-and-drain-ceadb523')
  await using cluster = await StoredCluster.start(folder.path, keepsTopics)
  await vivarium(cluster, 'undelete orders')
  await assertOrders(cluster, ['first', 'second'])
  await new Admin(cluster.kafka).createTopics([{ name: 'later', partitions: 2, replicationFactor: 1 }])
  const { partitions } = await cluster.kafka.topic('later')
  assert.deepEqual(
    partitions.map(({ replicas }) => replicas),
    [[1], [1]],
  )
})

test('a mirror of commit 2328e724 goes on where it has stopped, and is promoted', async t => {
  await using folder = await unpacked('mirror-2328e724')
  await using source = await StoredCluster.start(join(folder.path, 'source'), loneBroker)
  await using target = await StoredCluster.start(join(folder.path, 'target'), loneBroker)
  await assertOrders(target, ['first', 'second'])
  await using producer = new Producer(source.kafka)
  await producer.send({ topic: 'orders', value: 'third' })
  const addresses = ['--source', source.bootstrapServers, '--bootstrap-server', target.bootstrapServers]
  const bin = join(import.meta.dirname, '../src/bin.ts')
  const mirror = new ServerProcess(process.execPath, [...sourceFlags, bin, 'mirror', ...addresses])
  t.after(() => mirror.stop())
  await until(
    async () => (await valuesOf(target, 'orders')).length > 2,
    () => mirror.output,
  )
  await mirror.stop('SIGTERM')
  await vivarium(target, `mirror promote --source ${source.bootstrapServers}`)
  await assertOrders(target, ['first', 'second', 'third'])
})
