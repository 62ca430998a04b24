import assert from 'node:assert/strict'
import { test } from 'node:test'
import { consumerLag, zookeeperMetrics } from '../../src/monitoring/index.ts'

test('a metric is a number, however large', () => {
  const bytes = Buffer.from(JSON.stringify({ ts: 5, values: { min_latency: 2 ** 63 } }))
  assert.equal(zookeeperMetrics.value.deserialize(bytes, 0, bytes.length).values.min_latency, 2 ** 63)
})

test('the event time is that of the sample, or that of the record for a deleted group', () => {
  const sample = { ts: 5, cluster: 'c', group: 'g', members: 1, lag: 0 }
  assert.deepEqual([consumerLag.timeOf!(sample, 'g', 9), consumerLag.timeOf!(null, 'g', 9)], [5, 9])
})
