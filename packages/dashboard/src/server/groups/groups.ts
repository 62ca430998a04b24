import { applyReset, planReset, queueEffect, type ResetTarget, skipJob } from '@vivarium/jobs/internal'
import { Admin, type Cluster, KafkaError, type PartitionOffset, ServerError } from '@vivarium/kafka-client'
import {
  type GroupPosition,
  groupLag,
  groupProgress,
  type LogBounds,
  offsetsOf,
  partitionsOf,
  queueProgress,
  topicsReadBy,
} from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionKey, partitionName } from '@vivarium/kafka-protocol/internal'
import type { GroupRecord } from '@vivarium/monitor'
import { ReadableOffsets } from '@vivarium/monitor/internal/client'
import { groupStatuses, statusOf } from '../../api/group-status.ts'
import type {
  GivenUpJobs,
  GroupDetails,
  GroupLook,
  GroupMemberView,
  GroupPage,
  JobToSkip,
  LagQuery,
  OffsetMove,
  OffsetReset,
  Reader,
  RecordToSkip,
} from '../../api/groups.ts'
import { isService } from '../../api/service-groups.ts'
import { RequestError } from '../http.ts'
import { readOffsetRanges } from '../records/read-offset-ranges.ts'
import { boundsOf } from '../topics/partition-offsets.ts'
import { DeadLetterSearch } from './dead-letter-search.ts'
import { type GroupOffsets, offsetsOfGroups } from './group-offsets.ts'
import { queueView } from './queue-view.ts'
import { reachableGroups } from './reachable-groups.ts'
import { topicLag, topicsOfGroup } from './topic-lag.ts'

/** The maximum number of partitions for which the dashboard shows the time lag. */
const maxDated = 20
/** The number of partitions with the smallest lags that are examined too, because those may be only markers. */
const maxSmallLags = 200
/**
 * Fetching the offsets of all groups is slow. The result is therefore cached for ten times the duration of
 * the fetch, and for at least two seconds.
 */
const restPerLook = 10
const freshForMs = 2_000

/** Shows consumer groups with their members and offsets, and resets the offsets. */
export class Groups {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #recordOf: (id: string) => GroupRecord | null
  readonly #deadLetters: DeadLetterSearch

  #offsets: Promise<GroupOffsets[]> | null = null
  #offsetsStaleAtMs = 0

  /** `recordOf` returns the monitor's latest sample of a group. */
  constructor(cluster: Cluster, recordOf: (id: string) => GroupRecord | null = () => null) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#recordOf = recordOf
    this.#deadLetters = new DeadLetterSearch(cluster)
  }

  /** The ids of all groups that have a coordinator. */
  async list(): Promise<string[]> {
    const { groups } = await reachableGroups(this.#cluster)
    return groups.map(({ groupId }) => groupId)
  }

  /**
   * Returns a page of consumer groups, with unhealthy groups first. `isOpen` and `isTopicOpen` decide which
   * groups and topics the user may see.
   */
  async lag(
    query: LagQuery,
    isOpen: (id: string) => boolean,
    isTopicOpen: (name: string) => boolean = () => true,
  ): Promise<GroupPage> {
    const { search, internal, from, count } = query
    const wanted = search.trim().toLowerCase()
    const { groups, problem } = await reachableGroups(this.#cluster)
    const all = groups
      .map(({ groupId }) => groupId)
      .filter(id => isOpen(id) && (internal === 'true' || !isService(id)))
    const found = all.filter(id => id.toLowerCase().includes(wanted))
    const rows = found.map(id => ({ id, look: this.#lookAt(id) }))
    const rank = ({ look }: (typeof rows)[number]) => groupStatuses.indexOf(statusOf(look))
    // The list is already sorted by name, and the stable sort keeps that order among groups of equal rank.
    rows.sort((a, b) => rank(a) - rank(b))
    const page = rows.slice(from, from + count).map(row => {
      const topics = this.#recordOf(row.id)?.topicLags?.map(({ topic }) => topic)
      return topics === undefined ? row : { ...row, topics: topics.filter(isTopicOpen) }
    })
    return { total: all.length, found: found.length, rows: page, ...(problem !== null && { problem }) }
  }

  /** The groups that read a topic. */
  async readersOf(topic: string): Promise<Reader[]> {
    const info = await this.#cluster.topic(topic)
    const [groups, bounds] = await Promise.all([
      this.#allOffsets(),
      boundsOf(this.#cluster, partitionsOf([info])),
    ])
    return groups
      .filter(({ id, topics }) => topicsOfGroup(topics, this.#recordOf(id)).includes(topic))
      .map(({ id, committed }) => ({
        id,
        look: this.#lookAt(id),
        ...topicLag(info, committed, bounds, this.#recordOf(id)),
      }))
      .sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0) || (a.id < b.id ? -1 : 1))
  }

  #allOffsets(): Promise<GroupOffsets[]> {
    const startMs = performance.now()
    if (this.#offsets !== null && startMs < this.#offsetsStaleAtMs) return this.#offsets
    const offsets = offsetsOfGroups(this.#cluster)
    this.#offsets = offsets
    this.#offsetsStaleAtMs = Number.POSITIVE_INFINITY
    const end = (restMs: number) => {
      this.#offsetsStaleAtMs = performance.now() + restMs
    }
    offsets.then(
      () => end(Math.max(freshForMs, (performance.now() - startMs) * restPerLook)),
      () => end(0),
    )
    return offsets
  }

  async describe(id: string): Promise<GroupDetails> {
    const [group] = await this.#admin.describeConsumerGroups([id])
    // Kafka describes a group that does not exist as dead.
    if (group.state === 'Dead') throw new ServerError(errorCode.GROUP_ID_NOT_FOUND, `group ${id}`)
    const members = group.members.map(member => ({
      id: member.memberId,
      clientId: member.clientId,
      host: member.host.replace(/^\//, ''),
      assigned: member.partitions,
    }))
    const readers = Map.groupBy(
      members.flatMap(({ clientId, assigned }) =>
        assigned.map(place => ({ name: partitionName(place), clientId })),
      ),
      ({ name }) => name,
    )
    const progress = { ...group, committed: await groupProgress(this.#cluster, id) }
    // Committed offsets may outlive their topic.
    const places = partitionsOf(await this.#cluster.refresh(topicsReadBy(progress)))
    const bounds = await boundsOf(this.#cluster, places)
    const rows = groupLag(progress, places, bounds, this.#recordOf(id)?.presumed)
    const next = await this.#nextRecords(rows, bounds, group.type === 'share')
    const partitions = rows.map(({ isAssigned: _, isUnassigned: __, ...row }) => ({
      ...row,
      oldestMs: null,
      ...next.get(partitionKey(row)),
      end: bounds.ends.get(partitionKey(row)) ?? null,
      reader: readerOf(readers.get(partitionName(row)) ?? []),
    }))
    return {
      id,
      state: group.state,
      members: members.map(
        ({ assigned, ...member }): GroupMemberView => ({
          ...member,
          partitions: assigned.map(partitionName),
        }),
      ),
      partitions: partitions.sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition),
      look: this.#lookAt(id),
      isQueue: group.type === 'share',
      givenUp: group.type === 'share' ? await this.#givenUp(id) : null,
      ...(group.type === 'share' && { queue: queueView(this.#cluster, progress.committed) }),
    }
  }

  /** The topics in which dead letters were found whose headers name the group. */
  async deadLetterTopics(id: string): Promise<{ topics: string[] }> {
    return { topics: await this.#deadLetters.topicsOf(id) }
  }

  skipJob(id: string, { deadLetterTopic, ...job }: JobToSkip): Promise<void> {
    return skipJob(this.#cluster, id, job, { deadLetterTopic })
  }

  #lookAt(id: string): GroupLook | null {
    const record = this.#recordOf(id)
    if (record === null) return null
    const { verdict, lag, members, attempts = null, stuck, stalledMs, unsubscribed, oldestMs, trend } = record
    const { lost, belowStart, beyondEnd, expiry, waitsFor, unknown } = record
    return {
      ts: record.ts,
      verdict,
      lag,
      members,
      attempts,
      ...(oldestMs !== undefined && { oldestMs }),
      ...(unknown && { unknown }),
      ...(trend && { trend }),
      ...(lost && { lost }),
      ...(belowStart && { belowStart }),
      ...(beyondEnd && { beyondEnd }),
      ...(expiry && { expiry }),
      ...(stuck && { stuck }),
      ...(waitsFor && { waitsFor }),
      ...(stalledMs && { stalledMs }),
      ...(unsubscribed && { unsubscribed }),
    }
  }

  async #givenUp(id: string): Promise<GivenUpJobs | null> {
    const keys = ['share.delivery.count.limit', 'errors.deadletterqueue.topic.name'] as const
    try {
      const found = await this.#admin.describeConfigs({ type: 'group', name: id }, keys)
      const [limit, topic] = keys.map(key => found.find(({ name }) => name === key)?.value || null)
      // Vivarium's brokers apply the default limit only to groups that have a dead-letter topic.
      const isDefault = found.some(({ name, source }) => name === keys[0] && source === 'DEFAULT_CONFIG')
      const isApache = this.#cluster.levelOf('metadata.version') > 0
      const isEndless = topic == null && isDefault && !isApache
      return {
        mostAttempts: limit == null || isEndless ? null : Number(limit),
        topic: topic ?? null,
        letters: topic == null ? null : await this.#countRecords(topic),
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return null
    }
  }

  /** Null if there is no such topic, or a partition is unavailable. */
  async #countRecords(name: string): Promise<number | null> {
    const [topic] = await this.#cluster.refresh([name])
    if (topic === undefined) return null
    const { starts, ends } = await boundsOf(this.#cluster, partitionsOf([topic]))
    if (Math.min(starts.size, ends.size) < topic.partitions.length) return null
    return [...ends].reduce((total, [key, end]) => total + end - starts.get(key)!, 0)
  }

  /**
   * Resets the group's offsets. With `isPreview`, only returns the new offsets. Kafka rejects a reset while
   * the group has members.
   */
  async reset(id: string, reset: OffsetReset): Promise<OffsetMove[]> {
    const { topic, partition: only } = reset
    const partitions = (await this.#cluster.topic(topic)).partitions
      .map((_, partition) => ({ topic, partition }))
      .filter(({ partition }) => only === undefined || partition === only)
    if (partitions.length === 0) throw new RequestError(404, `${topic} has no partition ${only}`)
    const [{ type, members }] = await this.#admin.describeConsumerGroups([id])
    const current: GroupPosition[] =
      type === 'share'
        ? (await queueProgress(this.#cluster, id)).filter(place => place.topic === topic)
        : await this.#admin.listConsumerGroupOffsets(id, partitions, { requireStable: true })
    // The preview shows the offset to which a target outside the log is moved, so it needs no warning.
    const changes = await planReset(this.#cluster, partitions, current, targetOf(reset), () => {})
    const group = { id, isShare: type === 'share', hasMembers: members.length > 0 }
    if (!reset.isPreview) await applyReset(this.#cluster, group, changes)
    const positions = new Map(current.map(position => [position.partition, position]))
    return changes.map(({ offset, committed, start, end, partition }) => ({
      topic,
      partition,
      from: committed,
      to: offset,
      ...(committed === null && { start }),
      ...(group.isShare && { jobs: queueEffect(positions.get(partition), { offset, start, end }) }),
    }))
  }

  /**
   * Skips the group's next record in one partition, by committing the offset after that record. `offset`
   * identifies the record to skip, so that a different record is not skipped if the group has advanced in the
   * meantime.
   */
  async skip(id: string, { topic, partition, offset }: RecordToSkip): Promise<OffsetMove> {
    const [{ type, members }] = await this.#admin.describeConsumerGroups([id])
    if (type === 'share')
      throw new RequestError(
        400,
        `${id} is a share group, which has no next record. Move or drop the job with skip-job instead`,
      )
    if (members.length > 0) throw hasMembers(id, 'skip a record')
    const position = { topic, partition }
    const [committed] = await this.#admin.listConsumerGroupOffsets(id, [position], { requireStable: true })
    if (committed === undefined)
      throw new RequestError(404, `${id} has no committed offset in ${partitionName(position)}`)
    const next = await this.#nextOffset(committed)
    if (next !== offset) {
      const actual = next === null ? 'it has consumed all records' : `its next record is at offset ${next}`
      throw new RequestError(409, `${id} is not at offset ${offset} of ${partitionName(position)}: ${actual}`)
    }
    await this.#admin.alterConsumerGroupOffsets(id, [{ ...position, offset: offset + 1 }])
    return { ...position, from: committed.offset, to: offset + 1 }
  }

  /**
   * Returns the offset of the first record at or after `position`, or null if there is no such record.
   * `position` itself may point to a transaction marker or to a gap in the log.
   */
  async #nextOffset(position: PartitionOffset): Promise<number | null> {
    const [{ offset: end }] = (await offsetsOf(this.#cluster, [position], 'latest')) as [PartitionOffset]
    for await (const { records } of readOffsetRanges(
      this.#cluster,
      [{ ...position, end }],
      new AbortController().signal,
    ))
      if (records.next()) return records.offset
    return null
  }

  /**
   * Deletes a group's committed offsets for a topic. Kafka rejects the request while a member subscribes to
   * the topic.
   */
  async deleteOffsets(id: string, topic: string): Promise<void> {
    const [{ type, members }] = await this.#admin.describeConsumerGroups([id])
    if (type === 'share') {
      if (members.length > 0) throw hasMembers(id, 'delete its offsets')
      return this.#admin.deleteShareGroupOffsets(id, [topic])
    }
    const committed = (await this.#admin.listConsumerGroupOffsets(id)).filter(
      position => position.topic === topic,
    )
    if (committed.length === 0) throw new RequestError(404, `${id} has no committed offsets in ${topic}`)
    await this.#admin.deleteConsumerGroupOffsets(id, committed)
  }

  async delete(id: string): Promise<void> {
    try {
      await this.#admin.deleteConsumerGroups([id])
    } catch (error) {
      if (!(error instanceof ServerError) || error.code !== errorCode.NON_EMPTY_GROUP) throw error
      throw hasMembers(id, 'delete the group')
    }
  }

  /**
   * Finds the time of each partition's first unread record. Like the monitor, it takes the transaction markers and
   * aborted records before that record off the lag, so that the page agrees with the alerts.
   */
  async #nextRecords(
    rows: ReturnType<typeof groupLag>,
    { starts, ends }: LogBounds,
    isQueue: boolean,
  ): Promise<Map<string, { lag: number; oldestMs: number | null }>> {
    const waiting = rows
      .filter(({ lag }) => lag)
      .sort((a, b) => b.lag! - a.lag!)
      .filter((_, index, { length }) => index < maxDated || (!isQueue && index >= length - maxSmallLags))
      .map(({ topic, partition, position, lag }) => {
        const key = partitionKey({ topic, partition })
        const offset = Math.max(position!, starts.get(key)!)
        return { topic, partition, offset, end: ends.get(key)!, lag: lag! }
      })
    const readable = new ReadableOffsets(this.#cluster)
    await readable.examine(waiting)
    return new Map(
      waiting.map(place => {
        const skipped = isQueue ? 0 : (readable.of(place) ?? place.offset) - place.offset
        const found = { lag: Math.max(0, place.lag - skipped), oldestMs: readable.timestampOf(place) ?? null }
        return [partitionKey(place), found]
      }),
    )
  }
}

function targetOf({ to, at }: OffsetReset): ResetTarget {
  if (to === 'offset') return { to, offset: at }
  if (to === 'time') return { to, timestampMs: at }
  return to === 'shift' ? { to, by: at } : { to }
}

function hasMembers(id: string, action: string): RequestError {
  return new RequestError(409, `${id} has active members; stop them before you ${action}`)
}

function readerOf(readers: readonly { clientId: string }[]): string | null {
  return readers.length > 1 ? `${readers.length} members` : (readers[0]?.clientId ?? null)
}
