/**
 * Opens mirrored topics to producers.
 *
 *     1. Check, without changing anything, that the source stands still, and that the copy is complete and as
 *        safe as the source.
 *     2. Seize the lease, which fences the running mirror.
 *     3. Verify every partition against the source, copy the groups' offsets a last time, and check that the
 *        source has still not moved.
 *     4. Mark the topics as `promoting`. From here on, no mirror continues them.
 *     5. Abort the open transactions, and sync the logs.
 *     6. Remove the marks, except from topics that have an unavailable partition.
 *
 * Without a source, steps 1 and 3 are left out. If the command is interrupted before step 4, the mirror simply
 * continues. After step 4, running the command again completes the promotion.
 */
import { Admin, type Cluster, type TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { inParallel, smallTransfers } from '../parallel.ts'
import { copyAcls, copyQuotas } from './access.ts'
import { schedulingMs } from './active-mirror.ts'
import { factorOf, weaknessesOf } from './durability.ts'
import { copyGroups, findGroupsOnlyAtTarget, offsetsOfGroup, selectedGroups } from './groups.ts'
import { findUntracked } from './hanging.ts'
import {
  groupsReading,
  type InterruptedGroup,
  type OpenTransaction,
  openTransactionsIn,
} from './interrupted-work.ts'
import { Lease } from './lease.ts'
import { MirroredTopics } from './mirrored-topics.ts'
import { type Opening, open } from './opening.ts'
import { fewerReplicasAmong, lessSafeAmong, readForTopics } from './operations.ts'
import { RecordCopier } from './record-copier.ts'
import { defaultMirrorSettings, MirrorError, type MirrorSettings, messageOf, type Sites } from './settings.ts'
import { readSourceConfigs } from './source-configs.ts'
import { informBrokers, partitionsIn } from './target-logs.ts'
import { TargetReplicas } from './target-replicas.ts'
import { checkSource, type MarkedTopic, mirroredAmong, promotedNote } from './target-state.ts'
import { belongsToMonitor, matchesNothing, planTopics, unmatchedAmong } from './topic-plan.ts'

export interface Promotion extends Opening {
  /** The groups that have kept their own offsets, because they are in use at the target. */
  readonly groupsInUse: readonly string[]
  /** The groups with offsets that the source does not have. */
  readonly groupsOnlyAtTarget: readonly string[]
  /** The source's topics that have no copy, although the operator has not excluded them. */
  readonly leftOut: readonly { topic: string; reason: string }[]
  /** The work that the loss of the source has interrupted. A string is the reason why it is unknown. */
  readonly interrupted?: {
    readonly groups: readonly InterruptedGroup[] | string
    readonly transactions: readonly OpenTransaction[] | string
  }
}

/** Offsets by the names of their partitions. */
type Ends = ReadonlyMap<string, number>

const holder = 'vivarium mirror promote'
const maxListedObstacles = 10

/** Promotes the named topics, or the whole mirror if `names` is empty. Rejects unless the move is exact. */
export async function promote(sites: Sites, names: readonly string[]): Promise<Promotion> {
  const ends = await checkPromotion(sites, names)
  await using lease = await Lease.seize(sites.target, holder)
  await informBrokers(sites.target, lease, mirroredAmong(await readForTopics(sites.target, names), names))
  const groupsInUse = ends.size === 0 ? [] : await verifyCopy(sites, lease, ends)
  const { topics, leftOut } = await topicsToVerify(sites, names)
  const verified = new Set(topics.map(({ name }) => name))
  const groupsOnlyAtTarget = await findGroupsOnlyAtTarget(sites, lease.settings, verified)
  await checkUnchanged(sites, names, ends)
  return { ...(await open(sites.target, lease, names)), groupsInUse, groupsOnlyAtTarget, leftOut }
}

/** Promotes the topics as they are. */
export async function promoteWithoutSource(target: Cluster, names: readonly string[]): Promise<Promotion> {
  await readForTopics(target, names)
  await using lease = await Lease.seize(target, holder)
  const topics = mirroredAmong(await readForTopics(target, names), names)
  await informBrokers(target, lease, topics)
  await target.refresh(topics.map(({ name }) => name))
  const transactions = await openTransactionsIn(target, partitionsIn(topics)).catch(messageOf)
  const opened = await open(target, lease, names)
  const groups = await groupsReading(target, opened.partitions, lease.settings).catch(messageOf)
  // The last report also has the topics that were held up without being marked as stopped.
  const promoted = new Set(opened.partitions.map(({ topic }) => topic))
  const marked = new Set(opened.stopped.map(({ topic }) => topic))
  const heldUp = opened.progress?.stopped.filter(({ topic }) => !marked.has(topic)) ?? []
  const mirrored = new Set(topics.map(({ name }) => name))
  return {
    ...opened,
    stopped: [...opened.stopped, ...heldUp.filter(({ topic }) => promoted.has(topic))],
    leftOut: names.length > 0 ? [] : heldUp.filter(({ topic }) => !mirrored.has(topic)),
    groupsInUse: [],
    groupsOnlyAtTarget: [],
    interrupted: { groups, transactions },
  }
}

/** Watches the source for one interval, and returns its end offsets. Rejects with the obstacles to a promotion. */
export async function checkPromotion(sites: Sites, names: readonly string[]): Promise<Ends> {
  const { topics, settings } = await topicsToVerify(sites, names)
  refuse(await lessSafeThanNecessary(sites, topics, settings))
  const ends = await endsOf(sites.source, partitionsIn(topics), 'written')
  await sites.target.pause(settings.intervalMs)
  await checkUnchanged(sites, names, ends)
  return ends
}

/** Runs the checks of a promotion, and returns what it would report. Changes nothing. */
export async function previewPromotion(sites: Sites, names: readonly string[]) {
  const { size: partitions } = await checkPromotion(sites, names)
  const { topics, leftOut } = await topicsToVerify(sites, names)
  return { partitions, leftOut, lessSafe: lessSafeAmong(topics), fewerReplicas: fewerReplicasAmong(topics) }
}

async function topicsToVerify({ source, target }: Sites, names: readonly string[]) {
  const state = await readForTopics(target, names)
  await checkSource(source, target, state)
  const settings = state.record.settings ?? defaultMirrorSettings
  const marks = new Map(mirroredAmong(state).map(({ name, mark }) => [name, mark]))
  const topics: MarkedTopic[] = []
  const leftOut: { topic: string; reason: string }[] = []
  const obstacles: string[] = []
  const plans = planTopics(await source.refresh(null), state.topics, state.notes, settings)
  for (const plan of plans) {
    const { name } = plan
    const isDone = marks.has(name) ? marks.get(name)!.state === 'promoting' : state.record.isPromoted
    if (isDone || (names.length > 0 && !names.includes(name))) continue
    if (plan.action === 'skip') {
      if (plan.reason === belongsToMonitor) leftOut.push({ topic: name, reason: plan.reason })
    } else if (plan.action === 'follow' && plan.source.partitions.length === plan.target.partitions)
      topics.push(plan.target)
    else
      obstacles.push(
        `Topic ${name} is not copied: ${'reason' in plan ? plan.reason : 'the mirror has not begun all of its partitions'}. See vivarium mirror status`,
      )
  }
  refuse(obstacles)
  if (names.length === 0)
    for (const topic of unmatchedAmong(plans, state.notes, settings))
      leftOut.push({ topic, reason: matchesNothing })
  const hasPromoted =
    state.record.isPromoted || state.notes.keys().some(note => note.startsWith(promotedNote('')))
  if (marks.size === 0 && !hasPromoted)
    refuse([
      'The mirror copies no topic. Fix: correct its --topic and --exclude-topic, or let its user describe the source’s topics. To give it up, run vivarium mirror reset',
      ...leftOut.map(({ topic, reason }) => `Topic ${topic} is not copied: ${reason}`),
    ])
  return { topics, leftOut, settings }
}

/** Describes the copies that are less safe than their sources, although the target could do better. */
async function lessSafeThanNecessary(
  { source, target }: Sites,
  topics: readonly MarkedTopic[],
  settings: MirrorSettings,
): Promise<string[]> {
  const replicas = await TargetReplicas.read(target, settings)
  const configs = await readSourceConfigs(
    source,
    topics.map(({ name }) => name),
  )
  return topics.flatMap(topic => {
    const { name } = topic
    const [info, config, placement] = [source.known(name), configs.get(name), replicas.of(topic)]
    if (typeof config === 'string') return `Topic ${name} cannot be compared: ${config}`
    if (info === undefined || config === undefined || placement === null)
      return `Topic ${name} is being created or deleted. Fix: try again`
    const original = { replicas: factorOf(info), effective: config.effective }
    return weaknessesOf(original, placement, topic.configs, settings)
      .filter(({ isExcused }) => !isExcused)
      .map(
        ({ text }) =>
          `Topic ${name} has ${text}. Fix: let a mirror of this release correct that, or start it with --replication-factor or --topic-config`,
      )
  })
}

async function checkUnchanged(sites: Sites, names: readonly string[], before: Ends): Promise<void> {
  const { source, target } = sites
  const { topics, settings } = await topicsToVerify(sites, names)
  const partitions = partitionsIn(topics)
  const obstacles = await activeGroups(source, settings, new Set(topics.map(({ name }) => name)))
  const [ends, replicated, stable, copied] = await Promise.all([
    endsOf(source, partitions, 'written'),
    endsOf(source, partitions, 'replicated'),
    endsOf(source, partitions, 'stable'),
    endsOf(target, partitions, 'replicated'),
  ])
  const held = partitions.filter(one => stable.get(partitionName(one))! < replicated.get(partitionName(one))!)
  const untracked = new Map((await findUntracked(source, held)).map(one => [partitionName(one), one.text]))
  for (const [name, end] of ends) {
    if (end !== before.get(name))
      obstacles.push(`${name} is still being written at the source. Fix: stop its producers`)
    else if (replicated.get(name)! < end)
      obstacles.push(
        `${name} has records from offset ${replicated.get(name)} on that the source has not replicated, and hides from the mirror. Fix: start the source’s missing brokers, or lower its min.insync.replicas`,
      )
    else if (stable.get(name)! < end)
      obstacles.push(
        untracked.get(name) ??
          `${name} has an open transaction at the source. Fix: wait until it ends or times out`,
      )
    else if (copied.get(name) !== end)
      obstacles.push(
        `${name} ends at offset ${end}, but its copy at ${copied.get(name)}. Fix: let the mirror catch up`,
      )
  }
  refuse(obstacles)
}

/** Describes the groups that can still commit offsets for the topics at the source. */
async function activeGroups(
  source: Cluster,
  settings: MirrorSettings,
  topics: ReadonlySet<string>,
): Promise<string[]> {
  const obstacles: string[] = []
  const groups = (await selectedGroups(source, settings)).filter(
    ({ state }) => !['Empty', 'Dead'].includes(state),
  )
  await inParallel(
    groups,
    async group => {
      const [{ members }] = await new Admin(source).describeConsumerGroups([group.groupId])
      // Brokers before Kafka 2.6 list groups without their state.
      if (group.state === '' && members.length === 0) return
      const read = [
        ...members.flatMap(({ partitions }) => partitions),
        ...(await offsetsOfGroup(source, group)),
      ]
      if (read.some(({ topic }) => topics.has(topic)))
        obstacles.push(
          `Group ${group.groupId} still has members at the source. Fix: stop them, and wait for their sessions to end`,
        )
    },
    smallTransfers,
  )
  return obstacles.sort()
}

/**
 * Producers with `acks=1` can write beyond the high watermark, which stands still while a partition is below
 * its minimum ISR. Only the log end offset, `written`, shows those records.
 */
async function endsOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  kind: 'written' | 'replicated' | 'stable',
): Promise<Ends> {
  const offsets = await offsetsOf(
    cluster,
    partitions,
    kind === 'written' ? kind : 'latest',
    kind === 'stable',
  )
  return new Map(offsets.map(found => [partitionName(found), found.offset]))
}

/** Runs the mirror's own checks, because equal end offsets do not prove equal logs. Returns the groups in use. */
async function verifyCopy(sites: Sites, lease: Lease, ends: Ends): Promise<string[]> {
  const { clock, retryForMs } = sites.target
  const topics = new MirroredTopics(sites, lease)
  for (const warning of await copyAcls(sites, lease)) sites.log.warn(warning)
  await copyQuotas(sites, lease)
  await topics.reconcile()
  topics.partitions = topics.partitions.filter(one => ends.has(partitionName(one)))
  const promoted = new Map(topics.partitions.map(one => [partitionName(one), one]))
  const names = new Set(topics.partitions.map(({ topic }) => topic))
  const records = new RecordCopier(sites, lease, topics)
  const deadlineMs = clock.monotonicMs() + retryForMs
  for (;;) {
    lease.signal.throwIfAborted()
    refuse(
      [...topics.stopped]
        .filter(([name]) => names.has(name))
        .map(([name, reason]) => `Topic ${name} is stopped: ${reason}`),
    )
    const pending = [...ends.keys()].filter(
      name => !promoted.get(name)?.isVerified || promoted.get(name)!.target.endOffset < ends.get(name)!,
    )
    if (pending.length === 0) break
    if (clock.monotonicMs() > deadlineMs)
      refuse(
        pending.map(
          name => `${name} cannot be verified: ${promoted.get(name)?.trouble ?? 'it is not being copied'}`,
        ),
      )
    records.schedule()
    await lease.pause(schedulingMs)
  }
  await records.finish()
  return copyGroups(
    sites,
    lease,
    (topic, partition) => promoted.get(partitionName({ topic, partition })),
    true,
  )
}

function refuse(obstacles: readonly string[]): void {
  if (obstacles.length === 0) return
  const lines = obstacles.slice(0, maxListedObstacles)
  if (obstacles.length > lines.length) lines.push(`… and ${obstacles.length - lines.length} more`)
  throw new MirrorError(['Nothing was promoted, because the move would not be exact:', ...lines].join('\n  '))
}
