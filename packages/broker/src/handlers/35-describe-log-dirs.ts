import { describeLogDirs, errorCode } from '@vivarium/kafka-protocol'
import { nullOnFailure } from '@vivarium/platform/internal/base'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'

export const permission: Permission = { needs: ['Describe Cluster'] }

interface ReplicaSize {
  partitionIndex: number
  partitionSize: number
  offsetLag: number
  /** The replica is being moved to this directory (KIP-113). */
  isFutureKey: boolean
}

/**
 * Returns the size of each partition, by log directory of this broker (KIP-113).
 *
 *  v4   has the size of the disk, and the space left on it (KIP-827)
 */
export default handler(describeLogDirs, [0, 4], async (request, _context, { replicas, disk }) => {
  const asked =
    request.topics === null
      ? null
      : new Map(request.topics.map(({ topic, partitions }) => [topic, new Set(partitions)]))
  const results = replicas.directories().map(async directory => {
    const topics = new Map<string, ReplicaSize[]>()
    const add = (topic: string, size: ReplicaSize) => {
      if (asked !== null && asked.get(topic)?.has(size.partitionIndex) !== true) return
      if (!topics.has(topic)) topics.set(topic, [])
      topics.get(topic)!.push(size)
    }
    for (const { topic, partition, sizeBytes, highWatermark, logEndOffset } of directory.partitions()) {
      const offsetLag = Math.max(0, highWatermark - logEndOffset)
      add(topic, { partitionIndex: partition, partitionSize: sizeBytes, offsetLag, isFutureKey: false })
    }
    for (const [{ topic, partition, logEndOffset }, { to, copy }] of replicas.moves) {
      if (to !== directory) continue
      const offsetLag = Math.max(0, logEndOffset - copy.endOffset)
      add(topic, { partitionIndex: partition, partitionSize: copy.copiedBytes, offsetLag, isFutureKey: true })
    }
    // The space on a failed disk may be unknown.
    const space = (await disk.space(directory.path).catch(nullOnFailure)) ?? {
      totalBytes: -1,
      usableBytes: -1,
    }
    return {
      ...space,
      errorCode: directory.failure === null ? errorCode.NONE : errorCode.KAFKA_STORAGE_ERROR,
      logDir: directory.path,
      topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
    }
  })
  return { results: await Promise.all(results) }
})
