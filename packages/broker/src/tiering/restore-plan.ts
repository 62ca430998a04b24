import {
  abortingContent,
  copiedContent,
  type EpochStart,
  LeaderEpochs,
  type ObjectStore,
  type RemotePartition,
  type RemoteSegment,
  type SegmentContent,
} from '@vivarium/log-storage'
import type { Lineage } from './lineages.ts'

/** A segment that a restore adds to remote storage. */
export interface NewSegment {
  readonly segment: RemoteSegment
  readonly content: (store: ObjectStore) => Promise<SegmentContent>
}

export interface RestorePlan {
  readonly added: readonly NewSegment[]
  /** The last segment of the restored log. It has the leader epochs, and the state of producers. */
  readonly last: RemoteSegment
}

export interface RestoreTarget extends RemotePartition {
  readonly leaderEpoch: number
  readonly brokerId: number
  readonly nowMs: number
  readonly newId: () => string
}

/**
 * Decides which segments an empty partition needs in order to continue a lineage (one history of records in
 * remote storage). Segments with the partition's own topic id are reused in place. They keep their leader
 * epochs, against which consumers validate their committed offsets. Segments of another topic are copied, so
 * that each topic can delete its segments independently. Abort markers for open transactions go into small
 * additional segments. This function does no I/O.
 */
export function planRestore(lineage: Lineage, target: RestoreTarget): RestorePlan {
  const { topic, topicId, partition, leaderEpoch, brokerId, nowMs: createdMs, newId } = target
  const own = { topic, topicId, partition, brokerId, createdMs, arrivedMs: createdMs }
  const isInPlace = lineage.runs[0]!.segments[0]!.topicId === topicId
  const history = isInPlace ? lineage.epochs : [{ epoch: leaderEpoch, startOffset: lineage.startOffset }]
  const added: NewSegment[] = []
  let last!: RemoteSegment
  for (const [at, run] of lineage.runs.entries()) {
    const nextRun = lineage.runs[at + 1]
    for (const source of run.segments) {
      last = source
      if (isInPlace) continue
      const isLast = nextRun === undefined && source === run.segments.at(-1) && run.open.length === 0
      last = {
        ...source,
        ...own,
        id: newId(),
        epochs: [{ epoch: leaderEpoch, startOffset: source.startOffset }],
      }
      added.push({
        segment: last,
        content: store => copiedContent(store, source, { epoch: history[0]!, isLast }),
      })
    }
    const startOffset = last.endOffset + 1
    // If a gap has fewer offsets than there are open transactions, the others end after it.
    const open =
      nextRun === undefined ? run.open : run.open.slice(0, nextRun.segments[0]!.startOffset - startOffset)
    if (open.length === 0) continue
    const endOffset = startOffset + open.length - 1
    const epochs = epochsUpTo(
      endOffset,
      history,
      nextRun === undefined ? { epoch: leaderEpoch, startOffset } : null,
    )
    // A later timestamp would keep the following segments from expiring.
    const { maxTimestampMs } = last
    const content = abortingContent(open, { startOffset, epochs, timestampMs: maxTimestampMs })
    last = {
      ...{
        ...own,
        id: newId(),
        startOffset,
        endOffset,
        sizeBytes: content.batches.sizeBytes,
        maxTimestampMs,
      },
      epochs: [{ epoch: epochs.at(-1)!.epoch, startOffset }],
    }
    added.push({ segment: last, content: async () => content })
  }
  return { added, last }
}

function epochsUpTo(
  endOffset: number,
  history: readonly EpochStart[],
  next: EpochStart | null,
): readonly EpochStart[] {
  const epochs = new LeaderEpochs(history)
  epochs.truncateFromEnd(endOffset + 1)
  if (next !== null) epochs.assign(next.epoch, next.startOffset)
  return epochs.entries
}
