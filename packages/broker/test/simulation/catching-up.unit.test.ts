import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, errorCode, fetch } from '@vivarium/kafka-protocol'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { CatchUpBudget } from '../../src/replication/catch-up-budget.ts'
import { clusterWithOrders, createTopic } from './orders.ts'

const mb = 1024 * 1024

/**
 * The slowest round trip and the throughput of a follower that is far behind, once its budget has settled.
 */
function catchUpOver({ bytesPerMs, latencyMs }: { bytesPerMs: number; latencyMs: number }) {
  const budget = new CatchUpBudget()
  const trips: { bytes: number; ms: number }[] = []
  for (let nowMs = 0; trips.length < 200; ) {
    const bytes = Math.min(budget.bytes, 10 * mb)
    const ms = latencyMs + bytes / bytesPerMs
    budget.responded(bytes, nowMs)
    nowMs += ms
    budget.requested(nowMs)
    trips.push({ bytes, ms })
  }
  const settled = trips.slice(100)
  const sum = (key: 'bytes' | 'ms') => settled.reduce((total, trip) => total + trip[key], 0)
  return { slowestMs: Math.max(...settled.map(({ ms }) => ms)), bytesPerMs: sum('bytes') / sum('ms') }
}

test('catching up over a slow link keeps round trips short, and the link busy', () => {
  const { slowestMs, bytesPerMs } = catchUpOver({ bytesPerMs: 10_000, latencyMs: 1 })
  assert.ok(slowestMs < 100 && bytesPerMs > 9_500, `${slowestMs} ms, ${bytesPerMs} bytes/ms`)
})

test('over a fast link, fetch responses grow to their maximum size regardless of latency', () => {
  for (const latencyMs of [1, 250])
    assert.equal(catchUpOver({ bytesPerMs: mb, latencyMs }).slowestMs, latencyMs + 10)
})

test('a lagging follower’s partitions take turns in fetch responses, but records above the high watermark are always sent', async () => {
  const settings = { 'log.segment.bytes': 8 * mb, 'min.insync.replicas': 2 }
  const made = await clusterWithOrders(1, Array(4).fill([1, 3, 2]), settings)
  const { world, cluster, client } = made
  await createTopic(made, 'waiting', [[1, 2]])
  await during(world, 'it has stopped', cluster.brokers[1]!.shutDown())
  const value = 'x'.repeat(600_000)
  for (const index of [0, 1, 2, 3])
    assert.equal(
      await during(world, 'it is written', client.write(1, 'orders', index, value)),
      errorCode.NONE,
    )
  // With too few in-sync replicas, this record stays above the high watermark, like one that a producer waits
  // for.
  const { log, leaderEpoch } = cluster.brokers[0]!.broker!.replicas.partition('waiting', 0)!
  log.appendAsLeader(
    buildBatch({ records: [{ key: null, value: null, timestampMs: 1 }] }),
    leaderEpoch,
    'client',
  )
  await during(world, 'it is written', log.written())

  let session = { sessionId: 0, sessionEpoch: 0 }
  /**
   * Fetches as broker 2, from the given offsets of the first partitions. Resolves to the partitions with
   * records.
   */
  const fetchAt = async (offsets: Record<string, number[]>) => {
    const topics = Object.entries(offsets).map(([topic, all]) => ({
      topic,
      partitions: all.map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: mb })),
    }))
    const request = { replicaId: 2, maxWaitMs: 0, maxBytes: 10 * mb, ...session, topics }
    const { sessionId, responses } = (await during(world, 'it is read', client.ask(1, fetch, 11, request)))!
    session = { sessionId, sessionEpoch: session.sessionEpoch + 1 }
    return responses.flatMap(({ topic, partitions }) =>
      partitions.flatMap(one => (one.records?.length ? [`${topic}-${one.partitionIndex}`] : [])),
    )
  }
  assert.deepEqual(await fetchAt({ orders: [0, 0, 0, 0], waiting: [0] }), ['orders-0', 'waiting-0'])
  assert.deepEqual(await fetchAt({ orders: [1], waiting: [1] }), ['orders-1'])
})
