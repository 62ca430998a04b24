import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import type { Cluster, Producer } from '@vivarium/kafka-client'
import { Latencies } from './latencies.ts'

export interface ProducerLoad {
  topic: string
  count: number
  /** Stops at this time of `performance.now()`, even if records are left. */
  endMs?: number
  /** Returns the value of the next record. */
  value: (index: number) => Uint8Array
  /** Maximum records per second; Infinity for no limit. */
  recordsPerSecond: number
  /** Maximum bytes in flight. A higher limit raises both throughput and latency. */
  maxPendingBytes: number
  /** Called before records are added. The load waits until it resolves. */
  beforeAdding?: () => Promise<void>
  /** Called after each acknowledgement. */
  onProgress?: (progress: { records: number; bytes: number; ms: number }) => void
}

export interface LoadResult {
  records: number
  bytes: number
  elapsedMs: number
  latencies: Latencies
}

/** Bytes that are added to one partition before the next one has its turn. */
const shareBytes = 16 * 1024

/** Writes records as fast as allowed, and measures how long each waits for its acknowledgement. */
export async function produceLoad(
  cluster: Cluster,
  producer: Producer,
  load: ProducerLoad,
): Promise<LoadResult> {
  // A new topic may be unknown to some brokers for a moment.
  const { partitions } = await cluster.retry(() => cluster.topic(load.topic))
  const latencies = new Latencies()
  const acknowledgements = new Set<Promise<void>>()
  let records = 0
  let bytes = 0
  const startedMs = performance.now()
  for (let turn = 0; records < load.count && performance.now() < (load.endMs ?? Infinity); turn++) {
    const allowed = ((performance.now() - startedMs) / 1000) * load.recordsPerSecond + 1 - records
    if (allowed < 1) {
      await sleep(Math.min(100, Math.ceil(((1 - allowed) * 1000) / load.recordsPerSecond)))
      continue
    }
    await load.beforeAdding?.()
    const sentMs = performance.now()
    const nowMs = Date.now()
    let shareCount = 0
    let share = 0
    while (share < shareBytes && shareCount + 1 <= allowed && records < load.count) {
      const value = load.value(records++)
      producer.add(load.topic, turn % partitions.length, null, value, nowMs)
      share += value.length
      shareCount++
    }
    bytes += share
    const acknowledged = producer.flush().then(() => {
      const ms = performance.now() - sentMs
      latencies.add(ms, shareCount)
      load.onProgress?.({ records: shareCount, bytes: share, ms })
      acknowledgements.delete(acknowledged)
    })
    // The error is thrown below, where all acknowledgements are awaited.
    acknowledged.catch(() => {})
    acknowledgements.add(acknowledged)
    // Acknowledgements arrive in the order of the set.
    while (producer.bufferedBytes > load.maxPendingBytes) await acknowledgements.values().next().value
    await nextTurn()
  }
  await Promise.all(acknowledgements)
  return { records, bytes, elapsedMs: performance.now() - startedMs, latencies }
}
