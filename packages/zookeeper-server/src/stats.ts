import { type Clock, Quantiles } from '@vivarium/platform'

/** Number of samples for the median. */
const recentSamples = 16

/** Count, sum, minimum and maximum of a sampled quantity. */
export class Summary {
  readonly #recent = new Float64Array(recentSamples)
  count = 0
  sum = 0
  min = 0
  max = 0

  add(value: number): void {
    if (this.count === 0 || value < this.min) this.min = value
    if (value > this.max) this.max = value
    this.#recent[this.count % recentSamples] = value
    this.count++
    this.sum += value
  }

  /** The median of the latest samples; NaN if there were none. Leaves out those of `addUntil`. */
  get median(): number {
    const known = this.#recent.slice(0, this.count).sort()
    return known[known.length >> 1] ?? Number.NaN
  }

  /** Adds the time from each start in `beginnings` until `now`. */
  addUntil(now: number, beginnings: Summary): void {
    const { count, sum, min, max } = beginnings
    if (this.count === 0 || now - max < this.min) this.min = now - max
    if (now - min > this.max) this.max = now - min
    this.count += count
    this.sum += now * count - sum
  }

  get average(): number {
    return this.count === 0 ? 0 : this.sum / this.count
  }

  reset(): void {
    this.count = 0
    this.sum = 0
    this.min = 0
    this.max = 0
  }
}

/** Counters of a server, for `mntr` and `srvr`. Plain fields, so that counting is fast. */
export class ServerStats {
  readonly latencyMs: Summary = new Summary()
  readonly readLatency: Quantiles = new Quantiles()
  readonly updateLatency: Quantiles = new Quantiles()
  packetsReceived = 0
  packetsSent = 0
  bytesReceived = 0
  connectionRequests = 0
  connectionsRejected = 0
  connectionsDropped = 0
  sessionlessExpired = 0
  staleSessionsExpired = 0
  requestsThrottled = 0
  throttledOperations = 0
  staleRequests = 0
  staleRequestsDropped = 0
  authFailures = 0
  failedHandshakes = 0
  watchBytes = 0
  oversizedRequests = 0
  commits = 0
  /** Transactions that this server proposed as the leader. */
  proposals = 0
  /** Time from a transaction's proposal until a quorum had it, measured by the leader. */
  readonly quorumAckLatency: Quantiles = new Quantiles()
  /**
   * The next three metrics start when the leader proposes a transaction. They end when this server receives
   * the proposal, learns of the commit, and applies the transaction, respectively.
   */
  readonly proposalLatency: Quantiles = new Quantiles()
  readonly commitPropagationLatency: Quantiles = new Quantiles()
  readonly propagationLatency: Quantiles = new Quantiles()
  proposalsReceived = 0
  commitsReceived = 0
  /** Learners that this leader synchronised with a DIFF, and the time that took. */
  diffs = 0
  readonly syncsUnderWay: { diff: number; snap: number } = { diff: 0, snap: 0 }
  /**
   * Number of learners that were synchronised concurrently, sampled at the beginning and end of each
   * synchronisation.
   */
  readonly inflightDiffs: Summary = new Summary()
  readonly inflightSnaps: Summary = new Summary()
  readonly followerSyncMs: Summary = new Summary()
  readonly observerSyncMs: Summary = new Summary()
  sessionsRevalidated = 0
  /** Outcomes of the scheme `ensemble`, and of the authentication of other members. */
  readonly ensembleAuth: { success: number; fail: number; skip: number } = { success: 0, fail: 0, skip: 0 }
  lookings = 0
  digestMismatches = 0
  snapshots = 0
  snapshotErrors = 0
  restoreErrors = 0
  /** AdminServer requests that were rate-limited. */
  readonly rateLimited: { snapshot: number; restore: number } = { snapshot: 0, restore: 0 }
  unrecoverableErrors = 0
  readonly responseBytes: Summary = new Summary()
  lastResponseBytes = -1
  readonly snapshotMs: Summary = new Summary()
  readonly restoreMs: Summary = new Summary()
  readonly loadMs: Summary = new Summary()
  /** The parts of `loadMs`: the snapshot, and the log after it. */
  readonly snapshotLoadMs: Summary = new Summary()
  readonly logLoadMs: Summary = new Summary()
  readonly loadedTxns: Summary = new Summary()
  readonly electionMs: Summary = new Summary()
  readonly unavailableMs: Summary = new Summary()
  /** The part of `unavailableMs` after which this server led. */
  readonly leaderUnavailableMs: Summary = new Summary()

  reset(): void {
    for (const value of Object.values(this))
      if (value instanceof Summary || value instanceof Quantiles) value.reset()
    this.packetsReceived = 0
    this.packetsSent = 0
    this.bytesReceived = 0
    this.connectionRequests = 0
    this.connectionsRejected = 0
    this.connectionsDropped = 0
    this.sessionlessExpired = 0
    this.staleSessionsExpired = 0
    this.requestsThrottled = 0
    this.throttledOperations = 0
    this.staleRequests = 0
    this.staleRequestsDropped = 0
    this.authFailures = 0
    this.oversizedRequests = 0
    this.commits = 0
    this.lookings = 0
    this.snapshots = 0
    this.lastResponseBytes = -1
  }
}

/**
 * Returns the time that has passed since `leadersMs`, which is a timestamp from the leader's clock. The
 * result is never negative, even if the leader's clock is ahead of this server's clock.
 */
export function msSince(leadersMs: bigint, clock: Clock): number {
  return Math.max(0, clock.wallMs() - Number(leadersMs))
}
