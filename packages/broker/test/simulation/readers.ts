import {
  consumerGroupHeartbeat,
  decodeRecords,
  errorCode,
  heartbeat,
  joinGroup,
  offsetCommit,
  offsetFetch,
  syncGroup,
} from '@vivarium/kafka-protocol'
import { during, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { ClusterClient } from './client.ts'
import type { History } from './history.ts'
import { replicasOf } from './replicas.ts'

const groupId = 'readers'
const topic = 'events'
const timeoutMs = 2_000

/** Settings that expire sessions quickly, and have committed offsets compacted. */
export const groupLimits = {
  'group.min.session.timeout.ms': 1_000,
  'group.consumer.min.session.timeout.ms': 1_000,
  'group.consumer.session.timeout.ms': timeoutMs,
  'group.consumer.min.heartbeat.interval.ms': 100,
  'group.consumer.heartbeat.interval.ms': 300,
  'group.initial.rebalance.delay.ms': 50,
  'offsets.topic.segment.bytes': 2_000,
}

/** The results of all members, by partition. */
interface Progress {
  readonly history: History
  /** `partition offset` of each record that a member has read. */
  readonly read: Set<string>
  /** The offset that was last committed or fetched. */
  readonly committed: Map<number, number>
  /** The offsets that were committed when the group had read everything. No later fetch may return less. */
  readonly ends: Map<number, number>
  /** The highest log start offset to which a leader has sent a member. */
  readonly toldStarts: Map<number, number>
  readonly problems: string[]
}

/**
 * A member of a consumer group. It continues at the committed offset with every fetch, so that a wrong one
 * shows immediately.
 */
abstract class Member extends ClusterClient {
  protected memberId = ''
  /** Generation, or member epoch. */
  protected epoch = 0
  protected partitions: readonly number[] = []
  readonly #progress: Progress

  constructor(name: string, host: string, cluster: SimulatedCluster, progress: Progress) {
    super(name, host, cluster)
    this.#progress = progress
  }

  /** Joins the group or stays in it. Resolves to whether it may read its partitions. */
  protected abstract beat(coordinator: number): Promise<boolean>

  async run(): Promise<void> {
    while (!this.isStopped) {
      const coordinator = await this.coordinator(groupId)
      if (coordinator !== null && (await this.beat(coordinator)))
        await Promise.all(this.partitions.map(partition => this.#read(coordinator, partition)))
      await this.pause(this.world.chance.between(100, 500))
    }
  }

  async #read(coordinator: number, partitionIndex: number): Promise<void> {
    const { history, read, committed, ends, toldStarts, problems } = this.#progress
    const end = ends.get(partitionIndex) ?? 0
    const topics = [{ name: topic, partitionIndexes: [partitionIndex] }]
    const answer = await this.ask(coordinator, offsetFetch, 7, { groupId, topics })
    const found = answer?.errorCode === errorCode.NONE ? answer.topics[0]?.partitions[0] : undefined
    const leader = found?.errorCode === errorCode.NONE ? await this.leader(topic, partitionIndex) : null
    if (leader === null) return
    const from = Math.max(0, found!.committedOffset)
    committed.set(partitionIndex, from)
    if (from < end)
      problems.push(`the offset of ${topic}-${partitionIndex} has fallen from ${end} to ${from}`)
    const result = await this.fetch(leader, topic, partitionIndex, from, 0)
    let committedOffset = from
    if (result?.errorCode === errorCode.OFFSET_OUT_OF_RANGE) {
      const start = (await this.startOffset(leader.id, topic, partitionIndex)) ?? 0
      toldStarts.set(partitionIndex, Math.max(start, toldStarts.get(partitionIndex) ?? 0))
      committedOffset = Math.max(from, start)
    }
    for (const { offset, value } of decodeRecords(result?.records ?? Buffer.alloc(0))) {
      if (offset < from) continue
      history.read(topic, partitionIndex, offset, value!.toString().trim())
      read.add(`${partitionIndex} ${offset}`)
      committedOffset = offset + 1
    }
    if (committedOffset === from) return
    await this.ask(coordinator, offsetCommit, 9, {
      groupId,
      memberId: this.memberId,
      generationIdOrMemberEpoch: this.epoch,
      topics: [{ name: topic, partitions: [{ partitionIndex, committedOffset, committedMetadata: '' }] }],
    })
  }
}

/** Uses the consumer protocol (KIP-848). */
class ConsumerMember extends Member {
  #topicId = ''

  protected async beat(coordinator: number): Promise<boolean> {
    this.memberId = this.name
    const owned =
      this.partitions.length === 0 ? [] : [{ topicId: this.#topicId, partitions: [...this.partitions] }]
    const answer = await this.ask(coordinator, consumerGroupHeartbeat, 1, {
      groupId,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      rebalanceTimeoutMs: timeoutMs,
      subscribedTopicNames: [topic],
      topicPartitions: owned,
    })
    const isOut: number[] = [
      errorCode.UNKNOWN_MEMBER_ID,
      errorCode.FENCED_MEMBER_EPOCH,
      errorCode.GROUP_ID_NOT_FOUND,
    ]
    if (answer !== null && isOut.includes(answer.errorCode)) [this.epoch, this.partitions] = [0, []]
    if (answer?.errorCode !== errorCode.NONE) return false
    const [assigned] = answer.assignment?.topicPartitions ?? []
    this.epoch = answer.memberEpoch
    this.#topicId = assigned?.topicId ?? this.#topicId
    if (answer.assignment !== null) this.partitions = assigned?.partitions ?? []
    return true
  }
}

/** Uses the classic protocol, with one byte for each partition of an assignment. */
class ClassicMember extends Member {
  /** The number of partitions when it joined; 0 while it must join. */
  #partitionCount = 0

  protected async beat(coordinator: number): Promise<boolean> {
    const count = (await this.topic(topic))?.partitions.length ?? 0
    if (count > this.#partitionCount) return this.#join(coordinator, count)
    if (this.#partitionCount === 0) return false
    const answer = await this.ask(coordinator, heartbeat, 4, {
      groupId,
      memberId: this.memberId,
      generationId: this.epoch,
    })
    if (answer !== null && answer.errorCode !== errorCode.NONE) this.#partitionCount = 0
    return answer?.errorCode === errorCode.NONE
  }

  async #join(coordinator: number, count: number): Promise<boolean> {
    const joined = await this.ask(coordinator, joinGroup, 6, {
      groupId,
      memberId: this.memberId,
      sessionTimeoutMs: timeoutMs,
      rebalanceTimeoutMs: timeoutMs,
      protocolType: 'simulated',
      protocols: [{ name: 'by number', metadata: Buffer.of(count) }],
    })
    this.#partitionCount = 0
    if (joined?.errorCode === errorCode.UNKNOWN_MEMBER_ID) this.memberId = ''
    if (joined?.errorCode === errorCode.MEMBER_ID_REQUIRED) this.memberId = joined.memberId
    if (joined?.errorCode !== errorCode.NONE) return false
    const { members, generationId } = joined
    const all = Array.from(
      { length: Math.max(0, ...members.map(({ metadata }) => metadata[0]!)) },
      (_, index) => index,
    )
    const assignments = members.map(({ memberId }, at) => ({
      memberId,
      assignment: Buffer.from(all.filter(index => index % members.length === at)),
    }))
    const synced = await this.ask(coordinator, syncGroup, 4, {
      groupId,
      memberId: this.memberId,
      generationId,
      assignments,
    })
    if (synced?.errorCode !== errorCode.NONE) return false
    this.epoch = generationId
    this.partitions = [...synced.assignment]
    this.#partitionCount = count
    return true
  }
}

/** A consumer group with two members, running from the start. */
export class Readers {
  readonly #cluster: SimulatedCluster
  readonly #progress: Progress
  readonly #members: readonly Member[]
  readonly #work: Promise<unknown>

  constructor(cluster: SimulatedCluster, history: History) {
    this.#cluster = cluster
    this.#progress = {
      history,
      read: new Set(),
      committed: new Map(),
      ends: new Map(),
      toldStarts: new Map(),
      problems: [],
    }
    const Kind = cluster.world.chance.pick([ClassicMember, ConsumerMember])
    this.#members = [1, 2].map(id => new Kind(`member${id}`, `10.0.7.${id}`, cluster, this.#progress))
    this.#work = Promise.all(this.#members.map(member => member.run()))
  }

  /** Waits until the group has read everything. Nobody may write any more. */
  async catchUp(partitions: readonly number[]): Promise<void> {
    const { committed, ends } = this.#progress
    const logs = this.#logsOf(partitions)
    await this.#cluster.world.until(
      'the consumer group has committed the end of every partition',
      60_000,
      () => logs.every(log => committed.get(log.partition) === log.logEndOffset),
    )
    for (const log of logs) ends.set(log.partition, log.logEndOffset)
  }

  #logsOf(partitions: readonly number[]) {
    return partitions.map(index => replicasOf(this.#cluster, topic, index).find(one => one.isLeader)!.log)
  }

  /**
   * Lets the group finish once nobody writes. Returns the records that it has skipped or forgotten. A deletion that
   * was requested, but never confirmed, may have taken effect on one leader alone.
   */
  async check(partitions: readonly number[], mayBeDeletedBefore = 0): Promise<string[]> {
    const { read, toldStarts, problems } = this.#progress
    const logs = this.#logsOf(partitions)
    await this.catchUp(partitions)
    for (const member of this.#members) member.stop()
    await during(this.#cluster.world, 'the members have ended', this.#work)
    for (const { name, partition, logStartOffset, logEndOffset } of logs) {
      const deletedBefore = Math.min(mayBeDeletedBefore, toldStarts.get(partition) ?? 0)
      for (let offset = Math.max(logStartOffset, deletedBefore); offset < logEndOffset; offset++)
        if (!read.has(`${partition} ${offset}`))
          problems.push(`the consumer group has skipped offset ${offset} of ${name}`)
    }
    return problems
  }
}
