// stored-after-crash/make.ts describes the contents of the sample.
import assert from 'node:assert/strict'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, JobQueue } from '@vivarium/kafka-client'
import { unpack } from '../../test-support/src/packed-folder.ts'
import { StoredCluster } from '../../test-support/src/stored-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import { runCommand } from './run-command.ts'
import {
  allBrokers,
  failingJobs,
  sendAt,
  startCounting,
  valuesOf,
  vivarium,
} from './stored-after-crash/site.ts'

test('a cluster of 0.8.0 whose brokers have all crashed continues with all its data', async t => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'stored-after-crash-'))
  await unpack(await readFile(new URL('stored-after-crash/0.8.0.json.gz', import.meta.url)), folder.path)
  await using cluster = await StoredCluster.start(folder.path, { brokers: allBrokers })
  const admin = new Admin(cluster.kafka)

  await t.test('an offline partition gets a leader that has every record', async () => {
    assert.deepEqual(await valuesOf(cluster, 'orders'), ['first', 'second', 'last before the crash'])
  })

  await t.test('a topic with three replicas and no stored minimum needs two in sync', async () => {
    const { data } = await cluster.zookeeper.getData('/kafka/config/topics/orders')
    assert.equal(JSON.parse(String(data)).config['min.insync.replicas'], undefined)
    const [minimum] = await admin.describeConfigs({ type: 'topic', name: 'orders' }, ['min.insync.replicas'])
    assert.equal(minimum!.value, '2')
  })

  await t.test('a shared configuration has its values, types and defaults', async () => {
    const ensemble = cluster.zookeeperConnect.split('/')[0]!
    const argv = ['settings', '/billing', '--zookeeper', ensemble]
    const { stdout } = await runCommand('zk', argv, '', { isShortName: true })
    assert.match(stdout, /batchSize +number +20\nisOpen +boolean +\(default: true\)/)
  })

  await t.test('moved jobs stay finished, and a replay leaves out the letter that was sent', async () => {
    assert.deepEqual(await valuesOf(cluster, 'dlq.mails'), ['mail 1', 'mail 4'])
    assert.deepEqual(await failingJobs(cluster), [2])
    assert.equal(await vivarium(cluster, 'replay dlq.mails'), 'Sent 1 record to mails.\n')
    await using queue = new JobQueue(cluster.kafka, { groupId: 'postmen', topics: ['mails'] })
    const done: string[] = []
    void queue.eachJob(({ offset, value }) => void done.push(`${offset}: ${value}`))
    await until(() => done.length >= 2)
    assert.deepEqual(done.sort(), ['2: mail 2', '7: mail 4'])
  })

  await t.test(
    'a stream application refuses a table whose topic has another id than the stored one',
    async () => {
      await admin.deleteTopics(['countries'])
      await admin.createTopics([{ name: 'countries', partitions: 1 }])
      await assert.rejects(startCounting(cluster, folder.path), /'countries' was deleted and created again/)
    },
  )

  await t.test('the table keeps its row, and a window that ended two days ago counts on', async () => {
    await using _ = await startCounting(cluster, folder.path, ['recreated-tables'])
    await sendAt(cluster, 1, { topic: 'visits', key: 'ann', value: '/late' })
    await until(async () => (await valuesOf(cluster, 'counts')).length > 4)
    assert.deepEqual(await valuesOf(cluster, 'counts'), ['de 1', 'de 2', 'de 1', 'de 1', 'de 3'])
  })
})
