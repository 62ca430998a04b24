import type { RetryOptions } from '../types/client.ts'

/** Longest time that a timer can wait, with room for what the client adds. */
export const foreverMs = 2 ** 30

/** The backoff that kafkajs's option `retry` describes. */
export class RetryPolicy {
  readonly retries: number
  readonly #initialMs: number
  readonly #maxMs: number
  readonly #factor: number
  readonly #multiplier: number

  constructor({
    retries = 5,
    initialRetryTime = 300,
    maxRetryTime = 30_000,
    factor = 0.2,
    multiplier = 2,
  }: RetryOptions = {}) {
    this.retries = retries
    this.#initialMs = initialRetryTime
    this.#maxMs = maxRetryTime
    this.#factor = factor
    this.#multiplier = multiplier
  }

  /** The backoff after `retryCount` earlier retries. */
  backoffMs(retryCount: number, random = Math.random()): number {
    const ms =
      this.#initialMs * this.#multiplier ** Math.min(retryCount, 64) * (1 + this.#factor * (2 * random - 1))
    return Math.ceil(Math.min(ms, this.#maxMs))
  }

  /**
   * The expected total backoff of all retries. Vivarium's client limits retries by time rather than by count,
   * so the kafkajs retry options are converted to this duration.
   */
  get totalMs(): number {
    const growing = Math.min(this.retries, 64)
    let ms = (this.retries - growing) * Math.max(this.backoffMs(growing, 0.5), 1)
    for (let retryCount = 0; retryCount < growing; retryCount++) ms += this.backoffMs(retryCount, 0.5)
    return Math.min(ms, foreverMs)
  }
}
