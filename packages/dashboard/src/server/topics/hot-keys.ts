import { isUtf8 } from 'node:buffer'
import { createHash } from 'node:crypto'
import type { Cluster } from '@vivarium/kafka-client'
import { partitionsOf } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { HotKey, HotKeys } from '../../api/usage.ts'
import { readAt } from '../records/read-at.ts'
import { type MaskRule, maskFor, originTopicsIn } from '../users/masks.ts'
import { boundsOf } from './partition-offsets.ts'

const sampleSize = 10_000
const maxPartitions = 64
const bytesPerRead = 1024 * 1024
/** A sample stops at this size, but reads each partition once. */
const maxReads = 64
const shownKeys = 10
const shownBytes = 100
const committed = { isReadCommitted: true }

/**
 * Counts the keys of a topic's newest committed records. Each partition is sampled in proportion to its number of
 * records.
 */
export async function findHotKeys(
  cluster: Cluster,
  topic: string,
  masks: readonly MaskRule[],
): Promise<HotKeys> {
  const all = partitionsOf([await cluster.topic(topic)])
  const { starts, ends } = await boundsOf(cluster, all, committed)
  const led = all.filter(
    partition => starts.has(partitionKey(partition)) && ends.has(partitionKey(partition)),
  )
  const filled = led
    .map(partition => ({
      ...partition,
      end: ends.get(partitionKey(partition))!,
      size: ends.get(partitionKey(partition))! - starts.get(partitionKey(partition))!,
    }))
    .filter(({ size }) => size > 0)
    .sort((a, b) => b.size - a.size)
  const chosen = filled.slice(0, maxPartitions)
  const total = chosen.reduce((sum, { size }) => sum + size, 0)
  const counts = new KeyCounts()
  let isMasked = maskFor(masks, topic) !== null
  await Promise.all(
    chosen.map(async ({ partition, end, size }) => {
      let offset = end - Math.min(size, Math.ceil((sampleSize * size) / total))
      for (let reads = Math.ceil((maxReads * size) / total); reads > 0 && offset < end; reads--) {
        const records = await readAt(cluster, { topic, partition, offset }, bytesPerRead, committed)
        while (records.next() && records.offset < end) {
          counts.add(records.key, partition)
          if (!isMasked && masks.length > 0 && maskFor(masks, ...originTopicsIn(records.headers)) !== null)
            isMasked = true
        }
        offset = records.nextOffset
      }
    }),
  )
  const keys = counts.top().map(hot => (isMasked && hot.key !== null ? { ...hot, key: '***' } : hot))
  const skippedPartitions = all.length - led.length + filled.length - chosen.length
  return { sampled: counts.sampled, distinct: counts.distinct, keys, isMasked, skippedPartitions }
}

class KeyCounts {
  sampled = 0
  readonly #keys = new Map<string | null, { key: string | null; partitions: Map<number, number> }>()

  get distinct(): number {
    return this.#keys.size - Number(this.#keys.has(null))
  }

  add(key: Buffer | null, partition: number): void {
    // Long keys are not kept.
    const id =
      key && (key.length > shownBytes ? createHash('sha256').update(key).digest() : key).toString('latin1')
    const counted = this.#keys.get(id) ?? { key: key && textOf(key), partitions: new Map<number, number>() }
    counted.partitions.set(partition, (counted.partitions.get(partition) ?? 0) + 1)
    this.#keys.set(id, counted)
    this.sampled++
  }

  top(): HotKey[] {
    return Array.from(this.#keys.values(), ({ key, partitions }) => {
      const sorted = [...partitions].sort(([, a], [, b]) => b - a)
      return { key, records: sorted.reduce((sum, [, count]) => sum + count, 0), partition: sorted[0]![0] }
    })
      .sort((a, b) => b.records - a.records)
      .slice(0, shownKeys)
  }
}

function textOf(key: Buffer): string {
  const shown = key.subarray(0, shownBytes)
  const isText = isUtf8(key) && shown.every(byte => byte >= 0x20)
  return `${isText ? shown.toString() : `0x${shown.toString('hex')}`}${key.length > shownBytes ? '…' : ''}`
}
