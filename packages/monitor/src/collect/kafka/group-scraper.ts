import type { Cluster, PartitionOffset, TopicPartition } from '@vivarium/kafka-client'
import {
  type GroupPosition,
  groupLag,
  type LogBounds,
  type PartitionLag,
  type PresumedOffset,
  partitionsOf,
  topicsReadBy,
  unfinishedJobs,
} from '@vivarium/kafka-client/internal'
import { partitionKey, partitionName } from '@vivarium/kafka-protocol/internal'
import type { Clock } from '@vivarium/platform'
import { nullOnFailure } from '@vivarium/platform/internal/base'
import type { Attempts, GroupRecord } from '../../records.ts'
import { GroupHistory, lagOf, type PartitionProgress } from '../../rules/groups/group-history.ts'
import { LossTracker, type RetainedPartition } from '../../rules/groups/group-losses.ts'
import { queueSample } from '../../rules/groups/queue-progress.ts'
import { type PageTls, type ReadPage, readPage } from '../read-page.ts'
import { DeletedJobs, deletedJobsQuery } from './deleted-jobs.ts'
import { type GroupOffsets, readGroups, readOffsets, subscribedTopics } from './group-offsets.ts'
import { HungMembers } from './hung-members.ts'
import { countsJobs, jobCounts, jobsQuery } from './job-counts.ts'
import { lateRecordsIn } from './late-records.ts'
import { OpenTransactions } from './open-transactions.ts'
import { failingJobsOf } from './queue-records.ts'
import { ReadableOffsets } from './readable-offsets.ts'
import { RebalanceCount } from './rebalance-count.ts'
import { RetentionStarts, retentionStartsQuery } from './retention-starts.ts'
import { TieredSizes } from './tiered-sizes.ts'

const pageTimeoutMs = 2_000
const minuteMs = 60_000
const maxStuckNamed = 5
const maxLaggingNamed = 20
const maxPresumedNamed = 100
/**
 * The ages at which the monitor looks up past end offsets: 1, 2, 4, 8 … minutes, up to about 6 days. When a
 * group is first sampled, the past end offsets of its partitions show roughly how long its unconsumed records
 * have waited.
 */
const earlierMs = Array.from({ length: 14 }, (_, power) => 2 ** power * minuteMs).reverse()

interface Watched {
  history: GroupHistory
  losses: LossTracker
  rebalances: RebalanceCount
  /** The positions of the last sample, by partition. null before the first one. */
  positions: ReadonlyMap<string, number> | null
  /** The end offsets at which the monitor first saw the partitions. It has seen all later records arrive. */
  firstEnds: ReadonlyMap<string, number>
  unsubscribed: readonly string[]
  dropped: GroupRecord['dropped']
  presumed: readonly PresumedOffset[]
}

export interface GroupScraperOptions {
  /** The clock with which stalls are measured. The default is the monotonic clock. */
  awakeMs?: (() => number) | undefined
  /** URLs of the brokers' metrics. */
  pages?: readonly string[]
  /** Returns the URLs of the metrics of the brokers that the monitor has found in the cluster's metadata. */
  discoveredPages?: () => readonly string[]
  tls?: PageTls | undefined
  readPage?: ReadPage | undefined
  /** Return a topic's setting, and the size of a partition by `topic-partition`, if they are known. */
  settingOf?: (topic: string, key: string) => string | undefined
  sizeOf?: (name: string) => number | undefined
  /** The last samples of an earlier run. */
  known?: readonly GroupRecord[]
}

/**
 * Samples the consumer lag of all groups and evaluates their progress. Reads the offsets of each partition
 * once, however many groups there are.
 */
export class GroupScraper {
  readonly #cluster: Cluster
  readonly #clock: Clock
  readonly #awakeMs: () => number
  readonly #name: string
  readonly #options: GroupScraperOptions
  readonly #readable: ReadableOffsets
  readonly #transactions: OpenTransactions
  readonly #deletedJobs = new DeletedJobs()
  readonly #retentionStarts = new RetentionStarts()
  readonly #hungMembers: HungMembers
  readonly #tiered: TieredSizes
  /** The group with the oldest sample comes first. */
  readonly #watched = new Map<string, Watched>()
  readonly #tried = new Set<string>()

  constructor(name: string, cluster: Cluster, clock: Clock, options: GroupScraperOptions = {}) {
    this.#name = name
    this.#cluster = cluster
    this.#clock = clock
    this.#awakeMs = options.awakeMs ?? (() => clock.monotonicMs())
    this.#options = options
    this.#readable = new ReadableOffsets(cluster)
    this.#transactions = new OpenTransactions(cluster)
    this.#hungMembers = new HungMembers(cluster)
    this.#tiered = new TieredSizes(cluster)
    for (const record of options.known ?? []) this.#watched.set(record.group, watch(record))
  }

  /**
   * Returns a sample of each group that can be read now, and the ids of deleted groups. `isPartial` means that an
   * outage has hidden the lag of another group. Rejects if no broker responds.
   */
  async scrape(): Promise<{ groups: GroupRecord[]; deleted: string[]; isPartial: boolean }> {
    const ts = this.#clock.wallMs()
    const nowMs = this.#awakeMs()
    const { groups, deleted, hasFailed } = await readGroups(
      this.#cluster,
      [...this.#watched.keys()],
      this.#tried,
    )
    for (const id of deleted) this.#watched.delete(id)
    if (groups.every(({ type }) => type !== 'share')) this.#deletedJobs.noteNoGroups()
    // Committed offsets can outlive their topic.
    const names = [...new Set(groups.flatMap(topicsReadBy))]
    const all = partitionsOf(names.length === 0 ? [] : await this.#cluster.refresh(names))
    const byTopic = Map.groupBy(all, ({ topic }) => topic)
    const [starts, ends, jobs] = await Promise.all([
      readOffsets(this.#cluster, all, 'earliest'),
      readOffsets(this.#cluster, all, 'latest'),
      groups.some(({ type }) => type === 'share') ? this.#countJobs() : null,
      this.#tiered.measure(all.filter(({ topic }) => this.#hasTieredSizeLimit(topic))),
      this.#hungMembers.examine(groups),
    ])
    // Sample only groups whose end offsets are all known, because a partial lag would look smaller than it
    // is.
    const complete = groups.flatMap(group => {
      const topics = topicsReadBy(group).filter(topic => byTopic.has(topic))
      const unsubscribed = this.#unsubscribed(group, topics)
      const partitions = topics.flatMap(topic => (unsubscribed.includes(topic) ? [] : byTopic.get(topic)!))
      const rows = groupLag(group, partitions, { starts, ends }, this.#watched.get(group.groupId)?.presumed)
      const presumed = presumedOf(group, rows, ends)
      const committed = new Map(group.committed.map(position => [partitionKey(position), position]))
      const hung = new Set(this.#hungMembers.partitionsOf(group).map(partitionKey))
      const unread = rows.filter(row => hung.has(partitionKey(row)))
      const positions: GroupPosition[] = [
        ...unread.map(({ topic, partition }) => ({
          topic,
          partition,
          offset: starts.get(partitionKey({ topic, partition }))!,
        })),
        ...rows.flatMap(row => committed.get(partitionKey(row)) ?? []),
        ...presumed.map(({ topic, partition, offset }) => ({ topic, partition, offset })),
      ]
      const unknown = rows.reduce(
        (sum, row) => sum + (hung.has(partitionKey(row)) ? 0 : (row.unknown ?? 0)),
        0,
      )
      const isKnown = positions.map(partitionKey).every(key => starts.has(key) && ends.has(key))
      return isKnown ? { group, unsubscribed, positions, presumed, unknown } : []
    })
    const resting = complete.flatMap(({ group, positions }) => {
      const before = this.#watched.get(group.groupId)?.positions ?? null
      return positions
        .map(position => ({ ...position, end: ends.get(partitionKey(position))!, isFirst: before === null }))
        .filter(
          position =>
            position.offset < position.end &&
            (position.isFirst ||
              position.end - position.offset === 1 ||
              before!.get(partitionKey(position)) === position.offset),
        )
    })
    await Promise.all([
      this.#readable.examine(
        resting.filter(position => position.offset >= starts.get(partitionKey(position))!),
      ),
      resting.length > 0 &&
        this.#readRetentionStarts(
          resting.some(({ isFirst }) => isFirst),
          nowMs,
        ),
    ])
    const earlier = await this.#earlierEnds(
      resting.filter(({ isFirst }) => isFirst),
      { ts, nowMs },
    )
    await this.#transactions.examine(
      resting.map(position => ({ ...position, next: this.#readable.of(position) ?? position.offset })),
    )
    const records = complete.map(({ group, positions, unsubscribed, presumed, unknown }) => {
      const record = this.#judge(group, positions, { starts, ends }, earlier, { ts, nowMs })
      Object.assign(this.#watched.get(group.groupId)!, { unsubscribed, presumed })
      if (presumed.length > 0) record.presumed = presumed.slice(0, maxPresumedNamed)
      if (unknown > 0) record.unknown = unknown
      if (unsubscribed.length > 0) record.unsubscribed = unsubscribed
      const late = lateRecordsIn(group.committed, ts)
      if (late.length > 0) record.late = late
      const watched = this.#watched.get(group.groupId)!
      watched.dropped = this.#deletedJobs.droppedOf(group.groupId, watched.dropped, ts)
      if (watched.dropped !== undefined) record.dropped = watched.dropped
      if (jobs !== null && group.type === 'share') record.attempts = jobs.get(group.groupId) ?? []
      return record
    })
    return { groups: records, deleted, isPartial: hasFailed || complete.length < groups.length }
  }

  /**
   * Returns the topics in which a group has committed offsets but to which it no longer subscribes. While the
   * subscription is unknown, the previous result is kept.
   */
  #unsubscribed(group: GroupOffsets, topics: readonly string[]): string[] {
    const subscribed = subscribedTopics(group)
    const before = this.#watched.get(group.groupId)?.unsubscribed ?? []
    return topics.filter(topic => (subscribed === null ? before.includes(topic) : !subscribed.has(topic)))
  }

  #hasTieredSizeLimit(topic: string): boolean {
    const setting = (key: string) => this.#options.settingOf?.(topic, key)
    return setting('remote.storage.enable') === 'true' && Number(setting('retention.bytes')) > 0
  }

  #judge(
    { groupId, type, state, members }: GroupOffsets,
    positions: readonly GroupPosition[],
    { starts, ends }: LogBounds,
    earlier: ReadonlyMap<string, NonNullable<PartitionProgress['earlier']>>,
    { ts, nowMs }: { ts: number; nowMs: number },
  ): GroupRecord {
    const partitions = new Map(
      positions.map((position): [string, PartitionProgress] => {
        const key = partitionKey(position)
        const start = starts.get(key)!
        // The end that belongs to a share group's jobs makes the number of its finished jobs exact.
        const end = Math.max(position.offset, start, position.queue?.jobs?.end ?? ends.get(key)!)
        const next = this.#readable.of(position)
        const queue = position.queue && queueSample(position, Math.max(start, next ?? 0), end)
        return [key, { committed: position.offset, start, end, next, queue, earlier: earlier.get(key) ?? [] }]
      }),
    )
    const watched = this.#watched.get(groupId) ?? watch()
    this.#watched.delete(groupId)
    this.#watched.set(groupId, watched)
    watched.positions = new Map(positions.map(position => [partitionKey(position), position.offset]))
    watched.firstEnds = new Map(
      Array.from(partitions, ([key, { end }]) => [key, Math.min(end, watched.firstEnds.get(key) ?? end)]),
    )
    const assignments = type === 'share' ? [] : members.map(member => member.partitions.map(partitionKey))
    const { verdict, lag, oldestMs } = watched.history.add({
      ts: nowMs,
      members: members.length,
      partitions,
      assignments,
    })
    const transactionAt = (position: PartitionOffset) =>
      this.#transactions.at(position, this.#readable.of(position))
    const stuckKeys = new Set(watched.history.stuck)
    const allStuck = positions.filter(position => stuckKeys.has(partitionKey(position)))
    const failing = allStuck.filter(position => transactionAt(position) === undefined)
    const stuck = (failing.length > 0 ? failing : allStuck).slice(0, maxStuckNamed).map(stuckAt)
    const written = [...partitions.values()].reduce((sum, { end }) => sum + end, 0)
    const stalledMs = members.length === 0 ? 0 : watched.history.stalledMs(assignments)
    const behind = positions.filter(position => position.offset < partitions.get(partitionKey(position))!.end)
    const lagging = [...new Set([...stuck, ...behind].map(({ topic }) => topic))].slice(0, maxLaggingNamed)
    const suspects = verdict === 'stuck' ? stuck : stalledMs > 0 ? behind : []
    const waitsFor = type === 'share' ? undefined : suspects.map(transactionAt).find(Boolean)
    const { trend } = watched.history
    const retained = positions.map(position => ({
      ...this.#retained(position, { starts, ends }, watched, { ts, nowMs }),
      reportedLost: this.#deletedJobs.take(groupId, position),
      unfinished: position.queue?.jobs?.ranges,
    }))
    const failingJobs = failingJobsOf(positions, retained)
    const losses = watched.losses.add(retained, members.length > 0, { nowMs, wallMs: ts })
    // An offset outside the log causes no lag, but such a group is not keeping up.
    const isOutside = lag === 0 && (losses.belowStart ?? losses.beyondEnd) !== undefined
    return {
      ts,
      cluster: this.#name,
      group: groupId,
      state,
      members: members.length,
      lag,
      oldestMs,
      written,
      rebalances: watched.rebalances.add(state, members),
      verdict: isOutside ? (members.length === 0 ? 'empty' : 'stuck') : verdict,
      ...losses,
      topicLags: topicLagsOf(positions, partitions),
      ...(type === 'share' && { isQueue: true as const }),
      ...(failingJobs.length > 0 && { failing: failingJobs }),
      ...(trend !== undefined && { trend }),
      ...(verdict === 'stuck' && { stuck }),
      ...(waitsFor !== undefined && { waitsFor: { ...waitsFor } }),
      ...(stalledMs > 0 && { stalledMs }),
      ...(lag > 0 && { lagging }),
      ...(lag > 0 && type !== 'share' && { spread: spreadOf(positions, partitions, watched.history, nowMs) }),
    }
  }

  #retained(
    position: PartitionOffset,
    { starts, ends }: LogBounds,
    { history, firstEnds }: Watched,
    { ts, nowMs }: { ts: number; nowMs: number },
  ): RetainedPartition {
    const { topic, partition, offset: committed } = position
    const key = partitionKey(position)
    const start = starts.get(key)!
    const next = this.#readable.presumed(position, ends.get(key)!)
    const unread = Math.max(start, next ?? committed)
    const seenForMs = nowMs - (history.arrivalOf(key, unread) ?? nowMs)
    // A record's timestamp can be much older than its arrival, for example after an import or a restore.
    const datedMs = Math.max(seenForMs, ts - (this.#readable.timestampOf(position) ?? ts))
    const retainedSinceMs = this.#retentionStarts.of(position)
    const sinceArrivalMs = unread >= firstEnds.get(key)! ? seenForMs : datedMs
    return {
      topic,
      partition,
      committed,
      next,
      isPresumed: next !== this.#readable.of(position),
      start,
      end: ends.get(key)!,
      waitedMs: datedMs,
      retainedMs: retainedSinceMs === undefined ? datedMs : Math.min(sinceArrivalMs, ts - retainedSinceMs),
      sizeBytes:
        this.#tiered.of(position, ends.get(key)! - start) ?? this.#options.sizeOf?.(partitionName(position)),
      setting: name => this.#options.settingOf?.(topic, name),
    }
  }

  /** Returns the metrics of the brokers that respond. */
  async #readPages(query: string): Promise<{ url: string; page: string }[]> {
    const { pages: configured = [], discoveredPages, tls = {}, readPage: read = readPage } = this.#options
    const urls = [...configured, ...(discoveredPages?.() ?? [])]
    const answers = await Promise.all(
      urls.map(url => read(`${url}?${query}`, tls, pageTimeoutMs).catch(nullOnFailure)),
    )
    return answers.flatMap((page, index) => (page === null ? [] : { url: urls[index]!, page }))
  }

  /** A new group may read a topic that has only just been restored. */
  async #readRetentionStarts(hasNewGroup: boolean, nowMs: number): Promise<void> {
    if (!hasNewGroup && !this.#retentionStarts.isOutdated(nowMs)) return
    const answers = await this.#readPages(retentionStartsQuery)
    this.#retentionStarts.replace(
      answers.map(({ page }) => page),
      nowMs,
    )
  }

  /** The unacknowledged records (jobs) of all share groups; null if no broker reports them. */
  async #countJobs(): Promise<ReadonlyMap<string, readonly Attempts[]> | null> {
    // Ignore brokers that do not respond, because share group members cannot hold unacknowledged records from
    // such a broker.
    const answers = await this.#readPages(`${jobsQuery}&${deletedJobsQuery}`)
    for (const { url, page } of answers) this.#deletedJobs.add(url, page)
    const pages = answers.map(({ page }) => page)
    return pages.some(countsJobs) ? jobCounts(pages) : null
  }

  /** The end offsets of these partitions at earlier times on the monotonic clock. */
  async #earlierEnds(
    lagging: readonly (TopicPartition & { end: number })[],
    { ts, nowMs }: { ts: number; nowMs: number },
  ): Promise<Map<string, NonNullable<PartitionProgress['earlier']>>> {
    const unique = new Map(lagging.map(partition => [partitionKey(partition), partition]))
    const found = await Promise.all(
      earlierMs.map(ms => readOffsets(this.#cluster, [...unique.values()], ts - ms)),
    )
    const endsOf = (key: string) =>
      found.flatMap((ends, index) => {
        const [partition, end, agoMs] = [unique.get(key)!, ends.get(key), earlierMs[index]!]
        // If records have arrived after the newest timestamp, the timestamps are those of old events.
        const isImport = end === partition.end && (this.#retentionStarts.of(partition) ?? 0) > ts - agoMs
        return end === undefined || isImport ? [] : [{ ts: nowMs - agoMs, end }]
      })
    return new Map([...unique.keys()].map(key => [key, endsOf(key)]))
  }
}

/**
 * Returns the offsets from which the lag is counted in partitions without a committed offset. An assigned
 * partition is watched from its present end on, so that a member that fails on its very first record shows
 * lag. That does not apply to a group that never commits, because such a group keeps its offsets elsewhere.
 */
function presumedOf(
  group: GroupOffsets,
  rows: readonly PartitionLag[],
  ends: LogBounds['ends'],
): PresumedOffset[] {
  if (group.committed.length === 0 || group.type === 'share') return []
  return rows.flatMap(({ topic, partition, committed, position, isAssigned, isUnassigned }) => {
    const offset = position ?? (isAssigned ? ends.get(partitionKey({ topic, partition })) : undefined)
    if (committed !== null || offset === undefined) return []
    return { topic, partition, offset, ...(isUnassigned && { isUnassigned }) }
  })
}

function stuckAt(position: GroupPosition): NonNullable<GroupRecord['stuck']>[number] {
  const { topic, partition, offset } = position
  const [oldest] = unfinishedJobs(position)
  return { topic, partition, offset, ...(oldest && { offset: oldest.offset, deliveries: oldest.deliveries }) }
}

function topicLagsOf(
  positions: readonly PartitionOffset[],
  progress: ReadonlyMap<string, PartitionProgress>,
) {
  const lags = new Map<string, number>()
  for (const position of positions)
    lags.set(position.topic, (lags.get(position.topic) ?? 0) + lagOf(progress.get(partitionKey(position))!))
  return Array.from(lags, ([topic, lag]) => ({ topic, lag }))
    .sort((a, b) => b.lag - a.lag)
    .slice(0, maxLaggingNamed)
}

function spreadOf(
  positions: readonly PartitionOffset[],
  progress: ReadonlyMap<string, PartitionProgress>,
  history: GroupHistory,
  nowMs: number,
): NonNullable<GroupRecord['spread']> {
  const rows = positions.map(({ topic, partition, offset }) => {
    const key = partitionKey({ topic, partition })
    const waitedMs = Math.round(nowMs - (history.waitingSinceMs(key) ?? nowMs))
    return { topic, partition, offset, waitedMs, lag: lagOf(progress.get(key)!) }
  })
  const { topic, partition, lag } = rows.reduce((a, b) => (b.lag > a.lag ? b : a))
  const { lag: _, ...longestWait } = rows.reduce((a, b) => (b.waitedMs > a.waitedMs ? b : a))
  return {
    partitions: rows.length,
    largest: { topic, partition, lag },
    ...(longestWait.waitedMs > 0 && { longestWait }),
  }
}

function watch(earlier: Partial<GroupRecord> = {}): Watched {
  const { stuck = [], unsubscribed = [], presumed = [] } = earlier
  const history = new GroupHistory(new Map(stuck.map(position => [partitionKey(position), position.offset])))
  return {
    history,
    losses: new LossTracker(earlier),
    rebalances: new RebalanceCount(),
    positions: null,
    firstEnds: new Map(),
    unsubscribed,
    dropped: earlier.dropped,
    presumed,
  }
}
