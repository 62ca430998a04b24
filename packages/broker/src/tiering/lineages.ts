import { MalformedBytesError } from '@vivarium/bytes'
import {
  type EpochStart,
  LeaderEpochs,
  MissingObjectError,
  type RemoteSegment,
  type SegmentIndexes,
} from '@vivarium/log-storage'
import { lastEpochOf } from './remote-log.ts'

/**
 * One history of a partition's records in remote storage. After a lost disk or an unclean election, a
 * partition has several such histories.
 */
export interface Lineage {
  /** The epoch of its last record, which distinguishes it from the others. */
  readonly leaderEpoch: number
  readonly epochs: readonly EpochStart[]
  readonly startOffset: number
  /** Offset after the last record. */
  readonly endOffset: number
  /** The contiguous offset ranges, in order. */
  readonly runs: readonly Run[]
}

export interface Run {
  readonly segments: readonly RemoteSegment[]
  /** The transactions that are open at its end. Their outcome is lost. */
  readonly open: SegmentIndexes['openTransactions']
}

type ReadIndexes = (segment: RemoteSegment) => Promise<SegmentIndexes>

/**
 * Groups the segments of a partition into lineages, newest first. Each segment stores the whole leader epoch
 * history of its log, so the last segment of a lineage shows which other segments belong to that lineage.
 * `unreadable` has an error message for each segment with corrupt indexes.
 */
export async function findLineages(
  segments: readonly RemoteSegment[],
  readIndexes: ReadIndexes,
): Promise<{ lineages: Lineage[]; unreadable: string[] }> {
  const damaged = new Map<RemoteSegment, string>()
  const read = async (segment: RemoteSegment) => {
    try {
      const { epochs, openTransactions } = await readIndexes(segment)
      return { epochs, open: openTransactions }
    } catch (error) {
      if (error instanceof MalformedBytesError || error instanceof MissingObjectError)
        damaged.set(segment, error.message)
      throw error
    }
  }
  for (;;) {
    const known = damaged.size
    try {
      const lineages = await sort(
        segments.filter(segment => !damaged.has(segment)),
        read,
      )
      return { lineages, unreadable: [...damaged.values()] }
    } catch (error) {
      if (damaged.size === known) throw error
    }
  }
}

async function sort(
  segments: readonly RemoteSegment[],
  read: (segment: RemoteSegment) => Promise<Pick<Lineage, 'epochs'> & Pick<Run, 'open'>>,
): Promise<Lineage[]> {
  const lineages: Lineage[] = []
  let left = segments.toSorted((a, b) => lastEpochOf(b) - lastEpochOf(a) || b.endOffset - a.endOffset)
  for (let last = left[0]; last !== undefined; last = left[0]) {
    const { endOffset } = last
    const leaderEpoch = lastEpochOf(last)
    const { epochs } = await read(last)
    const history = new LeaderEpochs(epochs)
    // Records from before Kafka 0.11 have no epochs.
    const belongs = (segment: RemoteSegment) =>
      segment.endOffset <= endOffset &&
      (epochs.length === 0 || history.epochOf(segment.endOffset) === lastEpochOf(segment))
    const runs: Run[] = []
    for (const run of contiguousRuns([last, ...segments.filter(belongs)]))
      runs.push({ segments: run, open: (await read(run.at(-1)!)).open })
    // The epochs begin where the log did. Records before that had been deleted.
    const startOffset = Math.max(runs[0]!.segments[0]!.startOffset, epochs[0]?.startOffset ?? 0)
    lineages.push({ leaderEpoch, epochs, startOffset, endOffset: endOffset + 1, runs })
    left = left.filter(segment => !belongs(segment) && lastEpochOf(segment) !== leaderEpoch)
  }
  return lineages
}

/** Splits segments at their gaps, and leaves out those that add no offsets. */
function contiguousRuns(segments: readonly RemoteSegment[]): RemoteSegment[][] {
  const runs: RemoteSegment[][] = []
  let end = Number.NEGATIVE_INFINITY
  for (const segment of segments.toSorted(
    (a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset,
  )) {
    if (segment.endOffset < end) continue
    if (segment.startOffset > end) runs.push([])
    runs.at(-1)!.push(segment)
    end = segment.endOffset + 1
  }
  return runs
}
