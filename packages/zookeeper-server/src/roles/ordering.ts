import { Span } from '@vivarium/bytes'
import { assert, Fifo } from '@vivarium/platform'
import {
  chargeWork,
  keepNewest,
  SerialWork,
  type Steps,
  visitInTurns,
} from '@vivarium/platform/internal/base'
import {
  deleteContainerRequest,
  encode,
  epochOf,
  errorCode,
  extensionOpCode,
  formatZxid,
  opCode,
  type ReconfigRequest,
  reconfigRequest,
} from '@vivarium/zookeeper-protocol'
import {
  describeSequence,
  epochRequestPath,
  lastSequenceNumber,
  requestedEpoch,
  sequenceRemedy,
} from '@vivarium/zookeeper-protocol/internal'
import { mayReconfigure } from '../access/authentication.ts'
import { budgets } from '../budgets.ts'
import { ClientConnection } from '../clients/connection.ts'
import type { PendingOperation } from '../clients/requests.ts'
import { type Session, SessionTracker } from '../sessions/session-tracker.ts'
import { smallEntryBytes } from '../storage/commit-queue.ts'
import type { Applied } from '../tree/data-tree.ts'
import { extendedTypesOf } from '../tree/ephemeral-owner.ts'
import { type Prepared, Preparer } from '../writes/preparer.ts'
import type { WriteRequest } from '../writes/write-request.ts'
import { expiredZnodes } from './container-znodes.ts'
import type { ForwardedRequest, SessionState } from './forwarding.ts'
import { type Announce, ownRequest, type RoleCommit, type RoleContext, Serving } from './serving.ts'
import { expireSessions } from './session-expiry.ts'

const quotaWarningEveryMs = 1000
const sequenceWarningEveryMs = 3_600_000
const maxSequenceWarnings = 1_000

/**
 * Makes transactions durable. A leader replicates them to the other servers, and a standalone server only
 * writes them to its own disk.
 */
export interface Quorum {
  /** Proposes a transaction, and calls `commit` once a quorum has it on disk. zxids are consecutive. */
  propose(zxid: bigint, entry: Buffer): void
  /** Returns the configuration that a client requests in transaction `zxid`, as text. Throws a Refusal. */
  reconfigure(request: ReconfigRequest, zxid: bigint): string
  /** Waits briefly for a quorum of the requested configuration to have transaction `zxid` on disk. */
  isLoggedByQuorumOf(request: ReconfigRequest, zxid: bigint): Promise<boolean>
  /** Calls `onSynced` when everything proposed so far is committed. */
  afterOutstanding(onSynced: () => void): void
  /** Calls `onConfirmed` when it is certain that no newer leader existed at the time of the call. */
  afterConfirmation(onConfirmed: () => void): void
  /** Steps down, so that an election starts a new epoch. A standalone server has no elections. */
  leave?(reason: string): void
}

/** The role of a leader or a standalone server. Orders all writes and expires sessions. */
export class Ordering extends Serving {
  readonly name: 'leader' | 'standalone'
  readonly tracker: SessionTracker
  readonly #quorum: Quorum
  readonly #preparer: Preparer
  /** The requests that wait to be ordered. It is empty unless preparing them takes more than one turn. */
  readonly #requests: SerialWork
  /** The sessions that may have a write in `#requests`. */
  readonly #queuedSessions = new Set<bigint>()
  /** Transactions that were proposed but not committed, in the order of their zxids. */
  readonly #inFlight = new Fifo<Prepared>()
  /** Transactions that were committed but not applied, in the same order. */
  readonly #unapplied = new Fifo<Prepared>()
  /** Called when all proposed transactions are applied. */
  #onSettled: (() => void) | null = null
  /** The wall-clock time, cached for this event-loop tick. */
  #tickWallMs: number | null = null
  /** The time of the last warning about each znode's sequence numbers. */
  readonly #sequenceWarnedMs = new Map<string, number>()
  #quotaWarnedMs = Number.NEGATIVE_INFINITY
  /** The running search for expired containers and TTL znodes. */
  #containerCheck: Generator<string | null> | null = null

  constructor(name: 'leader' | 'standalone', context: RoleContext, quorum: Quorum, startZxid: bigint) {
    const { database, settings, clock } = context
    const { values } = settings
    super(context, startZxid, values.localSessionsEnabled && name === 'leader')
    this.name = name
    this.#quorum = quorum
    this.#requests = new SerialWork(clock)
    const nowMs = clock.monotonicMs()
    this.tracker = new SessionTracker({ tickMs: values.tickTime, nowMs })
    for (const [id, timeoutMs] of database.sessions) this.tracker.add(id, timeoutMs, nowMs)
    database.tree.dropEphemeralsWithout(database.sessions, database.tree.lastProcessedZxid)
    this.#preparer = new Preparer(database.tree, this.tracker, startZxid, {
      extendedTypes: extendedTypesOf(values),
      digests: values['digest.enabled'],
      skipAcl: values.skipACL === 'yes',
      anySaslUser: values.letAnySaslUserDoX,
      hasSasl: context.settings.logins.mayBeInAcls,
      hasCertificates: context.settings.logins.hasCertificates === true,
      maxTxnBytes: values['jute.maxbuffer'],
      closeSessionLists: values['closeSessionTxn.enabled'],
      mayBeLocal: id => this.#mayBeLocal(id),
      reconfigure: values.reconfigEnabled ? (request, zxid) => quorum.reconfigure(request, zxid) : null,
      mayReconfigure: identities => mayReconfigure(identities, values),
      onQuotaExceeded: values.enforceQuota ? message => this.#warnOfQuota(message) : null,
      onHighSequence: (path, next) => this.#warnOfSequence(path, next),
    })
    this.timers.push(
      clock.every(values['znode.container.checkIntervalMs'], () => this.#deleteExpired()),
      expireSessions(this.tracker, clock, values.tickTime, session => this.#expire(session)),
    )
  }

  override stop(): void {
    this.#requests.clear()
    this.#containerCheck?.return(undefined)
    super.stop()
  }

  /** Whether a session that is not tracked here may be a local one, of this server or another. */
  #mayBeLocal(id: bigint): boolean {
    if (this.local === null) return false
    const creator = BigInt.asUintN(8, id >> 56n)
    return this.local.has(id) || creator !== BigInt.asUintN(8, this.context.myId)
  }

  /** Warns at most once a second, because clients at their limit often retry. */
  #warnOfQuota(message: string): void {
    const nowMs = this.context.clock.monotonicMs()
    if (nowMs - this.#quotaWarnedMs < quotaWarningEveryMs) return
    this.#quotaWarnedMs = nowMs
    this.log.warn(message)
  }

  #warnOfSequence(path: string, next: number): void {
    const nowMs = this.context.clock.monotonicMs()
    const key = `${path} ${next === lastSequenceNumber}`
    if (nowMs - (this.#sequenceWarnedMs.get(key) ?? Number.NEGATIVE_INFINITY) < sequenceWarningEveryMs) return
    this.#sequenceWarnedMs.set(key, nowMs)
    keepNewest(this.#sequenceWarnedMs, maxSequenceWarnings)
    this.log.warn(`The znode ${path} ${describeSequence(next)}. Fix: ${sequenceRemedy}`)
  }

  // ---- writes ---------------------------------------------------------------------------------------------

  protected override order(request: WriteRequest): void {
    if (this.#queuedSessions.size > 0 && this.#requests.length === 0) this.#queuedSessions.clear()
    this.#enqueue(request)
    if (this.#requests.length > 0) this.#queuedSessions.add(request.sessionId)
  }

  #enqueue(request: WriteRequest): void {
    if (request.opCode === opCode.closeSession) return this.#requests.addSteps(this.#closeSession(request))
    if (request.opCode === opCode.reconfig) return this.#requests.addSteps(this.#reconfigure(request))
    const isSmall =
      request.body.length <= smallEntryBytes && request.opCode !== extensionOpCode.deleteRecursive
    this.#requests.addCall(this.#prepareAndPropose, request, isSmall)
  }

  readonly #prepareAndPropose = (request: WriteRequest): void =>
    this.#propose(this.#preparer.prepare(request, this.#wallMs()))

  #propose(prepared: Prepared): void {
    this.#inFlight.push(prepared)
    this.#quorum.propose(prepared.header.zxid, prepared.entry)
  }

  /**
   * A proposed reconfiguration cannot be withdrawn, and stops all writes until a quorum of its voters has
   * logged it. A follower whose disk hangs, or that has just lost power, still looks connected. So the new
   * voters must first log a probe: a failed transaction without a session, which changes nothing.
   */
  *#reconfigure(request: WriteRequest): Steps {
    const preparer = this.#preparer
    const refusal = preparer.checkReconfig(request)
    if (refusal !== null) return this.#propose(preparer.refuse(request, refusal, this.#wallMs()))
    const probe = preparer.refuse(
      ownRequest(0n, opCode.reconfig),
      errorCode.RECONFIGINPROGRESS,
      this.#wallMs(),
    )
    this.#propose(probe)
    let isLogged = false
    const change = reconfigRequest.read(request.body.reader())
    yield this.#quorum.isLoggedByQuorumOf(change, probe.header.zxid).then(result => {
      isLogged = result
    })
    if (isLogged) this.#propose(preparer.prepare(request, this.#wallMs()))
    else this.#propose(preparer.refuse(request, errorCode.NEWCONFIGNOQUORUM, this.#wallMs()))
  }

  /**
   * A large session's end is the only transaction in flight, from its first step until it is applied. It can
   * therefore be prepared from the tree alone, without a pending change for each of its znodes.
   */
  *#closeSession(request: WriteRequest): Steps {
    const { sessionId } = request
    const count = this.#preparer.maxEphemeralsOf(sessionId)
    if (count <= 2 * budgets.ephemeralsPerStep) return this.#prepareAndPropose(request)
    this.log.info(`Closing session 0x${formatZxid(sessionId)}, which has about ${count} ephemeral znodes`)
    yield this.#settled()
    const steps = this.#preparer.prepareLargeClose(request, this.#wallMs())
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) {
      // Preparing a deletion costs half as much as applying it.
      chargeWork(this.context.clock, budgets.ephemeralStepMs / 2)
      yield
    }
    this.#propose(step.value)
    yield this.#settled()
  }

  /** Resolves when all proposed transactions are applied. Returns undefined if they already are. */
  #settled(): Promise<void> | undefined {
    if (this.#inFlight.length + this.#unapplied.length === 0) return undefined
    return new Promise(resolve => {
      this.#onSettled = resolve
    })
  }

  /** Reads the time once for all requests of an event-loop tick. */
  #wallMs(): number {
    if (this.#tickWallMs === null) {
      this.#tickWallMs = this.context.clock.wallMs()
      queueMicrotask(() => {
        this.#tickWallMs = null
      })
    }
    return this.#tickWallMs
  }

  /**
   * Applies the oldest pending transaction, which is now committed, and replies to the requesting client if
   * that client is connected to this server. Then calls `announce`.
   */
  commit(zxid: bigint, announce?: Announce, nextLeader?: bigint): void {
    const prepared = this.#inFlight.shift()
    assert(
      prepared?.header.zxid === zxid,
      'transactions are committed in the order in which they were proposed',
    )
    this.#unapplied.push(prepared)
    this.apply({ decoded: prepared, entry: prepared.entry, announce, nextLeader })
  }

  protected override applied({ entry, announce, nextLeader }: RoleCommit, result: Applied): void {
    const prepared = this.#unapplied.shift()!
    const { zxid } = prepared.header
    this.#preparer.applied(zxid)
    this.#answer(prepared, result)
    announce?.(zxid, entry, nextLeader)
    const { txn } = prepared
    if ((txn.type === 'create' || txn.type === 'setData') && txn.path === epochRequestPath)
      this.#raiseEpoch(requestedEpoch(txn.data), zxid)
    if (this.#onSettled === null || this.#inFlight.length + this.#unapplied.length > 0) return
    this.#onSettled()
    this.#onSettled = null
  }

  /** In an ensemble, the next leader finds the request in its tree, and chooses its epoch accordingly. */
  #raiseEpoch(epoch: bigint, requestZxid: bigint): void {
    if (epoch <= epochOf(requestZxid)) return
    const reason = `${epochRequestPath} asks for epoch ${epoch}`
    this.log.info(`Starting a new epoch, because ${reason}`)
    if (this.#quorum.leave !== undefined) this.#quorum.leave(reason)
    else this.#requests.add(() => this.#preparer.skipToEpoch(epoch))
  }

  /** Returns the committed transactions that are not completely applied yet. */
  unapplied(): { zxid: bigint; entry: Buffer }[] {
    return [...this.#unapplied].map(({ header, entry }) => ({ zxid: header.zxid, entry }))
  }

  #answer({ header, txn, owner }: Prepared, applied: Applied): void {
    const { zxid } = header
    if (txn.type === 'createSession') {
      const { clientId: id } = header
      const nowMs = this.context.clock.monotonicMs()
      return this.sessionSettled(id, true, this.tracker.get(id) ?? this.tracker.add(id, txn.timeOut, nowMs))
    }
    // The client may have reconnected in the meantime. Only the connection that sent the request gets the
    // answer.
    if (owner instanceof ClientConnection) owner.requests.committed(header.cxid, header.type, applied, zxid)
    if (header.type !== opCode.closeSession) return
    this.tracker.remove(header.clientId)
    this.sessionClosed(header)
  }

  sync(connection: ClientConnection, operation: PendingOperation): void {
    this.afterEarlierWrites(() => connection.requests.synced(operation))
  }

  /** Calls `onSynced` when all writes that have arrived so far are applied. */
  afterEarlierWrites(onSynced: () => void): void {
    const { commits } = this.context.database
    this.#requests.add(() => this.#quorum.afterOutstanding(() => commits.add(onSynced)))
  }

  protected override afterWritesOf(_id: bigint, onApplied: () => void): void {
    this.afterEarlierWrites(onApplied)
  }

  /** Searches the pending writes, which is cheaper for all other requests than a count for each session. */
  #hasPendingWrite(id: bigint): boolean {
    if (this.#requests.length > 0 && this.#queuedSessions.has(id)) return true
    for (const pending of [this.#inFlight, this.#unapplied])
      for (const { header } of pending) if (header.clientId === id) return true
    return false
  }

  async #deleteExpired(): Promise<void> {
    const { database, settings, clock } = this.context
    if (this.#containerCheck !== null) return
    const candidates = expiredZnodes(database.tree, settings, clock.wallMs())
    this.#containerCheck = candidates
    await visitInTurns(clock, candidates, path => {
      if (path === null) return
      this.log.info(`Attempting to delete candidate container: ${path}`)
      const body = new Span(encode(deleteContainerRequest, { path }))
      this.order(ownRequest(0n, opCode.deleteContainer, body))
    })
    this.#containerCheck = null
  }

  // ---- sessions -------------------------------------------------------------------------------------------

  protected override track(connection: ClientConnection, id: bigint, timeoutMs: number): Session {
    const session = this.tracker.add(id, timeoutMs, this.context.clock.monotonicMs())
    session.owner = connection
    return session
  }

  protected override resume(connection: ClientConnection, id: bigint, timeoutMs: number): void {
    const session = this.#revalidate(id, timeoutMs, connection)
    if (session === null) return this.refuse(connection, id)
    const release = connection.holdRequests()
    if (this.#hasPendingWrite(id)) this.afterWritesOf(id, release)
    else this.#quorum.afterConfirmation(release)
    this.grant(connection, id, timeoutMs, session)
  }

  /** Returns the session `id` and sets its `owner`; null if it has ended. */
  #revalidate(id: bigint, timeoutMs: number, owner: ClientConnection | bigint): Session | null {
    const session = this.tracker.get(id)
    if (session === undefined || !this.tracker.touch(session, timeoutMs, this.context.clock.monotonicMs()))
      return null
    session.owner = owner
    return session
  }

  protected override touchGlobal({ session, sessionTimeoutMs }: ClientConnection): void {
    this.tracker.touch(session!, sessionTimeoutMs, this.context.clock.monotonicMs())
  }

  #expire({ id, timeoutMs }: Session): void {
    this.context.stats.staleSessionsExpired++
    this.log.info(`Expiring session 0x${formatZxid(id)}, timeout of ${timeoutMs}ms exceeded`)
    this.order(ownRequest(id, opCode.closeSession))
  }

  // ---- on behalf of learners ------------------------------------------------------------------------------

  /** Orders a request from a client of learner `sid`. */
  submitForLearner(sid: bigint, { sessionId, xid, opCode: code, body, authInfo }: ForwardedRequest): void {
    if (code === opCode.createSession && body.length >= 4)
      this.tracker.add(sessionId, body.readInt32BE(0), this.context.clock.monotonicMs()).owner = sid
    const isSessionsOwn = code === opCode.createSession || code === opCode.closeSession
    const owner = isSessionsOwn ? null : sid
    this.order({ sessionId, xid, opCode: code, body: new Span(body), identities: authInfo, owner })
  }

  /** Call when a learner reports that a client has sent something. */
  touchForLearner(id: bigint, timeoutMs: number): void {
    const session = this.tracker.get(id)
    if (session !== undefined) this.tracker.touch(session, timeoutMs, this.context.clock.monotonicMs())
  }

  /** Reports the state of session `id`. If it is alive, its client is now connected to learner `sid`. */
  revalidateForLearner(
    sid: bigint,
    id: bigint,
    timeoutMs: number,
    answer: (state: SessionState) => void,
  ): void {
    const isAlive = this.#revalidate(id, timeoutMs, sid) !== null
    this.#quorum.afterConfirmation(() => {
      if (isAlive) answer(this.#hasPendingWrite(id) ? 'alive' : 'settled')
      else answer('ended')
    })
  }
}
