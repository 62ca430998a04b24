import { heartbeat, joinGroup, leaveGroup, syncGroup } from '@vivarium/kafka-protocol'
import type { Timer } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Lane } from '../../cluster/connection-pool.ts'
import { internalsOf, logOf } from '../../cluster/internals.ts'
import { refusalBackoffMs } from '../../cluster/refusals.ts'
import { Condition } from '../../common/condition.ts'
import { isRetriable, ServerError } from '../../common/errors.ts'
import type { Membership } from '../../common/records.ts'
import type { ConsumerEvent } from '../group-events.ts'
import { ClassicMembership, type ClassicStep } from './classic-membership.ts'
import { sendLeave, untilLeft } from './leave-group.ts'

export interface GroupMemberOptions {
  groupId: string
  /** Time without heartbeats after which the group removes a member. */
  sessionTimeoutMs?: number
  /**
   * Longest time that a rebalance waits for members. A consumer derives it from `maxPollIntervalMs`. Keep it
   * well above 5 s, which is how long a commit can wait after one of its topics was deleted.
   */
  rebalanceTimeoutMs?: number
  heartbeatMs?: number
  /**
   * A static member id (KIP-345). A member that restarts with the same id within the session timeout keeps
   * its assignment.
   */
  groupInstanceId?: string | null
}

/** Callbacks through which a membership controls the member's work. */
export interface ClassicWork {
  /** The assignors that this member offers, the preferred one first, each with its subscription. */
  protocols(): Promise<{ name: string; metadata: Buffer }[]>
  /** Assigns partitions to all members. Called only on the member that leads the group. */
  assign(
    assignor: string,
    members: readonly { memberId: string; metadata: Buffer }[],
  ): Promise<{ memberId: string; assignment: Buffer }[]>
  /** Applies this member's assignment. Returns whether the group must rebalance again at once. */
  assigned(assignment: Buffer, membership: Membership, assignor: string): Promise<boolean>
  /** Called before the member joins again or leaves (`isLeaving`). Heartbeats continue in the meantime. */
  release(isLeaving: boolean): Promise<void>
  /** Called when the group has removed this member: its partitions may already have other owners. */
  lost(): Promise<void>
  /** Whether the member has nothing left to commit, so that `close` need not wait for a rebalance to end. */
  isSettled?(): boolean
  /** Called for an error that is not retriable. Returns whether to join again. By default, `run` rejects. */
  recover?(error: Error): boolean
  readonly onEvent?: ((event: ConsumerEvent) => void) | undefined
}

const protocolType = 'consumer'
const retryBackoffMs = 200
/**
 * How long to wait for a JoinGroup response before resending the request. A long wait is ambiguous: the
 * rebalance may really take minutes, or the coordinator's machine may have failed without closing the
 * connection.
 */
const maxJoinWaitMs = 60_000

/**
 * Maintains the membership in a classic group: joins, sends heartbeats, and joins again for each rebalance.
 */
export class ClassicMember {
  readonly #cluster: Cluster
  readonly #work: ClassicWork
  readonly #options: Required<GroupMemberOptions>
  /**
   * The member uses a dedicated connection. A JoinGroup request blocks its connection until all members have
   * joined, and other users of this `Cluster` may need to commit in the meantime.
   */
  readonly #lane: Lane
  readonly #state: ClassicMembership
  #membership: Membership | null = null
  #leaderId = ''
  #mustRejoin = false
  #isSuspended = false
  #isClosed = false
  /** Whether `close` has returned, so that the program expects no more calls. */
  #hasLeft = false
  readonly #changes: Condition
  #running: Promise<void> | null = null

  constructor(cluster: Cluster, work: ClassicWork, options: GroupMemberOptions & { memberId?: string }) {
    this.#cluster = cluster
    this.#lane = internalsOf(cluster).pool.openLane('join')
    this.#work = work
    this.#changes = new Condition(cluster.clock)
    this.#options = {
      groupId: options.groupId,
      sessionTimeoutMs: options.sessionTimeoutMs ?? 45_000,
      rebalanceTimeoutMs: options.rebalanceTimeoutMs ?? 60_000,
      heartbeatMs: options.heartbeatMs ?? Math.min(1_000, (options.sessionTimeoutMs ?? 45_000) / 3),
      groupInstanceId: options.groupInstanceId ?? null,
    }
    this.#state = new ClassicMembership(options.groupId)
    this.#state.memberId = options.memberId ?? ''
  }

  get memberId(): string {
    return this.#state.memberId
  }

  /** This member's id and generation; null while the group is rebalancing. */
  get membership(): Membership | null {
    return this.#membership
  }

  /** Whether this member assigned the partitions in the last rebalance. */
  get isLeader(): boolean {
    return this.#leaderId === this.#state.memberId
  }

  get leaderId(): string {
    return this.#leaderId
  }

  run(): Promise<void> {
    this.#running ??= this.#live()
    return this.#running
  }

  rejoin(): void {
    this.#mustRejoin = true
    this.#changes.notify()
  }

  /** Leaves the group until `resume` is called. */
  suspend(): void {
    this.#isSuspended = true
    this.#changes.notify()
  }

  resume(): void {
    if (!this.#isSuspended) return
    this.#isSuspended = false
    this.#changes.notify()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#changes.notify()
    const { pool } = internalsOf(this.#cluster)
    const hasId = this.#state.memberId !== ''
    // Cancel a pending JoinGroup, which can wait for the session timeout of a crashed member. Only a member that
    // then sends LeaveGroup may do that, or the group would wait for it in turn.
    if (hasId && this.#options.groupInstanceId === null && this.#work.isSettled?.())
      pool.closeLane(this.#lane)
    await untilLeft(this.#cluster, this.#running, hasId)
    this.#hasLeft = true
    pool.closeLane(this.#lane)
  }

  async #live(): Promise<void> {
    while (!this.#isClosed) {
      if (this.#isSuspended) {
        await this.#work.lost()
        await this.#leave()
        await this.#changes.until(() => this.#isClosed || !this.#isSuspended)
        continue
      }
      try {
        await this.#takePart()
      } catch (error) {
        if (this.#isClosed) break
        await this.#backOff(error as Error)
      }
    }
    await this.#leave()
  }

  /** Waits before the next attempt to join. If retrying cannot help, leaves the group and throws. */
  async #backOff(error: Error): Promise<void> {
    if (isRetriable(error)) {
      logOf(this.#cluster).retrying(error)
      await this.#cluster.pause(retryBackoffMs)
    } else if (this.#work.recover?.(error))
      await this.#changes.until(() => this.#isClosed || this.#isSuspended, refusalBackoffMs)
    else {
      await this.#leave()
      throw error
    }
  }

  /** Takes part in one generation of the group, from joining to the next rebalance. */
  async #takePart(): Promise<void> {
    this.#mustRejoin = false
    const joined = await this.#join()
    if (joined === null || this.#hasLeft) return
    const { assignment, assignor } = joined
    const { groupId, groupInstanceId } = this.#options
    const { generationId, memberId } = this.#state
    const membership = { groupId, generationId, memberId, groupInstanceId }
    this.#membership = membership
    const heartbeats = new Heartbeats(
      this.#cluster,
      this.#state,
      membership,
      this.#options,
      this.#work.onEvent,
      this.#changes,
    )
    try {
      const isOver = await this.#work.assigned(assignment, membership, assignor)
      const isInterrupted = () => this.#isClosed || this.#mustRejoin || this.#isSuspended
      if (!isOver) await this.#changes.until(() => heartbeats.isRebalancing || isInterrupted())
      if (!heartbeats.isLost) await this.#work.release(this.#isClosed || this.#isSuspended)
      if (heartbeats.isLost || this.#isSuspended) {
        this.#membership = null
        await this.#work.lost()
      }
    } finally {
      heartbeats.stop()
      this.#membership = null
    }
    if (heartbeats.failure !== null) throw heartbeats.failure
  }

  /** Joins once. Returns null if it must be tried again. */
  async #join(): Promise<{ assignment: Buffer; assignor: string } | null> {
    const { groupId, sessionTimeoutMs, rebalanceTimeoutMs, groupInstanceId } = this.#options
    const protocols = await this.#work.protocols()
    const waiting = {
      lane: this.#lane,
      timeoutMs: Math.min(rebalanceTimeoutMs, maxJoinWaitMs) + this.#cluster.requestTimeoutMs,
    }
    const joined = await this.#cluster.coordinator(
      'group',
      groupId,
      joinGroup,
      {
        groupId,
        sessionTimeoutMs,
        rebalanceTimeoutMs,
        memberId: this.#state.memberId,
        groupInstanceId,
        protocolType,
        protocols,
      },
      answer => answer.errorCode,
      waiting,
    )
    const names = protocols.map(({ name }) => name).join("' or '")
    if (!(await this.#mayGoOn(this.#state.joined(joined, names)))) return null
    const { generationId, memberId } = this.#state
    this.#leaderId = joined.leader
    const assignor = joined.protocolName ?? ''
    const mustAssign = this.isLeader && !joined.skipAssignment
    const synced = await this.#cluster.coordinator(
      'group',
      groupId,
      syncGroup,
      {
        groupId,
        generationId,
        memberId,
        groupInstanceId,
        protocolType,
        protocolName: joined.protocolName,
        assignments: mustAssign ? await this.#work.assign(assignor, joined.members) : [],
      },
      answer => answer.errorCode,
      waiting,
    )
    return (await this.#mayGoOn(this.#state.synced(synced.errorCode)))
      ? { assignment: synced.assignment, assignor }
      : null
  }

  /** Returns false if the member must join again. */
  async #mayGoOn(step: ClassicStep): Promise<boolean> {
    if (step === 'lose') await this.#work.lost()
    return step === 'sync' || step === 'work'
  }

  async #leave(): Promise<void> {
    const { memberId } = this.#state
    const { groupId, groupInstanceId } = this.#options
    if (memberId === '' || groupInstanceId !== null || this.#cluster.isClosed) return
    this.#state.left()
    await sendLeave(this.#cluster, leaveGroup, { groupId, memberId })
  }
}

/**
 * The heartbeats of one generation. They continue during a rebalance, so that members have time to finish
 * their work.
 */
class Heartbeats {
  readonly #cluster: Cluster
  readonly #state: ClassicMembership
  readonly #membership: Membership
  readonly #options: Required<GroupMemberOptions>
  readonly #changes: Condition
  readonly #onEvent: ClassicWork['onEvent']
  #timer: Timer | null = null
  #isOver = false
  /**
   * `isRebalancing` is true while the group rebalances. `isLost` is true if the coordinator has removed this
   * member.
   */
  isRebalancing = false
  isLost = false
  /** An error that cannot be solved by trying again. */
  failure: Error | null = null

  constructor(
    cluster: Cluster,
    state: ClassicMembership,
    membership: Membership,
    options: Required<GroupMemberOptions>,
    onEvent: ClassicWork['onEvent'],
    changes: Condition,
  ) {
    this.#changes = changes
    this.#onEvent = onEvent
    this.#cluster = cluster
    this.#state = state
    this.#membership = membership
    this.#options = options
    this.#beatLater()
  }

  stop(): void {
    this.#isOver = true
    this.#timer?.cancel()
  }

  #beatLater(): void {
    if (!this.#isOver)
      this.#timer = this.#cluster.clock.after(this.#options.heartbeatMs, () => void this.#beat())
  }

  async #beat(): Promise<void> {
    const { groupId, generationId, memberId, groupInstanceId } = this.#membership
    try {
      const { errorCode: code } = await this.#cluster.coordinator(
        'group',
        groupId,
        heartbeat,
        { groupId, generationId, memberId, groupInstanceId },
        answer => answer.errorCode,
        { timeoutMs: this.#options.sessionTimeoutMs, retryForMs: 0 },
      )
      if (this.#isOver) return
      const step = this.#state.heard(code)
      if (!this.isRebalancing)
        this.#onEvent?.({ type: step === 'work' ? 'heartbeat' : 'rebalancing', membership: this.#membership })
      if (step !== 'work') {
        this.isRebalancing = true
        this.#changes.notify()
      }
      if (step === 'lose') return this.#end()
    } catch (error) {
      reportIfBug(error)
      if (this.#isOver) return
      if (this.#cluster.isClosed || (error instanceof ServerError && !error.isRetriable)) {
        this.failure = error as Error
        return this.#end()
      }
      // The coordinator does not respond. Only the coordinator can reassign this member's partitions, so the
      // member keeps them until the coordinator says otherwise.
      logOf(this.#cluster).retrying(error as Error)
    }
    this.#beatLater()
  }

  #end(): void {
    this.isLost = true
    this.isRebalancing = true
    this.stop()
    this.#changes.notify()
  }
}
