import { encodeStored, errorCode, groupMetadataKey } from '@vivarium/kafka-protocol'
import { nextCount } from '@vivarium/platform/internal/base'
import { Members } from './members.ts'
import {
  allowsSession,
  electProtocol,
  failedJoin,
  failedSync,
  type GroupOptions,
  type GroupState,
  type JoinRequest,
  type JoinResult,
  type Member,
  nothing,
  type SyncRequest,
  type SyncResult,
  sameProtocols,
} from './membership.ts'
import { subscribedTopics } from './subscription.ts'

export interface GroupEffects {
  /** Returns a unique member id that begins with `prefix`. */
  newMemberId(prefix: string): string
  /** Stores the group, then calls `done` with 0 or with the error for its members. */
  persist(group: Group, done: (errorCode: number) => void): void
}

/** Session timeout of a member until its first rebalance completes. */
const firstJoinMs = 300_000

/**
 * A consumer group in the classic protocol: its members, and the partitions assigned to each in the current
 * generation.
 *
 *     Empty ── first join ──► PreparingRebalance ── all have joined ──► CompletingRebalance ── leader's assignment ──► Stable
 *                                   ▲                                                                                 │
 *                                   └──────────────────── a member joins, leaves or expires ──────────────────────────┘
 *
 * This class does no I/O: callers pass in the requests and the time, and each result goes to the callback
 * that came with its request. The class behaves like GroupMetadata and GroupCoordinator of Kafka 3.9.
 */
export class Group {
  readonly type = 'classic'
  readonly id: string
  readonly #options: GroupOptions
  readonly #effects: GroupEffects
  state: GroupState = 'Empty'
  generation = 0
  protocolType: string | null = null
  protocol: string | null = null
  leader: string | null = null
  /** Wall-clock time of the last state change. Offset retention of an empty group counts from it. */
  stateSinceMs: number
  readonly members = new Members()
  #subscribedTopics: ReadonlySet<string> | null = null
  #rebalanceEndsAtMs = Number.POSITIVE_INFINITY
  /**
   * The earliest time at which the first rebalance of an empty group may complete. Until then, the group
   * waits for more members (`group.initial.rebalance.delay.ms`).
   */
  #mayCompleteAtMs = 0
  #latestDelayMs = 0
  /** Whether this is the first rebalance of an empty group, which waits only for its delay. */
  #isFirstRebalance = false
  #syncEndsAtMs = Number.POSITIVE_INFINITY

  constructor(id: string, options: GroupOptions, effects: GroupEffects, wallMs: number) {
    this.id = id
    this.#options = options
    this.#effects = effects
    this.stateSinceMs = wallMs
  }

  // ---- joining --------------------------------------------------------------------------------------------

  join(request: JoinRequest, nowMs: number, answer: (result: JoinResult) => void): void {
    const refuse = (code: number, memberId = request.memberId) => answer(failedJoin(code, memberId))
    const { memberId } = request
    if (!allowsSession(this.#options, request.sessionTimeoutMs))
      return refuse(errorCode.INVALID_SESSION_TIMEOUT)
    if (this.state === 'Dead') return refuse(errorCode.COORDINATOR_NOT_AVAILABLE)
    if (!this.members.hasRoomFor(memberId, this.#options.maxSize))
      return refuse(errorCode.GROUP_MAX_SIZE_REACHED)
    if (!this.#supports(request)) return refuse(errorCode.INCONSISTENT_GROUP_PROTOCOL)
    if (memberId === '') return this.#joinNew(request, nowMs, answer)
    // A static member gets its id when it joins, never before.
    if (request.groupInstanceId === null && this.members.redeem(memberId))
      return this.#add(memberId, request, nowMs, answer)
    const error = this.members.check(memberId, request.groupInstanceId)
    if (error !== errorCode.NONE) return refuse(error)
    this.#rejoin(this.members.get(memberId)!, request, nowMs, answer)
  }

  #supports(request: JoinRequest): boolean {
    if (request.protocolType === '' || request.protocols.length === 0) return false
    if (this.members.size === 0) return true
    return request.protocolType === this.protocolType && this.members.support(request)
  }

  #joinNew(request: JoinRequest, nowMs: number, answer: (result: JoinResult) => void): void {
    const { groupInstanceId, clientId, canLearnId, sessionTimeoutMs } = request
    if (groupInstanceId !== null) {
      const former = this.members.ofInstance(groupInstanceId)
      const id = this.#effects.newMemberId(groupInstanceId)
      if (former === undefined) return this.#add(id, request, nowMs, answer)
      return this.#replaceStatic(former, id, request, nowMs, answer)
    }
    const id = this.#effects.newMemberId(clientId)
    if (!canLearnId) return this.#add(id, request, nowMs, answer)
    this.members.promise(id, nowMs + sessionTimeoutMs)
    answer(failedJoin(errorCode.MEMBER_ID_REQUIRED, id))
  }

  #add(id: string, request: JoinRequest, nowMs: number, answer: (result: JoinResult) => void): void {
    const member: Member = {
      id,
      groupInstanceId: request.groupInstanceId,
      clientId: request.clientId,
      clientHost: request.clientHost,
      sessionTimeoutMs: request.sessionTimeoutMs,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs,
      protocols: request.protocols,
      assignment: nothing,
      expiresAtMs: nowMs + firstJoinMs,
      joining: answer,
      syncing: null,
    }
    if (this.members.size === 0) this.protocolType = request.protocolType
    this.members.add(member)
    this.leader ??= id
    if (this.state === 'PreparingRebalance' && this.#mayCompleteAtMs > nowMs) {
      // More members may follow, so extend the delay, up to the rebalance timeout.
      this.#mayCompleteAtMs = Math.min(nowMs + this.#options.initialDelayMs, this.#latestDelayMs)
    }
    this.#prepareRebalance(nowMs)
  }

  /**
   * Replaces the entry of a static member that has restarted (KIP-345). A stable group does not rebalance if
   * the protocol that its members elect stays the same.
   */
  #replaceStatic(
    former: Member,
    id: string,
    request: JoinRequest,
    nowMs: number,
    answer: (result: JoinResult) => void,
  ): void {
    former.joining?.(failedJoin(errorCode.FENCED_INSTANCE_ID, former.id))
    former.syncing?.(failedSync(errorCode.FENCED_INSTANCE_ID))
    const member: Member = {
      ...former,
      id,
      joining: null,
      syncing: null,
      protocols: request.protocols,
      sessionTimeoutMs: request.sessionTimeoutMs,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    }
    this.members.add(member)
    const wasLeader = this.leader === former.id
    if (wasLeader) this.leader = id
    member.expiresAtMs = nowMs + member.sessionTimeoutMs
    if (this.state === 'Stable' && electProtocol([...this.members]) === this.protocol) {
      const { canSkipAssignment } = request
      const joined = this.#joined(member)
      // A client that cannot skip the assignment must not be told that it is the leader, because it would
      // compute an assignment that is never distributed.
      const answered = canSkipAssignment
        ? { ...joined, skipAssignment: wasLeader }
        : { ...joined, leader: wasLeader ? former.id : joined.leader, members: [] }
      return this.#effects.persist(this, code =>
        answer(code === errorCode.NONE ? answered : failedJoin(code, id)),
      )
    }
    member.joining = answer
    this.#prepareRebalance(nowMs)
  }

  #rejoin(member: Member, request: JoinRequest, nowMs: number, answer: (result: JoinResult) => void): void {
    const isChanged = !sameProtocols(member.protocols, request.protocols)
    const needsRebalance =
      this.state === 'PreparingRebalance' ||
      this.state === 'Empty' ||
      isChanged ||
      (this.state === 'Stable' && member.id === this.leader)
    if (!needsRebalance) return answer(this.#joined(member))
    member.protocols = request.protocols
    member.sessionTimeoutMs = request.sessionTimeoutMs
    member.rebalanceTimeoutMs = request.rebalanceTimeoutMs
    member.joining?.(failedJoin(errorCode.UNKNOWN_MEMBER_ID, member.id))
    member.joining = answer
    this.#prepareRebalance(nowMs)
  }

  #prepareRebalance(nowMs: number): void {
    if (this.state !== 'PreparingRebalance') {
      for (const member of this.members) {
        member.syncing?.(failedSync(errorCode.REBALANCE_IN_PROGRESS))
        member.syncing = null
        member.assignment = this.state === 'CompletingRebalance' ? nothing : member.assignment
      }
      const timeoutMs = this.members.longestRebalanceMs()
      this.#isFirstRebalance = this.state === 'Empty'
      this.#mayCompleteAtMs = this.#isFirstRebalance ? nowMs + this.#options.initialDelayMs : 0
      this.#latestDelayMs = nowMs + timeoutMs
      this.#rebalanceEndsAtMs = nowMs + Math.max(timeoutMs, this.#options.initialDelayMs)
      this.#syncEndsAtMs = Number.POSITIVE_INFINITY
      this.#moveTo('PreparingRebalance')
    }
    this.#completeIfAllJoined(nowMs)
  }

  #completeIfAllJoined(nowMs: number): void {
    if (this.state !== 'PreparingRebalance' || nowMs < this.#mayCompleteAtMs) return
    if (!this.#isFirstRebalance) {
      if (this.members.isAwaitingSomeone) return
      for (const member of this.members) if (member.joining === null) return
    }
    this.#completeJoin(nowMs)
  }

  #completeJoin(nowMs: number): void {
    for (const member of [...this.members]) {
      if (member.joining === null && member.groupInstanceId === null) this.#remove(member)
    }
    const joined = [...this.members].filter(member => member.joining !== null)
    if (this.members.size > 0 && joined.length === 0) {
      // Only static members are left, and none has rejoined. Keep waiting for them.
      this.#rebalanceEndsAtMs = nowMs + this.members.longestRebalanceMs()
      return
    }
    this.generation = nextCount(this.generation)
    this.#rebalanceEndsAtMs = Number.POSITIVE_INFINITY
    this.#mayCompleteAtMs = 0
    if (this.members.size === 0) {
      this.protocol = null
      this.leader = null
      this.#moveTo('Empty')
      this.#effects.persist(this, () => {})
      return
    }
    if (this.members.get(this.leader ?? '')?.joining == null) this.leader = joined[0]!.id
    this.protocol = electProtocol([...this.members])
    this.#subscribedTopics = this.#readTopics()
    this.#syncEndsAtMs = nowMs + this.members.longestRebalanceMs()
    this.#moveTo('CompletingRebalance')
    for (const member of joined) {
      const answer = member.joining!
      member.joining = null
      member.expiresAtMs = nowMs + member.sessionTimeoutMs
      answer(this.#joined(member))
    }
  }

  #joined(member: Member): JoinResult {
    const isLeader = member.id === this.leader
    return {
      errorCode: errorCode.NONE,
      generationId: this.generation,
      protocolType: this.protocolType,
      protocolName: this.protocol,
      leader: this.leader ?? '',
      memberId: member.id,
      skipAssignment: false,
      members: isLeader
        ? [...this.members].map(m => ({
            memberId: m.id,
            groupInstanceId: m.groupInstanceId,
            metadata: this.metadataOf(m),
          }))
        : [],
    }
  }

  /** Metadata of the member for the protocol that the group uses. */
  metadataOf(member: Member): Buffer {
    return member.protocols.find(p => p.name === this.protocol)?.metadata ?? nothing
  }

  // ---- the assignment -------------------------------------------------------------------------------------

  sync(request: SyncRequest, nowMs: number, answer: (result: SyncResult) => void): void {
    if (this.state === 'Dead') return answer(failedSync(errorCode.COORDINATOR_NOT_AVAILABLE))
    const error = this.members.check(request.memberId, request.groupInstanceId)
    if (error !== errorCode.NONE) return answer(failedSync(error))
    if (request.generationId !== this.generation) return answer(failedSync(errorCode.ILLEGAL_GENERATION))
    const { protocolType, protocolName } = request
    if (
      (protocolType !== null && protocolType !== this.protocolType) ||
      (protocolName !== null && protocolName !== this.protocol)
    ) {
      return answer(failedSync(errorCode.INCONSISTENT_GROUP_PROTOCOL))
    }
    const member = this.members.get(request.memberId)!
    switch (this.state) {
      case 'Empty':
        return answer(failedSync(errorCode.UNKNOWN_MEMBER_ID))
      case 'PreparingRebalance':
        return answer(failedSync(errorCode.REBALANCE_IN_PROGRESS))
      case 'Stable':
        this.#heard(member, nowMs)
        return answer({ errorCode: errorCode.NONE, assignment: member.assignment })
      case 'CompletingRebalance':
        this.#heard(member, nowMs)
        member.syncing?.(failedSync(errorCode.UNKNOWN_MEMBER_ID))
        member.syncing = answer
        if (member.id === this.leader) this.#assign(request.assignments, nowMs)
    }
  }

  #assign(assignments: readonly { memberId: string; assignment: Buffer }[], nowMs: number): void {
    const byMember = Map.groupBy(assignments, ({ memberId }) => memberId)
    for (const member of this.members) {
      const given = byMember.get(member.id)?.[0]
      member.assignment = given === undefined ? nothing : Buffer.from(given.assignment)
    }
    const { generation } = this
    this.#effects.persist(this, code => {
      // Another rebalance may have begun while the assignment was being stored.
      if (this.state !== 'CompletingRebalance' || this.generation !== generation) return
      if (code !== errorCode.NONE) {
        for (const member of this.members) {
          member.assignment = nothing
          member.syncing?.(failedSync(code))
          member.syncing = null
        }
        return this.#prepareRebalance(nowMs)
      }
      this.#syncEndsAtMs = Number.POSITIVE_INFINITY
      this.#moveTo('Stable')
      for (const member of this.members) {
        member.syncing?.({ errorCode: errorCode.NONE, assignment: member.assignment })
        member.syncing = null
      }
    })
  }

  // ---- heartbeats and leaving -----------------------------------------------------------------------------

  heartbeat(memberId: string, groupInstanceId: string | null, generationId: number, nowMs: number): number {
    if (this.state === 'Dead') return errorCode.COORDINATOR_NOT_AVAILABLE
    const error = this.members.check(memberId, groupInstanceId)
    if (error !== errorCode.NONE) return error
    if (generationId !== this.generation) return errorCode.ILLEGAL_GENERATION
    if (this.state === 'Empty') return errorCode.UNKNOWN_MEMBER_ID
    this.#heard(this.members.get(memberId)!, nowMs)
    return this.state === 'PreparingRebalance' ? errorCode.REBALANCE_IN_PROGRESS : errorCode.NONE
  }

  leave(memberId: string, groupInstanceId: string | null, nowMs: number): number {
    if (this.state === 'Dead') return errorCode.COORDINATOR_NOT_AVAILABLE
    const isNamed = memberId !== '' || groupInstanceId === null
    const id = isNamed ? memberId : (this.members.ofInstance(groupInstanceId)?.id ?? '')
    if (this.members.redeem(id)) {
      this.#completeIfAllJoined(nowMs)
      return errorCode.NONE
    }
    const error = this.members.check(id, groupInstanceId)
    if (error !== errorCode.NONE) return error
    this.#removeAndRebalance(this.members.get(id)!, nowMs)
    return errorCode.NONE
  }

  /** Checks that this member of this generation may commit offsets. Returns the error code, or 0. */
  checkCommit(memberId: string, groupInstanceId: string | null, generationId: number, nowMs: number): number {
    if (this.state === 'Dead') return errorCode.COORDINATOR_NOT_AVAILABLE
    if (generationId < 0 && memberId === '' && groupInstanceId === null) {
      return this.state === 'Empty' ? errorCode.NONE : errorCode.UNKNOWN_MEMBER_ID
    }
    if (generationId < 0 && this.state === 'Empty') return errorCode.NONE
    const error = this.members.check(memberId, groupInstanceId)
    if (error !== errorCode.NONE) return error
    if (generationId !== this.generation) return errorCode.ILLEGAL_GENERATION
    if (this.state === 'CompletingRebalance') return errorCode.REBALANCE_IN_PROGRESS
    this.#heard(this.members.get(memberId)!, nowMs)
    return errorCode.NONE
  }

  /**
   * Validates a transactional offset commit. A commit that identifies its group member is rejected if it is
   * from an earlier generation (KIP-447). Old producers do not identify the member, so their commits cannot
   * be checked in this way.
   */
  checkTransactionalCommit(memberId: string, groupInstanceId: string | null, generationId: number): number {
    if (this.state === 'Dead') return errorCode.COORDINATOR_NOT_AVAILABLE
    const isAnonymous = memberId === '' && groupInstanceId === null
    if (generationId < 0 && (isAnonymous || this.state === 'Empty')) return errorCode.NONE
    const error = this.members.check(memberId, groupInstanceId)
    if (error !== errorCode.NONE) return error
    return generationId === this.generation ? errorCode.NONE : errorCode.ILLEGAL_GENERATION
  }

  #heard(member: Member, nowMs: number): void {
    member.expiresAtMs = nowMs + member.sessionTimeoutMs
  }

  #remove(member: Member): void {
    this.members.remove(member)
    member.joining?.(failedJoin(errorCode.UNKNOWN_MEMBER_ID, ''))
    member.syncing?.(failedSync(errorCode.UNKNOWN_MEMBER_ID))
    if (this.leader === member.id) this.leader = this.members.oldest?.id ?? null
  }

  #removeAndRebalance(member: Member, nowMs: number): void {
    this.#remove(member)
    if (this.state === 'Stable' || this.state === 'CompletingRebalance') this.#prepareRebalance(nowMs)
    else this.#completeIfAllJoined(nowMs)
  }

  /** Expires sessions, and completes overdue rebalances without the members that have not joined. */
  elapse(nowMs: number): void {
    this.members.expirePromises(nowMs)
    for (const member of [...this.members]) {
      // A member that waits for a response sends no heartbeats.
      if (member.expiresAtMs <= nowMs && member.joining === null && member.syncing === null)
        this.#removeAndRebalance(member, nowMs)
    }
    if (this.state === 'PreparingRebalance') {
      if (nowMs >= this.#rebalanceEndsAtMs) this.#completeJoin(nowMs)
      else this.#completeIfAllJoined(nowMs)
    } else if (this.state === 'CompletingRebalance' && nowMs >= this.#syncEndsAtMs) {
      for (const member of [...this.members]) if (member.syncing === null) this.#remove(member)
      this.#prepareRebalance(nowMs)
    }
  }

  /**
   * Fails all pending requests with `code`, because the group was deleted or has moved to another
   * coordinator.
   */
  end(code: number): void {
    for (const member of this.members) {
      member.joining?.(failedJoin(code, member.id))
      member.syncing?.(failedSync(code))
      member.joining = null
      member.syncing = null
    }
    this.#moveTo('Dead')
  }

  /** The tombstone that deletes the group. */
  deletion(): { key: Buffer; value: null }[] {
    return [{ key: encodeStored(groupMetadataKey, 2, { group: this.id }), value: null }]
  }

  /** Restores a stored group. `resume` starts its session timers. */
  restore(saved: {
    generation: number
    protocolType: string
    protocol: string | null
    leader: string | null
    stateSinceMs: number
    members: readonly Omit<Member, 'expiresAtMs' | 'joining' | 'syncing'>[]
  }): void {
    this.generation = saved.generation
    this.protocolType = saved.protocolType === '' ? null : saved.protocolType
    this.protocol = saved.protocol
    this.leader = saved.leader
    for (const member of saved.members)
      this.members.add({ ...member, expiresAtMs: Number.POSITIVE_INFINITY, joining: null, syncing: null })
    this.state = saved.members.length === 0 ? 'Empty' : 'Stable'
    this.#subscribedTopics = this.#readTopics()
    if (saved.stateSinceMs >= 0) this.stateSinceMs = saved.stateSinceMs
  }

  /**
   * Call when this coordinator takes over the group. Each member then has one session timeout to send a
   * heartbeat.
   */
  resume(nowMs: number): void {
    for (const member of this.members) this.#heard(member, nowMs)
  }

  /** Starts a rebalance: asks all members to rejoin. */
  rebalance(nowMs: number): void {
    this.#prepareRebalance(nowMs)
  }

  /**
   * Returns the topics that the group subscribed to at the start of this generation, even if members have
   * changed their subscriptions since. Returns null if the protocol type is not `consumer`, because the
   * members' metadata is then opaque.
   */
  subscribedTopics(): ReadonlySet<string> | null {
    return this.#subscribedTopics
  }

  #readTopics(): ReadonlySet<string> | null {
    if (this.protocolType !== 'consumer' || this.protocol === null) return null
    return subscribedTopics(Array.from(this.members, member => this.metadataOf(member)))
  }

  /** When an offset's retention period starts. Offsets that members may still need never expire. */
  unusedSinceMs(topic: string, committedMs: number): number {
    if (this.state === 'Empty')
      return this.protocolType === null ? committedMs : Math.max(committedMs, this.stateSinceMs)
    const topics = this.state === 'Stable' ? this.#subscribedTopics : null
    return topics === null || topics.has(topic) ? Number.POSITIVE_INFINITY : committedMs
  }

  /** Called after each change of state. The coordinator records the time, which this class does not know. */
  onStateChange: (group: Group) => void = () => {}

  #moveTo(state: GroupState): void {
    this.state = state
    this.onStateChange(this)
  }
}
