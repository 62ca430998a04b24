// node packages/cli/test/stored-operations/make.ts undelete-and-drain|mirror FILE CLONE
// Packs the data that the servers and commands in CLONE have written, for stored-operations.thorough.test.ts.
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Admin, Producer } from '@vivarium/kafka-client'
import { pack } from '../../../test-support/src/packed-folder.ts'
import { startInClone } from '../../../test-support/src/server-process.ts'
import { StoredCluster } from '../../../test-support/src/stored-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { valuesOf } from '../stored-after-crash/site.ts'
import { keepsTopics, loneBroker } from './settings.ts'

const [sample, file, clone] = process.argv.slice(2) as [keyof typeof samples, string, string]

async function storeOrders({ kafka }: StoredCluster): Promise<void> {
  const admin = new Admin(kafka)
  const configs = { 'max.message.bytes': '5000' }
  await admin.createTopics([{ name: 'orders', partitions: 1, replicationFactor: 1, configs }])
  await using producer = new Producer(kafka)
  await producer.send(['first', 'second'].map(value => ({ topic: 'orders', value })))
  await admin.alterConsumerGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }])
}

/** Broker 2 is drained, and the topic `orders` is deleted and kept. */
async function storeUndeleteAndDrain(folder: string): Promise<void> {
  await using cluster = await StoredCluster.start(folder, { ...keepsTopics, clone })
  await storeOrders(cluster)
  const drain = startInClone(clone, 'cli', ['drain', '2', '--bootstrap-server', cluster.bootstrapServers])
  await until(() => drain.hasExited)
  console.log(drain.output)
  await new Admin(cluster.kafka).deleteTopics(['orders'])
  await until(async () => (await cluster.zookeeper.exists('/kafka/brokers/topics/orders')) === null)
  await cluster.stop()
}

/** A mirror has copied the topic `orders` and the offset of its group. */
async function storeMirror(folder: string): Promise<void> {
  await using source = await StoredCluster.start(join(folder, 'source'), { ...loneBroker, clone })
  await using target = await StoredCluster.start(join(folder, 'target'), { ...loneBroker, clone })
  await storeOrders(source)
  const addresses = ['--source', source.bootstrapServers, '--bootstrap-server', target.bootstrapServers]
  const mirror = startInClone(clone, 'cli', ['mirror', ...addresses])
  try {
    await until(
      async () => (await new Admin(target.kafka).listConsumerGroupOffsets('billing')).length > 0,
      () => mirror.output,
    )
    await until(async () => (await valuesOf(target, 'orders')).length === 2)
  } finally {
    await mirror.stop('SIGTERM')
  }
  await Promise.all([source.stop(), target.stop()])
}

const samples = { 'undelete-and-drain': storeUndeleteAndDrain, mirror: storeMirror }

await using folder = await mkdtempDisposable(join(tmpdir(), 'stored-operations-'))
await samples[sample](folder.path)
await writeFile(file, await pack(folder.path, null))
