import { type MirrorProgress, noMirror } from '@vivarium/broker/internal'
import type { Cluster } from '@vivarium/kafka-client'
import { Lease } from './lease.ts'
import { intervalsPerLease } from './run-mirror.ts'
import { MirrorError, type MirrorSettings } from './settings.ts'
import {
  type Mark,
  type MarkedTopic,
  mirroredAmong,
  promotedNote,
  readTarget,
  type TargetState,
} from './target-state.ts'

/** A copy that can lose records which its source would keep. */
export interface LessSafeTopic {
  readonly topic: string
  readonly weaknesses: readonly string[]
}

/** A copy that has fewer replicas than --replication-factor asks for. */
export interface TopicWithFewerReplicas {
  readonly topic: string
  readonly replicas: number
  readonly wanted: number
}

export interface MirrorStatus {
  readonly state: 'none' | 'running' | 'silent' | 'promoted'
  readonly sourceClusterId: string | null
  readonly holder: string | null
  readonly silentMs: number
  readonly settings: MirrorSettings | null
  readonly progress: MirrorProgress | null
  readonly topics: readonly { name: string; state: Mark['state']; reason: string | null }[]
  readonly lessSafe: readonly LessSafeTopic[]
  readonly fewerReplicas?: readonly TopicWithFewerReplicas[]
}

const pollMs = 500

export async function mirrorStatus(target: Cluster): Promise<MirrorStatus> {
  const state = await readTarget(target, { includeTopics: true })
  const { sourceClusterId, holder, settings, progress } = state.record
  const topics = new Map(
    mirroredAmong(state).map(({ name, mark }) => [
      name,
      { name, state: mark.state, reason: mark.reason ?? null },
    ]),
  )
  for (const { topic: name, reason } of progress?.stopped ?? [])
    topics.set(name, { name, state: 'stopped', reason })
  return {
    state: stateOf(state),
    sourceClusterId,
    holder,
    silentMs: state.ageMs,
    settings,
    progress,
    topics: [...topics.values()],
    lessSafe: lessSafeAmong(mirroredAmong(state)),
    fewerReplicas: fewerReplicasAmong(mirroredAmong(state)),
  }
}

export function lessSafeAmong(topics: readonly MarkedTopic[]): LessSafeTopic[] {
  return topics.flatMap(({ name: topic, mark: { weaknesses = [] } }) =>
    weaknesses.length === 0 ? [] : { topic, weaknesses },
  )
}

export function fewerReplicasAmong(topics: readonly MarkedTopic[]): TopicWithFewerReplicas[] {
  return topics.flatMap(({ name: topic, mark: { shortfall } }) => (shortfall ? { topic, ...shortfall } : []))
}

/**
 * Waits until the target has every record that the source had when the wait began. Gives up after `timeoutMs`,
 * or as soon as a topic needs an operator. A promoted mirror knows nothing of its source, so it is never complete.
 */
export async function waitForCopy(
  target: Cluster,
  timeoutMs: number,
): Promise<MirrorStatus & { isComplete: boolean }> {
  const deadlineMs = target.clock.monotonicMs() + timeoutMs
  // This time is read from the mirror's reports, because the clock of this machine may differ.
  let beganMs: number | null = null
  for (;;) {
    const status = await mirrorStatus(target)
    const { state, progress, silentMs, topics } = status
    const report = state === 'running' ? progress : null
    if (report !== null) beganMs ??= report.caughtUpMs + report.lagMs + silentMs
    const isComplete = report !== null && isWholeAt(beganMs!, report)
    const hasHanging = report?.hanging?.length && report.comparedMs! > beganMs!
    const isHopeless = state === 'promoted' || hasHanging || topics.some(topic => topic.state === 'stopped')
    if (isComplete || isHopeless || target.clock.monotonicMs() >= deadlineMs) return { ...status, isComplete }
    await target.pause(pollMs)
  }
}

function isWholeAt(timeMs: number, report: MirrorProgress): boolean {
  const { partitions, caughtUpMs, comparedMs = caughtUpMs, failing, unmatched = [], hanging = [] } = report
  const gaps =
    report.unfinishedPartitions + report.stoppedCount + failing.length + unmatched.length + hanging.length
  return partitions > 0 && gaps === 0 && Math.min(caughtUpMs, comparedMs) > timeMs
}

function stateOf({ record: { isPromoted, settings, holder }, ageMs }: TargetState): MirrorStatus['state'] {
  if (isPromoted) return 'promoted'
  if (settings === null) return 'none'
  return holder !== null && ageMs < intervalsPerLease * settings.intervalMs ? 'running' : 'silent'
}

/** Reads the target's state. Rejects if a named topic is neither mirrored nor promoted. */
export async function readForTopics(target: Cluster, names: readonly string[]): Promise<TargetState> {
  const state = await readTarget(target, { includeTopics: true, includeNotes: true })
  const mirrored = new Set(mirroredAmong(state).map(({ name }) => name))
  if (state.record.sourceClusterId === null && mirrored.size === 0)
    throw new MirrorError('This cluster has no mirror. Fix: name the target with --bootstrap-server')
  const unknown = names.find(name => !mirrored.has(name) && !state.notes.has(promotedNote(name)))
  if (unknown !== undefined)
    throw new MirrorError(`Topic ${unknown} is not mirrored. vivarium mirror status lists the topics`)
  return state
}

/** Deletes the target's copies of topics. The mirror copies a topic again if the source still has it. */
export async function recopyTopics(
  target: Cluster,
  names: readonly string[],
  { isDryRun = false } = {},
): Promise<void> {
  const readCopies = async () => {
    const state = await readForTopics(target, names)
    const open = state.topics.find(
      ({ name, mark, isDeleting }) => mark === null && !isDeleting && names.includes(name),
    )
    if (open !== undefined)
      throw new MirrorError(
        `Topic ${open.name} has been promoted, and may have records of its own. Fix: delete it first`,
      )
    return mirroredAmong(state).filter(({ name }) => names.includes(name))
  }
  await readCopies()
  if (isDryRun) return
  await using lease = await Lease.seize(target, 'vivarium mirror recopy')
  const copies = await readCopies()
  lease.record = { ...lease.record, progress: withoutStopped(lease.record.progress, names) }
  // The mark stays with the deleted topic, so that an undelete brings it back closed and stopped.
  const reason = 'it is an earlier copy that has been undeleted'
  await lease.requireChanges(
    copies.map(({ name, topicId, mark }) => ({
      name,
      topicId,
      isDeletion: true,
      mark: { ...mark, state: 'stopped', reason },
    })),
  )
  await lease.writeNotes(names.map(name => [promotedNote(name), null]))
}

/** Forgets a mirror that has no topics left, so that a new mirror can start. A running mirror exits. */
export async function resetMirror(target: Cluster, { isDryRun = false } = {}): Promise<void> {
  const check = async () => {
    const [left] = mirroredAmong(await readTarget(target, { includeTopics: true }))
    if (left !== undefined)
      throw new MirrorError(`Topic ${left.name} is still mirrored. Fix: run vivarium mirror promote first`)
  }
  await check()
  if (isDryRun) return
  await using lease = await Lease.seize(target, 'vivarium mirror reset')
  await check()
  await lease.writeNotes(Array.from(lease.notes.keys(), name => [name, null]))
  // The epoch is kept, because it must never repeat.
  lease.record = { ...noMirror, epoch: lease.record.epoch, holder: lease.record.holder }
  await lease.save()
}

/** Removes topics from a report, so that the status does not show their new copies as stopped. */
function withoutStopped(progress: MirrorProgress | null, names: readonly string[]): MirrorProgress | null {
  if (progress === null) return null
  const stopped = progress.stopped.filter(({ topic }) => !names.includes(topic))
  return {
    ...progress,
    stopped,
    stoppedCount: progress.stoppedCount - progress.stopped.length + stopped.length,
  }
}
