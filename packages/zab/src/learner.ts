/**
 * The follower and observer side of Zab (Junqueira, Reed and Serafini, "Zab: High-performance broadcast for
 * primary-backup systems", 2011).
 *
 * A server that joins a leader may lack committed transactions, or may have proposals that were never
 * committed. It must adopt the leader's history before it serves clients. It does so in four phases:
 *
 *     discovery         LEADERINFO                       store the new epoch, send ACKEPOCH
 *     synchronization   DIFF, TRUNC or SNAP; NEWLEADER   store the leader's history, send ACK
 *     waiting           UPTODATE                         start serving clients
 *     broadcast         PROPOSAL, COMMIT, INFORM         log and apply transactions
 *
 * Invariants:
 * - The learner never follows a leader whose epoch is lower than an epoch that it has accepted.
 * - An epoch or a history is acknowledged only after it is durable. Otherwise a crash could lose data that
 *   the leader has counted towards a quorum.
 * - Proposals arrive in zxid order, without gaps inside an epoch, and are committed in the same order. Any
 *   other packet causes a LearnerError, and the learner leaves the leader.
 * - The host completes the returned `Work` before it passes the next packet.
 */
import { assert, Fifo } from '@vivarium/platform'

/** Packets from a leader to a learner. */
export type FromLeader =
  | { kind: 'leader-info'; epoch: bigint }
  | { kind: 'diff'; zxid: bigint }
  | { kind: 'trunc'; zxid: bigint }
  /** The database follows in the stream. The host reads it as part of the work `restore`. */
  | { kind: 'snap'; zxid: bigint }
  | { kind: 'proposal'; zxid: bigint; entry: Uint8Array }
  | { kind: 'commit'; zxid: bigint }
  /** A committed transaction for observers, which get no separate proposals and commits. */
  | { kind: 'inform'; zxid: bigint; entry: Uint8Array }
  | { kind: 'new-leader'; zxid: bigint }
  | { kind: 'up-to-date' }
  | { kind: 'sync' }

interface Txn {
  readonly zxid: bigint
  readonly entry: Uint8Array
}

/**
 * Work that the learner asks its host, the surrounding server, to do. The host must finish the work and call
 * `completed` before it gives the learner the next packet.
 */
export type Work =
  | { kind: 'persist-accepted-epoch'; epoch: bigint }
  | { kind: 'truncate'; zxid: bigint }
  | { kind: 'restore'; zxid: bigint }
  /**
   * The learner has received the leader's whole history. After a restore, apply `committed` and save a
   * snapshot. Otherwise append `committed` to the log and apply it. Write currentEpoch only when all that is
   * durable (ZOOKEEPER-4643, -4646, -4785).
   */
  | { kind: 'adopt-history'; committed: readonly Txn[]; afterRestore: boolean; epoch: bigint }

export interface LearnerEffects {
  /** Send ACKEPOCH. A `currentEpoch` of −1 means that this epoch was accepted earlier. */
  sendEpochAck(currentEpoch: bigint, lastZxid: bigint): void
  sendAck(zxid: bigint): void
  startServing(zxid: bigint): void
  /** Write to the log. When it is durable, acknowledge it, in order. */
  append(zxid: bigint, entry: Uint8Array): void
  /** Apply to the database. */
  commit(zxid: bigint, entry: Uint8Array): void
  syncCompleted(): void
}

/** The learner must leave its leader, which has violated the protocol or has a stale epoch. */
export class LearnerError extends Error {
  override name = 'LearnerError'
  /** If set, the process must exit with this exit code, as Apache's does, and restart from its disk. */
  readonly exitCode: number | null

  constructor(message: string, exitCode: number | null = null) {
    super(message)
    this.exitCode = exitCode
  }
}

/** The learner's data on disk when it connects to the leader. */
export interface LearnerHistory {
  acceptedEpoch: bigint
  currentEpoch: bigint
  lastZxid: bigint
  /**
   * Whether the learner needs a full snapshot, because its log is corrupt or could not be truncated. The
   * learner then claims to have no data, which makes any leader send a snapshot. Until the snapshot arrives,
   * the learner keeps its files, because they may hold the only copy of a transaction. Until then, the
   * learner also does not count towards any quorum, because by claiming to have no data, it hides
   * transactions that the leader may lack.
   */
  needsDatabase?: boolean
}

/**
 * Zab's follower or observer. It adopts the leader's epoch and history, then logs and applies transactions.
 * Pure: packets are inputs, one at a time. Work that takes time is returned to the host.
 */
export class Learner {
  readonly #effects: LearnerEffects
  readonly #votes: boolean
  readonly #own: LearnerHistory
  #phase: 'discovery' | 'synchronization' | 'waiting' | 'broadcast' = 'discovery'
  #epoch: bigint | null = null
  #mode: 'diff' | 'trunc' | 'snap' | null = null
  #lastProposed: bigint
  /** Proposals that are not committed yet, oldest first. They are written to the log only after UPTODATE. */
  readonly #pending = new Fifo<Txn>()
  /** Transactions committed before NEWLEADER, which belong to the leader's history. */
  #committed: Txn[] = []
  /** Commits received between NEWLEADER and UPTODATE. */
  #earlyCommits: bigint[] = []
  #work: Work | null = null
  #historyZxid = 0n

  constructor(own: LearnerHistory, votes: boolean, effects: LearnerEffects) {
    this.#own = own
    this.#votes = votes
    this.#effects = effects
    this.#lastProposed = own.lastZxid
  }

  get phase(): string {
    return this.#phase === 'waiting' ? 'synchronization' : this.#phase
  }

  get syncMode(): string {
    return this.#mode ?? 'none'
  }

  get epoch(): bigint | null {
    return this.#epoch
  }

  /**
   * Logged but uncommitted transactions. A server that loses its leader must keep these transactions, because
   * a quorum may have logged them, in which case the leader may have committed them.
   */
  get uncommitted(): readonly Txn[] {
    return this.#phase === 'broadcast' ? [...this.#pending] : []
  }

  /** Whether a transaction has been proposed but, as far as this learner knows, not committed. */
  isPending(zxid: bigint): boolean {
    return [...this.#pending].some(txn => txn.zxid === zxid) && !this.#earlyCommits.includes(zxid)
  }

  /**
   * Handles a packet. Returns work to complete before the next packet, or null. Throws a LearnerError to
   * leave the leader.
   */
  received(packet: FromLeader): Work | null {
    assert(this.#work === null, 'no packet arrives while work is pending')
    this.#work = this.#receive(packet)
    return this.#work
  }

  #receive(packet: FromLeader): Work | null {
    switch (this.#phase) {
      case 'discovery':
        return this.#discover(packet)
      case 'synchronization':
        return this.#synchronize(packet)
      case 'waiting':
        this.#await(packet)
        return null
      case 'broadcast':
        this.#broadcast(packet)
        return null
    }
  }

  /** The host has completed the work. */
  completed(): void {
    const work = this.#work
    assert(work !== null, 'work is pending')
    this.#work = null
    switch (work.kind) {
      case 'persist-accepted-epoch':
        return this.#effects.sendEpochAck(this.#claimedEpoch, this.#claimedZxid)
      case 'truncate':
      case 'restore':
        this.#lastProposed = work.zxid
        return
      case 'adopt-history':
        this.#committed = []
        this.#phase = 'waiting'
        return this.#effects.sendAck(work.epoch << 32n)
    }
  }

  #discover(packet: FromLeader): Work | null {
    if (packet.kind !== 'leader-info')
      throw new LearnerError(`First packet should be LEADERINFO, got ${packet.kind}`)
    const { acceptedEpoch } = this.#own
    if (packet.epoch < acceptedEpoch) {
      throw new LearnerError(`Leaders epoch, ${packet.epoch} is less than accepted epoch, ${acceptedEpoch}`)
    }
    this.#epoch = packet.epoch
    this.#phase = 'synchronization'
    if (packet.epoch > acceptedEpoch) return { kind: 'persist-accepted-epoch', epoch: packet.epoch }
    this.#effects.sendEpochAck(-1n, this.#claimedZxid)
    return null
  }

  /** With −1, the leader does not count this learner towards a quorum. */
  get #claimedEpoch(): bigint {
    return this.#own.needsDatabase ? -1n : this.#own.currentEpoch
  }

  get #claimedZxid(): bigint {
    return this.#own.needsDatabase ? 0n : this.#own.lastZxid
  }

  #synchronize(packet: FromLeader): Work | null {
    if (this.#mode === null) return this.#beginSync(packet)
    switch (packet.kind) {
      case 'proposal':
        this.#checkOrder(packet.zxid)
        this.#pending.push(packet)
        return null
      case 'commit':
        this.#committed.push(this.#takePending(packet.zxid))
        return null
      case 'inform':
        this.#checkOrder(packet.zxid)
        this.#committed.push(packet)
        return null
      case 'new-leader': {
        const epoch = packet.zxid >> 32n
        if (epoch !== this.#epoch)
          throw new LearnerError(`NEWLEADER of epoch ${epoch} from the leader of epoch ${this.#epoch}`)
        this.#historyZxid = packet.zxid
        return {
          kind: 'adopt-history',
          committed: this.#committed,
          afterRestore: this.#mode === 'snap',
          epoch,
        }
      }
      default:
        throw new LearnerError(`Got unexpected packet ${packet.kind} during synchronization`)
    }
  }

  #beginSync(packet: FromLeader): Work | null {
    if (this.#own.needsDatabase && packet.kind !== 'snap')
      throw new LearnerError(`The leader sent ${packet.kind} to a learner that needs a whole database`)
    switch (packet.kind) {
      case 'diff':
        this.#mode = 'diff'
        return null
      case 'trunc':
        this.#mode = 'trunc'
        return { kind: 'truncate', zxid: packet.zxid }
      case 'snap':
        this.#mode = 'snap'
        return { kind: 'restore', zxid: packet.zxid }
      default:
        throw new LearnerError(
          `Got unexpected packet from leader: ${packet.kind}, expected DIFF, TRUNC or SNAP`,
        )
    }
  }

  /** Handles packets between NEWLEADER and UPTODATE. Proposals and commits are kept for later. */
  #await(packet: FromLeader): void {
    switch (packet.kind) {
      case 'proposal':
        this.#checkOrder(packet.zxid)
        this.#pending.push(packet)
        return
      case 'commit':
        this.#earlyCommits.push(packet.zxid)
        return
      case 'inform':
        this.#checkOrder(packet.zxid)
        this.#pending.push(packet)
        this.#earlyCommits.push(packet.zxid)
        return
      case 'up-to-date': {
        this.#phase = 'broadcast'
        this.#effects.sendAck(this.#historyZxid)
        this.#effects.startServing(this.#historyZxid)
        for (const { zxid, entry } of this.uncommitted) this.#effects.append(zxid, entry)
        const commits = this.#earlyCommits
        this.#earlyCommits = []
        for (const zxid of commits) this.#commit(zxid)
        return
      }
      default:
        throw new LearnerError(`Got unexpected packet ${packet.kind} before UPTODATE`)
    }
  }

  #broadcast(packet: FromLeader): void {
    switch (packet.kind) {
      case 'proposal':
        this.#checkOrder(packet.zxid)
        this.#pending.push(packet)
        return this.#effects.append(packet.zxid, packet.entry)
      case 'commit':
        return this.#commit(packet.zxid)
      case 'inform':
        this.#checkOrder(packet.zxid)
        this.#effects.append(packet.zxid, packet.entry)
        return this.#effects.commit(packet.zxid, packet.entry)
      case 'sync':
        return this.#effects.syncCompleted()
      case 'up-to-date':
        return
      default:
        throw new LearnerError(
          `Got unexpected packet ${packet.kind} while ${this.#votes ? 'following' : 'observing'}`,
        )
    }
  }

  #commit(zxid: bigint): void {
    const { entry } = this.#takePending(zxid)
    this.#effects.commit(zxid, entry)
  }

  #takePending(zxid: bigint): Txn {
    const oldest = this.#pending.peek()
    if (oldest === undefined || oldest.zxid !== zxid) {
      const expected =
        oldest === undefined ? 'nothing is pending' : `next pending is 0x${oldest.zxid.toString(16)}`
      throw new LearnerError(`Committing zxid 0x${zxid.toString(16)} but ${expected}`, 12)
    }
    this.#pending.shift()
    return oldest
  }

  /** Checks that a zxid is the next one of its epoch, or belongs to a newer epoch. */
  #checkOrder(zxid: bigint): void {
    const isNext = zxid === this.#lastProposed + 1n || zxid >> 32n > this.#lastProposed >> 32n
    if (!isNext)
      throw new LearnerError(
        `Got zxid 0x${zxid.toString(16)} expected 0x${(this.#lastProposed + 1n).toString(16)}`,
      )
    this.#lastProposed = zxid
  }
}
