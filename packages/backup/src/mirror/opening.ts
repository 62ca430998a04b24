// Steps 4 to 6 of a promotion; see promotion.ts.
import type { MirrorProgress } from '@vivarium/broker/internal'
import type { Cluster } from '@vivarium/kafka-client'
import { partitionKey } from '@vivarium/kafka-client/internal'
import { inParallel, smallTransfers } from '../parallel.ts'
import { Checkpoints } from './checkpoints.ts'
import { harmfulRetentionOf } from './kept-records.ts'
import type { Lease, TopicChange } from './lease.ts'
import {
  fewerReplicasAmong,
  type LessSafeTopic,
  lessSafeAmong,
  type TopicWithFewerReplicas,
} from './operations.ts'
import { informBrokers, partitionsIn, type SealedPartition, sealLogs } from './target-logs.ts'
import {
  type MarkedTopic,
  mirroredAmong,
  promotedNote,
  readTarget,
  type TargetState,
} from './target-state.ts'

export interface Opening {
  readonly partitions: readonly SealedPartition[]
  /** The promoted topics that had been stopped, and may differ from the source. */
  readonly stopped: readonly { topic: string; reason: string }[]
  /** The topics that stay closed, because a partition is unavailable. Another promotion opens them. */
  readonly closed: readonly { topic: string; reason: string }[]
  /** The retention settings that were turned off, because they would delete what --keep-for has saved. */
  readonly suspended: readonly { topic: string; configs: Readonly<Record<string, string>> }[]
  readonly lessSafe: readonly LessSafeTopic[]
  readonly fewerReplicas: readonly TopicWithFewerReplicas[]
  /** The mirror's last report. */
  readonly progress: MirrorProgress | null
}

/** The available topics are opened after this time, even if others are still waiting for a leader. */
const electionTimeoutMs = 3_000

/** Opens the named topics to producers, or all mirrored topics if `names` is empty. */
export async function open(target: Cluster, lease: Lease, names: readonly string[]): Promise<Opening> {
  const { progress } = lease.record
  const topics = await markAsPromoting(target, lease, names)
  const partitions: SealedPartition[] = []
  let waiting = topics
  let reasons: ReadonlyMap<string, string> = new Map()
  for (const forMs of [electionTimeoutMs, target.retryForMs]) {
    const done = new Set(partitions.map(partitionKey))
    const unsealed = partitionsIn(waiting).filter(partition => !done.has(partitionKey(partition)))
    const { sealed, failed } = await sealLogs(target, lease, unsealed, forMs)
    for (const partition of sealed) partitions.push(partition)
    const ready = waiting.filter(({ name }) => !failed.has(name))
    await lease.requireChanges(ready.map(({ name, topicId }) => ({ name, topicId, mark: null })))
    await informBrokers(target, lease, ready)
    waiting = waiting.filter(({ name }) => failed.has(name))
    reasons = failed
  }
  if (names.length === 0) {
    await new Checkpoints(lease).keepOnly([])
    // The promotion that opens the remaining topics still needs the report.
    lease.record = { ...lease.record, isPromoted: true, progress: waiting.length === 0 ? null : progress }
    await lease.save()
  }
  const opened = topics.filter(({ name }) => !reasons.has(name))
  return {
    partitions: partitions.filter(({ topic }) => !reasons.has(topic)),
    stopped: opened.flatMap(({ name: topic, mark: { reason } }) =>
      reason === undefined ? [] : { topic, reason },
    ),
    closed: Array.from(reasons, ([topic, reason]) => ({ topic, reason })),
    suspended: stillSuspended(await readTarget(target, { includeTopics: true }), lease, names),
    lessSafe: lessSafeAmong(opened),
    fewerReplicas: fewerReplicasAmong(opened),
    progress,
  }
}

/** Includes the topics of earlier promotions, which may have been interrupted before they could report. */
function stillSuspended(
  { topics }: TargetState,
  { notes }: Lease,
  names: readonly string[],
): Opening['suspended'] {
  return topics.flatMap(({ name: topic, mark, configs: present }) => {
    const note = notes.get(promotedNote(topic))
    if (!note || mark !== null || (names.length > 0 && !names.includes(topic))) return []
    const entries = Object.entries<string>(JSON.parse(note)).filter(([key]) => present[key] === '-1')
    return entries.length === 0 ? [] : { topic, configs: Object.fromEntries(entries) }
  })
}

/** Marks the topics, and in the same change suspends the retention that would delete kept records. */
async function markAsPromoting(
  target: Cluster,
  lease: Lease,
  names: readonly string[],
): Promise<MarkedTopic[]> {
  const topics = mirroredAmong(await readTarget(target, { includeTopics: true }), names)
  const suspended = new Map<MarkedTopic, Record<string, string>>()
  const examine = async (topic: MarkedTopic) => {
    const harmful = await harmfulRetentionOf(target, topic, lease.settings)
    suspended.set(topic, { ...topic.mark.suspended, ...harmful })
  }
  await inParallel(topics, examine, smallTransfers)
  const marked = topics.map((topic): MarkedTopic => {
    return { ...topic, mark: { ...topic.mark, state: 'promoting', suspended: suspended.get(topic)! } }
  })
  await lease.requireChanges(marked.map(changeOf))
  await lease.writeNotes(marked.map(({ name, mark }) => [promotedNote(name), JSON.stringify(mark.suspended)]))
  return marked
}

function changeOf({ name, topicId, mark }: MarkedTopic): TopicChange {
  const configs = Object.fromEntries(Object.keys(mark.suspended ?? {}).map(key => [key, '-1']))
  return { name, topicId, mark, configs }
}
