import assert from 'node:assert/strict'
import { truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { buildBatch, errorCode, fetch, produce } from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'

const options = { timeoutMs: 15_000 }

test('reads of a segment that another program has truncated fail, and the segment is reported as damaged', async () => {
  await using cluster = await InspectableCluster.start(1)
  await cluster.createTopic('orders')
  const address = cluster.address(0)
  const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(90_000), timestampMs: 1 }] })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  for (let written = 0; written < 10; written++) {
    const { responses } = await cluster.client.requestTo(
      address,
      produce,
      9,
      { acks: -1, ...options, topicData },
      options,
    )
    assert.equal(responses[0]!.partitionResponses[0]!.errorCode, errorCode.NONE)
  }
  const topics = [
    { topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 2_000_000 }] },
  ]
  const read = () =>
    cluster.client.requestTo(
      address,
      fetch,
      11,
      { replicaId: -1, maxWaitMs: 0, minBytes: 1, topics },
      options,
    )

  await truncate(join(cluster.folder, 'broker-0/orders-0/00000000000000000000.log'), 300_000)
  await assert.rejects(read(), /closed the connection/)
  await until(
    async () => {
      await read().catch(() => null)
      return /ERROR Offsets 3-9 of orders-0 are damaged/.test(cluster.log())
    },
    () => cluster.log(),
  )
  assert.equal((await read()).responses[0]!.partitions[0]!.records!.length, 3 * records.length)
})
