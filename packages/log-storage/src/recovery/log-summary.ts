import { LeaderEpochs } from '../leader-epochs.ts'
import { LogCatalogue } from '../log-catalogue.ts'
import { ProducerState } from '../producers/producer-state.ts'
import {
  type FolderContents,
  SegmentFiles,
  type SegmentLocation,
  type SegmentSummary,
} from '../segments/segment-files.ts'
import type { TopicLogConfig } from '../topic-log-config.ts'
import { type FoundState, startOffsetOf } from './log-recovery.ts'

/** Everything that a closed log needs to open again without reading a file. Plain data. */
export interface LogSummary {
  readonly topicId: string | null
  readonly epochs: LeaderEpochs['entries']
  /** Leader epochs from this offset on are not in their checkpoint; null if all are. */
  readonly unstoredEpochStart: number | null
  /** A producer snapshot in base64. */
  readonly producers: string
  readonly segments: readonly SegmentSummary[]
}

/** Any other file is a leftover that recovery must deal with. */
const ordinaryName =
  /^(\d{20}\.(log|index|timeindex|txnindex|snapshot|\d+\.(damaged|truncated))|leader-epoch-checkpoint|partition\.metadata)$/

/**
 * Builds the state of a log from the summary that a graceful shutdown has written. Returns null if the
 * directory does not hold exactly the segments that the summary describes.
 */
export function resumeLog(
  place: SegmentLocation,
  { summary, contents }: { summary: LogSummary; contents: FolderContents },
  { logStartOffset, config, nowMs }: { logStartOffset: number; config: TopicLogConfig; nowMs: number },
): FoundState | null {
  const { segments } = summary
  const names = [...contents.keys()]
  if (!names.every(name => ordinaryName.test(name))) return null
  if (names.filter(name => name.endsWith('.log')).length > segments.length) return null
  const files: SegmentFiles[] = []
  for (const segment of segments) {
    const resumed = SegmentFiles.resume(place, segment, contents, nowMs)
    if (resumed === null) return null
    resumed.info.isSettled = segment !== segments.at(-1)
    files.push(resumed)
  }
  const infos = files.map(({ info }) => info)
  const endOffset = infos.at(-1)!.nextOffset
  if (endOffset < logStartOffset) return null
  const producers = new ProducerState()
  producers.decode(Buffer.from(summary.producers, 'base64'))
  const epochs = new LeaderEpochs([...summary.epochs])
  return {
    catalogue: new LogCatalogue(infos, startOffsetOf(infos[0]!, logStartOffset, config), {
      epochs,
      producers,
    }),
    files,
    topicId: summary.topicId,
    durableOffset: endOffset,
    unsynced: [],
    unstoredEpochStart: summary.unstoredEpochStart ?? Number.POSITIVE_INFINITY,
    isComplete: true,
  }
}
