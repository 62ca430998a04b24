import type { Clock, Quantiles } from '@vivarium/platform'
import { opCode, operationNames } from '@vivarium/zookeeper-protocol'
import { type ServerStats, Summary } from '../stats.ts'

const noOperation = 0

/** Statistics about a connection's replies, for `cons`. */
export class Answers {
  readonly latencyMs: Summary = new Summary()
  lastXid = 0
  lastZxid = 0n
  /** Time when the last replies were sent, and the latency of the newest of them. */
  lastMs = 0
  lastLatencyMs = 0
  #lastOpCode = noOperation
  /** Arrival times of the requests whose replies are written but not sent yet. */
  readonly #reads: Summary = new Summary()
  readonly #updates: Summary = new Summary()

  get lastOperation(): string {
    return this.#lastOpCode === opCode.createSession ? 'SESS' : (operationNames[this.#lastOpCode] ?? 'NA')
  }

  /** Counts a reply to a read. */
  read(xid: number, code: number, receivedMs: number): void {
    this.#reads.add(receivedMs)
    this.#lastOpCode = code
    this.lastXid = xid
  }

  /** Counts a reply to a request that is not a read. */
  updated(xid: number, code: number, receivedMs: number): void {
    this.#updates.add(receivedMs)
    this.#lastOpCode = code
    this.lastXid = xid
  }

  /**
   * Records the latency of the buffered replies. Call this method once all those replies have been sent.
   * `lastZxid` is the newest transaction in the tree. All replies share one timestamp, because reading the
   * clock for each reply would cost more than recording the reply's latency.
   */
  leave(clock: Clock, lastZxid: bigint, stats: ServerStats): void {
    if (this.#reads.count === 0 && this.#updates.count === 0) return
    const now = clock.monotonicMs()
    if (this.#reads.count > 0) this.#leave(this.#reads, now, stats, stats.readLatency)
    if (this.#updates.count > 0) this.#leave(this.#updates, now, stats, stats.updateLatency)
    this.lastZxid = lastZxid
    this.lastMs = now
  }

  #leave(received: Summary, now: number, stats: ServerStats, latency: Quantiles): void {
    this.latencyMs.addUntil(now, received)
    stats.latencyMs.addUntil(now, received)
    latency.record(now - received.average, now, received.count)
    this.lastLatencyMs = now - received.max
    received.reset()
  }
}
