import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { errorCode, fetch, listOffsets } from '@vivarium/kafka-protocol'
import { until } from '../../brokers.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { classpath, without } from '../../peers.ts'
import { pathOf, Worker } from '../../programs.ts'
import { bucketSettings, openBucket, startSeaweed } from './bucket.ts'
import { TroubledStore } from './troubled-store.ts'

const skip = without('apache-3.9', 'seaweedfs')
const recordCount = 8_000
const batchCount = 500
const earliestLocalOffset = -4

test('a bucket that is slow, fails and goes down loses no record, and keeps no object of a deleted topic', {
  skip,
}, async () => {
  await using parts = new AsyncDisposableStack()
  const endpoint = await startSeaweed(parts)
  const store = await openBucket(endpoint)
  const troubled = parts.use(await TroubledStore.before(endpoint))
  const broker = parts.use(await LoneBroker.start('ours', bucketSettings(troubled.address, 1)))
  const cluster = parts.use(new Cluster({ bootstrapServers: broker.address }))
  const configs = {
    'remote.storage.enable': 'true',
    'segment.bytes': '1000000',
    'local.retention.bytes': '0',
  }
  await new Admin(cluster).createTopics([{ name: 'orders', partitions: 1, replicationFactor: 1, configs }])
  const producer = new Producer(cluster)
  const values = Array.from({ length: recordCount }, (_, at) => `${at}:`.padEnd(1_000, String(at)))
  const write = async (from: number, to: number) => {
    for (let at = from; at < to; at += batchCount)
      await producer.send(
        values.slice(at, at + batchCount).map(value => ({ topic: 'orders', key: null, value })),
      )
  }
  const reachesBucket = (offset: number) =>
    until(
      async () => (await localStart(cluster)) > offset,
      () => `segments stay on the disk: ${JSON.stringify(troubled.counts)}\n${broker.output}`,
    )

  await write(0, recordCount / 2)
  await reachesBucket(recordCount * 0.3)

  troubled.isDown = true
  await write(recordCount / 2, recordCount)
  // Consumers get no records and no error, so they fetch again.
  assert.deepEqual(await readAt(cluster, 0), { errorCode: errorCode.NONE, sizeBytes: 0 })
  const reader = ['-Xmx128m', '-cp', classpath('apache-3.9'), pathOf('programs/Reader.java')]
  const worker = parts.use(new Worker('java', [...reader, broker.address, 'orders', 'readers']))
  const reportsFailure = () =>
    /Segments stay on local disk, because remote storage failed/.test(broker.output)
  await until(reportsFailure, () => `the broker does not report the failure:\n${broker.output}`)
  // Segments that were copied before may still leave the disk.
  assert.ok((await localStart(cluster)) <= recordCount / 2)
  troubled.isDown = false

  await reachesBucket(recordCount * 0.8)
  await until(
    () => worker.lines.length >= recordCount,
    () => `${worker.lines.length} records were read`,
  )
  // The reader prints the time of arrival after each value.
  assert.deepEqual(
    worker.lines.map(line => line.slice(0, line.lastIndexOf(' '))),
    values,
  )
  assert.ok((await store.list('orders-')).length > 10)
  await new Admin(cluster).deleteTopics(['orders'])
  const isGone = async () => (await store.list('orders-')).length === 0
  await until(isGone, () => `objects are left:\n${broker.output}`)
})

async function localStart(cluster: Cluster): Promise<number> {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: earliestLocalOffset }]
  const answer = await cluster.any(listOffsets, { replicaId: -1, topics: [{ name: 'orders', partitions }] })
  return answer.topics[0]!.partitions[0]!.offset
}

async function readAt(cluster: Cluster, fetchOffset: number) {
  const partition = { partition: 0, currentLeaderEpoch: -1, fetchOffset, partitionMaxBytes: 100_000 }
  const answer = await cluster.any(fetch, {
    replicaId: -1,
    maxWaitMs: 100,
    minBytes: 1,
    maxBytes: 100_000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: 'orders', partitions: [partition] }],
  })
  const { errorCode: code, records } = answer.responses[0]!.partitions[0]!
  return { errorCode: code, sizeBytes: records?.length ?? 0 }
}
