import { errorCode } from '@vivarium/kafka-protocol'
import { nextCount } from '@vivarium/platform/internal/base'
import { type Change, Decisions } from '../../decisions.ts'
import {
  emptyShareGroup,
  type FindTopic,
  isReading,
  isSameSet,
  type SharedTopic,
  type ShareGroup,
  type ShareHeartbeat,
  type ShareMember,
  settled,
  shareHeartbeat,
  unchangedMember,
  uninitialized,
  unsettled,
  withoutMember,
} from './share-group.ts'
import { replayedShare, shareChangesBetween, shareDeletionOf } from './stored-share-group.ts'

/**
 * Where a share partition starts. A numeric offset replaces any existing progress, while `beginning` and
 * `configured` keep existing progress. Without existing progress, the group starts at offset 0 (`beginning`)
 * or according to `share.auto.offset.reset` (`configured`).
 */
type Start = number | 'beginning' | 'configured'

export interface StateToCreate {
  readonly topicId: string
  readonly partition: number
  readonly start: Start
}

/** The parts of its coordinator that a share group uses. */
export interface ShareGroupHost {
  readonly maxSize: number
  sessionTimeoutMs(groupId: string): number
  append(groupId: string, changes: readonly Change[]): { isWritten: boolean; settled: Promise<number> }
  /** Initializes share-partition state in `__share_group_state`. Resolves to the error code. */
  createStates(groupId: string, stateEpoch: number, states: readonly StateToCreate[]): Promise<number>
  deleteStates(groupId: string, topics: ReadonlyMap<string, SharedTopic>): Promise<number>
  /** Resolves to the result of a task, or to an error on timeout. */
  soon(task: Promise<number>): Promise<number>
  rebalancing(): void
  log(message: string): void
}

/**
 * Serves a share group (KIP-932). `share-group.ts` computes the group's next state. This class persists each
 * new state before a member sees it, initializes share partitions before they are assigned, and expires
 * sessions.
 */
export class LiveShareGroup {
  readonly type = 'share'
  readonly protocolType = 'share'
  readonly id: string
  readonly #host: ShareGroupHost
  readonly #decisions: Decisions<ShareGroup>
  /** When each member's session expires. */
  readonly #sessions = new Map<string, number>()
  /** The latest fully assigned state, with the topic metadata version for which that holds. */
  #complete: { group: ShareGroup; topicsVersion: number } | null = null
  /** Share-partition initializations in flight. */
  #creating: Promise<number> | null = null

  constructor(id: string, host: ShareGroupHost, group: ShareGroup) {
    this.id = id
    this.#host = host
    this.#decisions = new Decisions(group, {
      empty: emptyShareGroup,
      changesBetween: (before, after) => shareChangesBetween(id, before, after),
      append: changes => host.append(id, changes),
    })
  }

  /** The current state of the group. It is immutable: the next decision creates another object. */
  get current(): ShareGroup {
    return this.#decisions.current
  }

  get state(): 'Empty' | 'Stable' {
    return this.current.members.size === 0 ? 'Empty' : 'Stable'
  }

  /**
   * Returns the member after its heartbeat and whether its assignment has changed, or an error code.
   * `topicsVersion` changes whenever the results of `find` may change.
   */
  async beat(
    request: ShareHeartbeat,
    find: FindTopic,
    topicsVersion: number,
    nowMs: number,
  ): Promise<{ member: ShareMember; hasNewPartitions: boolean } | number> {
    // Most heartbeats change nothing, and their cost must not grow with the size of the group.
    if (this.#complete?.group === this.current && this.#complete.topicsVersion === topicsVersion) {
      const member = unchangedMember(this.current, request)
      if (member !== null) {
        this.#sessions.set(member.id, nowMs + this.#host.sessionTimeoutMs(this.id))
        return (await this.#decisions.put(this.current)) || { member, hasNewPartitions: false }
      }
    }
    const before = this.current.members.get(request.memberId)?.assigned ?? new Set()
    let answer = await this.#decide(request, find, topicsVersion, nowMs)
    const missing = typeof answer === 'number' ? new Map() : uninitialized(this.current, find)
    // If that fails or times out, the member gets these partitions with a later heartbeat.
    if (missing.size > 0 && (await this.#host.soon(this.#create(missing))) === errorCode.NONE)
      answer = await this.#decide(request, find, topicsVersion, nowMs)
    if (typeof answer === 'number') return answer
    return { member: answer, hasNewPartitions: !isSameSet(before, answer.assigned) }
  }

  async #decide(
    request: ShareHeartbeat,
    find: FindTopic,
    topicsVersion: number,
    nowMs: number,
  ): Promise<ShareMember | number> {
    const decision = shareHeartbeat(this.current, request, find, this.#host.maxSize)
    if (typeof decision === 'number') return decision
    const isRebalancing = decision.group.epoch !== this.current.epoch
    const stored = this.#decisions.put(decision.group)
    const isComplete = this.current === decision.group && uninitialized(this.current, find).size === 0
    this.#complete = isComplete ? { group: this.current, topicsVersion } : null
    this.#sessions.set(request.memberId, nowMs + this.#host.sessionTimeoutMs(this.id))
    if (isRebalancing) this.#host.rebalancing()
    return (await stored) || decision.member
  }

  #create(topics: ReadonlyMap<string, SharedTopic>): Promise<number> {
    const { current } = this
    const startOf = (topicId: string) =>
      isReading(current, topics.get(topicId)!.name) ? 'beginning' : 'configured'
    this.#creating ??= this.initialize(topics, startOf).finally(() => {
      this.#creating = null
    })
    return this.#creating
  }

  async leave(memberId: string): Promise<number> {
    if (!this.current.members.has(memberId)) return errorCode.UNKNOWN_MEMBER_ID
    return this.#remove(memberId, 'left')
  }

  #remove(memberId: string, reason: string): Promise<number> {
    const code = this.#decisions.put(withoutMember(this.current, memberId))
    // If the write failed, the member is still there, and `elapse` retries.
    if (this.current.members.has(memberId)) return code
    this.#sessions.delete(memberId)
    this.#host.log(`Member ${memberId} of share group ${this.id} ${reason}`)
    return code
  }

  // ---- share-partition state ------------------------------------------------------------------------------

  /**
   * Initializes share partitions, or resets their start offsets. The partitions are first recorded in the
   * group's own state, so that they can be deleted with the group even if this coordinator crashes halfway.
   */
  async initialize(
    topics: ReadonlyMap<string, SharedTopic>,
    startOf: (topicId: string, partition: number) => Start,
  ): Promise<number> {
    const noted = { ...this.current, unsettled: unsettled(this.current, topics).unsettled }
    const code = await this.#decisions.put(noted)
    if (code !== errorCode.NONE) return code
    const states = Array.from(topics, ([topicId, { partitions }]) =>
      Array.from(partitions, partition => ({ topicId, partition, start: startOf(topicId, partition) })),
    ).flat()
    const created = await this.#host.createStates(this.id, this.current.epoch, states)
    return created || this.#decisions.put(settled(this.current, topics, true))
  }

  /** Resets start offsets. The new state epoch fences leaders that still have the old ones. */
  async move(startOffsets: ReadonlyMap<string, SharedTopic & { offsets: ReadonlyMap<number, number> }>) {
    const code = await this.#decisions.put({ ...this.current, epoch: nextCount(this.current.epoch) })
    return (
      code || this.initialize(startOffsets, (id, partition) => startOffsets.get(id)!.offsets.get(partition)!)
    )
  }

  /** Deletes the share-partition state of these topics. */
  async forget(topics: ReadonlyMap<string, SharedTopic>): Promise<number> {
    const code = await this.#decisions.put(unsettled(this.current, topics))
    if (code !== errorCode.NONE) return code
    const deleted = await this.#host.deleteStates(this.id, topics)
    return deleted || this.#decisions.put(settled(this.current, topics, false))
  }

  /** Deletes all share-partition state, because the group is being deleted. */
  forgetAll(): Promise<number> {
    const { current } = this
    return this.forget(unsettled(current, current.initialized).unsettled)
  }

  // ---- time -----------------------------------------------------------------------------------------------

  /** Removes members whose session has expired. */
  elapse(nowMs: number): void {
    for (const [memberId, endsAtMs] of this.#sessions)
      if (endsAtMs <= nowMs) void this.#remove(memberId, 'missed its session timeout')
  }

  /**
   * Call when this coordinator takes over the group. Each member then has one session timeout to send a
   * heartbeat.
   */
  resume(nowMs: number): void {
    const endsAtMs = nowMs + this.#host.sessionTimeoutMs(this.id)
    for (const memberId of this.current.members.keys()) this.#sessions.set(memberId, endsAtMs)
  }

  // ---- common group interface
  // ------------------------------------------------------------------------------------------------------------

  /** Share groups have no offset commits. Their members acknowledge records instead. */
  checkCommit(): number {
    return errorCode.GROUP_ID_NOT_FOUND
  }

  checkTransactionalCommit(): number {
    return errorCode.GROUP_ID_NOT_FOUND
  }

  subscribedTopics(): ReadonlySet<string> {
    return new Set(this.current.members.values().flatMap(({ topicNames }) => topicNames))
  }

  replay(key: Buffer, value: Buffer | null): void {
    this.#decisions.current = replayedShare(this.current, key, value)
  }

  /** The tombstones that delete the group, which must be empty. */
  deletion(): Change[] {
    return shareDeletionOf(this.id)
  }

  /** Nothing to do: pending requests complete with the writes that they wait for. */
  end(): void {}
}
