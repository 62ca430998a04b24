import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BrokersRecord } from '@vivarium/monitor'
import { clusterSeries, topicSeries } from '../src/server/history/series.ts'
import { LiveState } from '../src/server/live/live-state.ts'
import { skewOf } from '../src/server/topics/usage.ts'

/** A sample at a second. `records` by topic; each has 100 bytes, and was a batch that took 2 ms. */
function sample(
  second: number,
  records: Record<string, number>,
  { sinceMs = 0, omitted = 0, bytesIn = 0, isUp = true } = {},
) {
  const topics = Object.entries(records).map(([topic, count]) => ({
    topic,
    records: count,
    bytesIn: count * 100,
    bytesOut: 0,
    sizeBytes: count * 100,
    batches: count,
    acknowledgeSeconds: count / 500,
  }))
  const brokers = [{ id: 1, isUp, produceMs: 3, counters: { bytesIn } }]
  return {
    ts: second * 1000,
    written: 0,
    brokers,
    traffic: { sinceMs, hasBytes: true, topics, omitted },
  } as BrokersRecord
}

test('a topic has no traffic before it enters the samples and after it has left them, and keeps its size', () => {
  const samples = [
    sample(0, {}),
    sample(10, {}),
    sample(20, { t: 500 }),
    sample(30, { t: 1_500 }),
    sample(40, {}),
  ]
  const { values, hasTraffic } = topicSeries(samples, 't')
  assert.deepEqual(values, {
    recordsIn: [0, 50, 100, 0],
    bytesIn: [0, 5_000, 10_000, 0],
    bytesOut: [0, 0, 0, 0],
    sizeBytes: [null, 50_000, 150_000, 150_000],
    produceMs: [null, 2, 2, null],
  })
  assert.deepEqual([hasTraffic, topicSeries(samples, 'idle').hasTraffic], [true, false])
})

test('unknown traffic is a gap, not zero: after a restart of the monitor, and beside too many busier topics', () => {
  const later = { sinceMs: 1 }
  const samples = [
    sample(0, { t: 90 }),
    sample(10, {}, later),
    sample(20, { t: 10 }, later),
    sample(30, {}, { ...later, omitted: 1 }),
  ]
  assert.deepEqual(topicSeries(samples, 't').values.recordsIn, [null, 1, null])
})

test('a broker’s lines have gaps while it is down, when it has restarted, and while the monitor was down', () => {
  const at = (second: number, bytesIn: number, isUp = true) => sample(second, {}, { bytesIn, isUp })
  const samples = [at(0, 0), at(10, 500), at(20, 0, false), at(30, 900), at(40, 10), at(50, 20), at(900, 30)]
  const { bytesIn, produceMs } = clusterSeries(samples, 0, () => true).brokers[0]!.values
  assert.deepEqual(bytesIn, [50, null, null, null, 1, null])
  assert.deepEqual(produceMs, [3, null, 3, 3, 3, null])
})

test('the busiest topics are those that the user may see', () => {
  const samples = [sample(0, { a: 900 }), sample(10, { a: 910, b: 50, secret: 99 })]
  assert.deepEqual(clusterSeries(samples, 0, name => name !== 'secret').busiest, [
    { topic: 'b', recordsPerSecond: 5, bytesPerSecond: 500 },
    { topic: 'a', recordsPerSecond: 1, bytesPerSecond: 100 },
  ])
})

test('the live state keeps the traffic of a quarter of an hour, and sends none of it to browsers', () => {
  const state = new LiveState('c', [])
  for (let second = 0; second < 3_600; second += 60) state.setBrokers(sample(second, { secret: second }))
  assert.equal(state.recentBrokers.length, 16)
  assert.doesNotMatch(JSON.stringify([state.snapshot(0), state.takeUpdate(0)]), /secret/)
})

test('a topic is skewed if one partition has three times the records of the others, and more than a few', () => {
  assert.deepEqual(skewOf([40, 920, 40]), { partition: 1, share: 0.92 })
  for (const counts of [[5_000], [0, 0], [20, 0, 0], [500, 300, 200]])
    assert.equal(skewOf(counts), null, `${counts}`)
})

test('availability is the fraction of successful canary checks, ignoring the interval of a monitor restart', () => {
  const samples = [
    [0, 0],
    [10, 0],
    [20, 5],
    [4, 0],
  ].map(([checks, failures], at) => ({ ts: at * 6_000, canary: { checks, failures } }))
  assert.deepEqual(clusterSeries(samples as never, 6_000, () => true).availability, {
    overall: 0.75,
    values: [1, 0.5, null],
  })
})

test('the write rate is unknown between the samples of two runs of the monitor', () => {
  const samples = [
    { ...sample(0, {}), written: 0, writtenSinceMs: 1 },
    { ...sample(10, {}), written: 2_880, writtenSinceMs: 2 },
    { ...sample(20, {}), written: 2_900, writtenSinceMs: 2 },
  ]
  assert.deepEqual(clusterSeries(samples, 10_000, () => true).values.recordsIn, [null, 2])
  const state = new LiveState('c', [])
  for (const record of samples) state.setBrokers(record)
  assert.deepEqual(state.charts().throughput, [{ ts: 20_000, recordsPerSecond: 2 }])
})
