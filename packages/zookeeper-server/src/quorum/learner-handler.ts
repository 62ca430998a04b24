import { MalformedBytesError } from '@vivarium/bytes'
import { background } from '@vivarium/platform'
import { logIfBug } from '@vivarium/platform/internal/base'
import { continuePlan, planSync, type Sid, type SyncPlan } from '@vivarium/zab'
import {
  counterOf,
  decode,
  formatZxid,
  learnerInfo,
  opCode,
  packetType,
  type QuorumPacket,
} from '@vivarium/zookeeper-protocol'
import { configurationText } from '../members/configuration.ts'
import type { ForwardedRequest, SessionState } from '../roles/forwarding.ts'
import type { MemberContext } from './member.ts'
import type { PeerStream } from './peer-stream.ts'
import { encodeRevalidation } from './revalidation.ts'

const endOfSnapshot = Buffer.from('\0\0\0\x0aBenWasHere', 'latin1')
/** A learner with this many unanswered pings is considered dead. */
const maxPings = 10_000

/** The server to which learners are connected: the leader or, for observers, perhaps a follower. */
export interface LearnerMaster {
  /** A learner that lags behind by more bytes is disconnected. It will reconnect and resync. */
  readonly maxQueuedBytes: number
  /** Called when a learner has sent its id. */
  introduced(learner: LearnerHandler, acceptedEpoch: bigint): void
  /** `currentEpoch`: −1 if the learner had accepted this epoch before. */
  epochAccepted(learner: LearnerHandler, currentEpoch: bigint, lastZxid: bigint): void
  /** Called when the learner has everything up to `zxid` on disk. */
  acknowledged(learner: LearnerHandler, zxid: bigint): void
  /** Called when the learner has answered the ping of this round. */
  answered(learner: LearnerHandler, round: number): void
  touched(learner: LearnerHandler, sessionId: bigint, timeoutMs: number): void
  /** Asks whether a session is alive. Then calls `revalidated`. */
  revalidateFor(learner: LearnerHandler, sessionId: bigint, timeoutMs: number): void
  /** Calls `synced` when everything committed so far was sent to the learner. */
  syncFor(learner: LearnerHandler, request: ForwardedRequest): void
  submitFor(learner: LearnerHandler, request: ForwardedRequest): void
  /** Returns the proposals that are not committed yet. */
  underWay(): { zxid: bigint; entry: Buffer }[]
}

interface Kept {
  type: number
  zxid: bigint
  data: Buffer | null
}

/** The connection of a learner, on the server that it learns from. */
export class LearnerHandler {
  readonly stream: PeerStream
  readonly #master: LearnerMaster
  readonly #context: MemberContext
  sid: Sid = -1n
  isObserver = false
  isUpToDate = false
  /**
   * The proposals and commits that are queued until the learner is synchronised; null until the leader starts
   * forwarding proposals to this learner.
   */
  #kept: Kept[] | null = null
  #keptBytes = 0
  #isForwarding = false
  /** Rounds of unanswered pings. The learner answers them in order. */
  readonly #pings: number[] = []
  #syncSinceMs = 0

  constructor(stream: PeerStream, master: LearnerMaster, context: MemberContext) {
    this.stream = stream
    this.#master = master
    this.#context = context
  }

  async run(): Promise<void> {
    this.#greet(await this.stream.packet())
    let acked: bigint | null = null
    for (;;) {
      const packet = this.stream.next()
      // Acknowledgements are cumulative, so only the last of several consecutive ones is reported.
      if (packet?.type === packetType.ACK && counterOf(packet.zxid) !== 0n) {
        acked = packet.zxid
        continue
      }
      if (acked !== null) this.#master.acknowledged(this, acked)
      acked = null
      if (packet === null) await this.stream.more()
      else this.#received(packet)
    }
  }

  #greet(packet: QuorumPacket): void {
    if (packet.type !== packetType.FOLLOWERINFO && packet.type !== packetType.OBSERVERINFO) {
      throw new MalformedBytesError(`First packet ${packet.type} is not FOLLOWERINFO or OBSERVERINFO`)
    }
    if (packet.data === null || packet.data.length < 20)
      throw new MalformedBytesError('Followers and observers must run ZooKeeper 3.4 or newer')
    const info = decode(learnerInfo, packet.data)
    if (info.protocolVersion < 0x10000)
      throw new MalformedBytesError('Followers and observers must run ZooKeeper 3.4 or newer')
    const { committed, isDynamic } = this.#context.membership
    const { version } = committed
    // Static members have no version. They meet others while a rolling restart changes `reconfigEnabled`.
    if (isDynamic && info.configVersion > version) {
      throw new Error(
        `Follower is ahead of the leader: it has configuration 0x${formatZxid(info.configVersion)}, this leader has 0x${formatZxid(version)}`,
      )
    }
    this.sid = info.serverid
    this.isObserver = packet.type === packetType.OBSERVERINFO
    this.#context.log
      .named('LearnerHandler')
      .info(`Follower sid: ${this.sid} : info : ${this.stream.remoteText}`)
    this.#master.introduced(this, packet.zxid >> 32n)
  }

  #received(packet: QuorumPacket): void {
    const master = this.#master
    switch (packet.type) {
      case packetType.ACK:
        return master.acknowledged(this, packet.zxid)
      case packetType.REQUEST:
        return this.#request(packet)
      case packetType.PING:
        master.answered(this, this.#pings.shift() ?? -1)
        return this.#touch(packet.data)
      case packetType.REVALIDATE:
        return this.#revalidate(packet.data)
      case packetType.ACKEPOCH: {
        if (packet.data === null || packet.data.length < 4)
          throw new MalformedBytesError('an ACKEPOCH without epoch')
        return master.epochAccepted(this, BigInt(packet.data.readInt32BE(0)), packet.zxid)
      }
      default:
        this.#context.log
          .named('LearnerHandler')
          .warn(`unexpected quorum packet of type ${packet.type} from ${this.sid}`)
    }
  }

  #request({ data, authinfo }: QuorumPacket): void {
    if (data === null || data.length < 16) throw new MalformedBytesError('a REQUEST without header')
    const request: ForwardedRequest = {
      sessionId: data.readBigInt64BE(0),
      xid: data.readInt32BE(8),
      opCode: data.readInt32BE(12),
      body: data.subarray(16),
      authInfo: authinfo ?? [],
    }
    if (request.opCode === opCode.sync) this.#master.syncFor(this, request)
    else this.#master.submitFor(this, request)
  }

  /** Answers a sync after everything that was committed when it was requested. */
  synced(): void {
    this.#forward(packetType.SYNC, 0n, null)
  }

  #touch(data: Buffer | null): void {
    for (let at = 0; data !== null && at + 12 <= data.length; at += 12) {
      this.#master.touched(this, data.readBigInt64BE(at), data.readInt32BE(at + 8))
    }
  }

  #revalidate(data: Buffer | null): void {
    if (data === null || data.length < 12) throw new MalformedBytesError('a REVALIDATE without session')
    this.#master.revalidateFor(this, data.readBigInt64BE(0), data.readInt32BE(8))
  }

  revalidated(sessionId: bigint, state: SessionState): void {
    const verdict = encodeRevalidation(sessionId, state)
    this.stream.send(packetType.REVALIDATE, -1n, verdict)
  }

  sendLeaderInfo(epoch: bigint): void {
    const version = Buffer.alloc(4)
    version.writeInt32BE(0x10000)
    this.stream.send(packetType.LEADERINFO, epoch << 32n, version)
  }

  /**
   * Synchronises a learner whose last transaction is `peerLastZxid`. Sends, in this order: the missing
   * transactions or a snapshot, NEWLEADER, the pending proposals, and everything that was proposed or
   * committed during the synchronisation.
   */
  synchronize(peerLastZxid: bigint, epoch: bigint): void {
    this.#syncSinceMs = this.#context.clock.monotonicMs()
    background(this.#synchronize(peerLastZxid, epoch), error => {
      logIfBug(this.#context.log.named('LearnerHandler'), error)
      this.stream.close(error)
    })
  }

  async #synchronize(peerLastZxid: bigint, epoch: bigint): Promise<void> {
    // From now on, keep every proposal and commit, to send them after the missing history.
    this.#kept = this.#underWay()
    const { database, log, logSyncBytes, settings } = this.#context
    const { committedLog } = database
    const processed = database.tree.lastProcessedZxid
    log
      .named('LearnerHandler')
      .info(
        `Synchronizing with Learner sid: ${this.sid} maxCommittedLog=0x${formatZxid(committedLog.at(-1)?.zxid ?? processed)} ` +
          `minCommittedLog=0x${formatZxid(committedLog[0]?.zxid ?? processed)} lastProcessedZxid=0x${formatZxid(processed)} ` +
          `peerLastZxid=0x${formatZxid(peerLastZxid)}`,
      )
    let plan: SyncPlan =
      settings.values.forceSnapshotSync === 'true'
        ? { mode: 'snap' }
        : planSync(peerLastZxid, committedLog, processed, logSyncBytes > 0)
    if (plan.mode === 'read-log') {
      const txns = await database.readLog(plan.fromZxid, logSyncBytes)
      plan = continuePlan(peerLastZxid, txns === null ? null : txns.filter(txn => txn.zxid <= processed))
      // Reset the queue. The snapshot is taken from the current database, so it already includes the commits
      // that were queued while the log was being read.
      if (plan.mode === 'snap') {
        this.#kept = this.#underWay()
        this.#keptBytes = 0
      }
    }
    const kind = plan.mode === 'snap' ? 'snap' : 'diff'
    this.#countSyncs(kind, 1)
    try {
      await this.#sendMissing(plan, peerLastZxid)
    } finally {
      this.#countSyncs(kind, -1)
    }
    const members = Buffer.from(configurationText(this.#context.membership.lastSeen))
    this.stream.send(packetType.NEWLEADER, epoch << 32n, members)
    for (const { type, zxid, data } of this.#kept) this.stream.send(type, zxid, data)
    this.#kept = null
    this.#keptBytes = 0
    this.#isForwarding = true
  }

  #countSyncs(kind: 'diff' | 'snap', change: 1 | -1): void {
    const { syncsUnderWay, inflightDiffs, inflightSnaps } = this.#context.stats
    syncsUnderWay[kind] += change
    const summary = kind === 'diff' ? inflightDiffs : inflightSnaps
    summary.add(syncsUnderWay[kind])
  }

  async #sendMissing(plan: SyncPlan, peerLastZxid: bigint): Promise<void> {
    const { database, log } = this.#context
    switch (plan.mode) {
      case 'snap':
        log
          .named('LearnerHandler')
          .info(
            `Sending snapshot last zxid of peer is 0x${formatZxid(peerLastZxid)}, zxid of leader is 0x${formatZxid(database.tree.lastProcessedZxid)}`,
          )
        await this.#sendSnapshot()
        break
      case 'diff':
      case 'trunc': {
        if (plan.mode === 'diff') this.#context.stats.diffs++
        log
          .named('LearnerHandler')
          .info(
            `Sending ${plan.mode.toUpperCase()} zxid=0x${formatZxid(plan.zxid)} for peer sid: ${this.sid}`,
          )
        this.stream.send(plan.mode === 'diff' ? packetType.DIFF : packetType.TRUNC, plan.zxid)
        for (const { zxid, entry } of plan.txns) {
          this.stream.send(packetType.PROPOSAL, zxid, entry)
          this.stream.send(packetType.COMMIT, zxid)
        }
      }
    }
  }

  /**
   * Returns the uncommitted proposals to send to a voter. They are sent after NEWLEADER, because the learner
   * treats everything before NEWLEADER as the leader's history. Apache's learners before 3.9.3 fail if a
   * proposal is sent before NEWLEADER and committed after it (ZOOKEEPER-4394).
   */
  #underWay(): Kept[] {
    if (this.isObserver) return []
    return this.#master
      .underWay()
      .map(({ zxid, entry }) => ({ type: packetType.PROPOSAL, zxid, data: entry }))
  }

  async #sendSnapshot(): Promise<void> {
    const { database } = this.#context
    // The snapshot is fuzzy: it is guaranteed to hold only the transactions that were applied before its
    // first chunk. Later transactions are therefore also sent separately, after the snapshot.
    this.stream.send(packetType.SNAP, database.tree.lastProcessedZxid)
    for await (const chunk of database.serialize()) await this.stream.sendRaw(chunk)
    await this.stream.sendRaw(endOfSnapshot)
  }

  sendUpToDate(): void {
    const { syncLimit, tickMs, clock, stats } = this.#context
    this.stream.limitMs = syncLimit * tickMs
    this.isUpToDate = true
    const times = this.isObserver ? stats.observerSyncMs : stats.followerSyncMs
    times.add(clock.monotonicMs() - this.#syncSinceMs)
    this.stream.send(packetType.UPTODATE, -1n)
  }

  propose(zxid: bigint, entry: Buffer): void {
    if (!this.isObserver) this.#forward(packetType.PROPOSAL, zxid, entry)
  }

  commit(zxid: bigint, entry: Buffer, nextLeader?: Sid): void {
    if (nextLeader !== undefined) this.#activate(zxid, entry, nextLeader)
    else if (this.isObserver) this.#forward(packetType.INFORM, zxid, entry)
    else this.#forward(packetType.COMMIT, zxid, null)
  }

  #activate(zxid: bigint, entry: Buffer, nextLeader: Sid): void {
    const leader = Buffer.alloc(8)
    leader.writeBigInt64BE(nextLeader)
    if (this.isObserver) this.#forward(packetType.INFORMANDACTIVATE, zxid, Buffer.concat([leader, entry]))
    else this.#forward(packetType.COMMITANDACTIVATE, zxid, leader)
  }

  #forward(type: number, zxid: bigint, data: Buffer | null): void {
    if (this.#kept !== null) {
      this.#kept.push({ type, zxid, data })
      this.#keptBytes += data?.length ?? 0
    } else if (this.#isForwarding) this.stream.send(type, zxid, data)
    if (this.stream.queuedBytes + this.#keptBytes > this.#master.maxQueuedBytes)
      this.stream.close(
        new Error(
          `server ${this.sid} is too slow: more than ${this.#master.maxQueuedBytes} bytes are queued for it`,
        ),
      )
  }

  ping(lastProposed: bigint, round: number): void {
    if (!this.isUpToDate || this.#pings.length >= maxPings) return
    this.#pings.push(round)
    this.stream.send(packetType.PING, lastProposed)
  }
}
