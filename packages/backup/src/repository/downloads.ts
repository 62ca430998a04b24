// Downloads segments with enough concurrency to hide the latency of a bucket, and with bounded memory.
import type { RemotePartition } from '@vivarium/log-storage'
import { inParallel, largeTransfers, smallTransfers } from '../parallel.ts'
import { type SavedSegment, type SegmentList, segmentBytes, sizeOf } from './format.ts'
import type { Repository } from './repository.ts'

const smallPartitionBytes = 1024 * 1024
const maxSegmentsPerGroup = 16

/**
 * Runs a task for each partition. Small partitions are processed first with high concurrency, and then large
 * partitions with low concurrency.
 */
export async function forEachPartition<T extends SegmentList>(
  partitions: readonly T[],
  task: (partition: T, worker: number) => Promise<void>,
): Promise<void> {
  const { small = [], large = [] } = Object.groupBy(partitions, partition =>
    sizeOf([partition]) <= smallPartitionBytes ? 'small' : 'large',
  )
  await inParallel(small, task, smallTransfers)
  await inParallel(large, task, largeTransfers)
}

/** Yields segments in order. Small segments are downloaded concurrently, and yielded as one group. */
export async function* download(
  repository: Repository,
  partition: RemotePartition,
  segments: readonly SavedSegment[],
): AsyncGenerator<{ segment: SavedSegment; bytes: Buffer }[]> {
  for (const group of groupsOf(segments))
    yield await Promise.all(
      group.map(async segment => ({ segment, bytes: await repository.batchesOf(partition, segment) })),
    )
}

/** Splits segments into the groups that can be downloaded concurrently within the limit on memory. */
export function* groupsOf(segments: readonly SavedSegment[]): Generator<SavedSegment[]> {
  let group: SavedSegment[] = []
  let groupBytes = 0
  for (const segment of segments) {
    if (
      group.length === maxSegmentsPerGroup ||
      (group.length > 0 && groupBytes + segment.sizeBytes > segmentBytes)
    ) {
      yield group
      group = []
      groupBytes = 0
    }
    group.push(segment)
    groupBytes += segment.sizeBytes
  }
  if (group.length > 0) yield group
}
