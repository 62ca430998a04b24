/**
 * Limits the work in a transaction to what the brokers take in time.
 *
 * An instance computes results much faster than a quota or a slow network lets it write them. A transaction that
 * times out is repeated with the same records, so without a limit the application would never commit. A longer timeout
 * would also help, but after a crash it blocks the readers of the results for that long.
 *
 * Work is measured in the bytes that tasks read and write, and their changelogs are assumed to grow in proportion. The
 * limit starts low, grows with each quick commit that has used it, and shrinks after a slow one. The timeout grows only
 * for work that cannot be divided, such as the results of one window, and only until commits are quick again.
 */
import type { Clock } from '@vivarium/platform'
import { maxTransactionMs, transactionTimeoutMs } from './transaction-timeout.ts'

const minBytes = 1_024
const firstBytes = 32 * 1_024
/** A quota lets the first ten seconds' worth pass at once. Doubling would overshoot that by a whole timeout. */
const growth = 1.5
const targetCommitMs = transactionTimeoutMs / 4

export class TransactionBudget {
  /** The timeout that the next transaction needs. */
  timeoutMs: number
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #usualTimeoutMs: number
  #maxBytes = firstBytes
  #spentBytes = 0
  #begunAtMs = 0
  /** Every commit takes this long, as with distant brokers, so less work would not save this time. */
  #fastestCommitMs = Number.POSITIVE_INFINITY
  /** The number of transactions in a row that have timed out. */
  #timeouts = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, timeoutMs: number) {
    this.#clock = clock
    this.#usualTimeoutMs = timeoutMs
    this.timeoutMs = timeoutMs
  }

  /** Whether the transaction must be committed before the tasks take more records. */
  get isSpent(): boolean {
    return this.#spentBytes >= this.#maxBytes
  }

  spend(bytes: number): void {
    if (this.#spentBytes === 0) this.#begunAtMs = this.#clock.monotonicMs()
    this.#spentBytes += bytes
  }

  /** `commitMs` is the time that the brokers have needed for the rest of the records, and for the commit. */
  committed(commitMs: number): void {
    const spentBytes = this.#spentBytes
    this.#spentBytes = 0
    if (spentBytes === 0) return
    this.#timeouts = 0
    this.#fastestCommitMs = Math.min(this.#fastestCommitMs, commitMs)
    const extraMs = commitMs - this.#fastestCommitMs
    // A stall can delay a commit of any size, so only timeouts take the limit below its first value.
    if (extraMs > targetCommitMs)
      this.#shrinkTo(Math.max(firstBytes, (spentBytes * targetCommitMs) / extraMs))
    else {
      this.timeoutMs = this.#usualTimeoutMs
      if (extraMs < targetCommitMs / 2 && spentBytes > this.#maxBytes / 2) this.#maxBytes *= growth
    }
  }

  rolledBack(): void {
    const spentBytes = this.#spentBytes
    this.#spentBytes = 0
    if (spentBytes === 0 || this.#clock.monotonicMs() - this.#begunAtMs < this.timeoutMs) return
    const isIndivisible = spentBytes > 2 * this.#maxBytes || this.#maxBytes === minBytes
    if (++this.#timeouts > 1 && isIndivisible) this.timeoutMs = Math.min(2 * this.timeoutMs, maxTransactionMs)
    this.#shrinkTo(Math.min(firstBytes, Math.min(spentBytes, this.#maxBytes) / 4))
  }

  #shrinkTo(bytes: number): void {
    this.#maxBytes = Math.max(minBytes, Math.min(this.#maxBytes, bytes))
  }
}
