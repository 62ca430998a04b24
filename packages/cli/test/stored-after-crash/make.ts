// node packages/cli/test/stored-after-crash/make.ts FILE
// Packs the data folder of a cluster whose brokers have all crashed, for stored-after-crash.thorough.test.ts. It holds
// the kinds of data that release 0.8 was the first to store.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Admin, JobQueue, Producer } from '@vivarium/kafka-client'
import { SharedConfig } from '@vivarium/zookeeper-client/recipes'
import { pack } from '../../../test-support/src/packed-folder.ts'
import { StoredCluster } from '../../../test-support/src/stored-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { allBrokers, failingJobs, sendAt, startCounting, valuesOf, vivarium } from './site.ts'

/** Stores six jobs. Job 1 is moved and replayed, job 2 keeps failing, and job 4 is only moved. */
async function storeQueue(cluster: StoredCluster): Promise<void> {
  await using producer = new Producer(cluster.kafka)
  await producer.send([0, 1, 2, 3, 4, 5].map(job => ({ topic: 'mails', value: `mail ${job}` })))
  await using queue = new JobQueue(cluster.kafka, { groupId: 'postmen', topics: ['mails'] })
  const done: number[] = []
  void queue.eachJob(
    ({ offset }) => {
      if ([1, 2, 4].includes(offset)) throw new Error('a bad job')
      done.push(offset)
    },
    { retryBackoffMs: 200 },
  )
  await until(async () => done.length === 3 && `${await failingJobs(cluster)}` === '1,2,4')
  await vivarium(cluster, 'queues move-job postmen --job mails-0@1')
  await vivarium(cluster, 'replay dlq.mails')
  await vivarium(cluster, 'queues move-job postmen --job mails-0@4')
  await until(() => done.includes(6))
}

/** Leaves a window that has ended two days before the stream time. */
async function storeWindows(cluster: StoredCluster, folder: string): Promise<void> {
  await sendAt(cluster, 0, { topic: 'countries', key: 'ann', value: 'de' })
  await using _ = await startCounting(cluster, folder)
  for (const [earlier, hour] of [1, 1, 50, 51].entries()) {
    await sendAt(cluster, hour, { topic: 'visits', key: 'ann', value: '/home' })
    await until(async () => (await valuesOf(cluster, 'counts')).length > earlier)
  }
}

async function storeSettings({ zookeeper }: StoredCluster): Promise<void> {
  await using config = await SharedConfig.open(zookeeper, '/billing', { batchSize: 10, isOpen: true })
  await config.set({ batchSize: 20 })
  await until(() => zookeeper.exists('/billing.setting-types'))
}

async function fillAndCrash(folder: string): Promise<void> {
  await using cluster = await StoredCluster.start(folder, { brokers: allBrokers })
  const names = ['orders', 'mails', 'countries', 'visits', 'counts']
  await new Admin(cluster.kafka).createTopics(
    names.map(name => ({ name, partitions: 1, replicationFactor: 3 })),
  )
  await storeQueue(cluster)
  await storeWindows(cluster, folder)
  await storeSettings(cluster)
  await using producer = new Producer(cluster.kafka)
  for (const value of ['first', 'second', 'last before the crash'])
    await producer.send({ topic: 'orders', value })
}

/** The partitions wait for the other replicas, so the graceful shutdown must remember the crash. */
async function restartOneBroker(folder: string): Promise<void> {
  await using cluster = await StoredCluster.start(folder, { brokers: [1] })
  await until(async () => {
    const { data } = await cluster.zookeeper.getData('/kafka/brokers/topics/orders/partitions/0/state')
    return JSON.parse(String(data)).leader === -1
  })
  await cluster.stop()
}

await using folder = await mkdtempDisposable(join(tmpdir(), 'stored-after-crash-'))
await fillAndCrash(folder.path)
await restartOneBroker(folder.path)
assert.ok(existsSync(join(folder.path, 'broker-1', '.crashed')))
const recoveryPoints = join(folder.path, 'broker-2', 'recovery-point-offset-checkpoint')
assert.match(await readFile(recoveryPoints, 'utf8'), /^#journal /m)
await writeFile(process.argv[2]!, await pack(folder.path, null))
