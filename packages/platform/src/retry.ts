import type { Clock } from './clock.ts'
import type { Random } from './random.ts'

/**
 * Resolves after `delayMs`, or as soon as `signal` is aborted. Never rejects: check the signal afterwards.
 */
export function sleep(clock: Pick<Clock, 'after'>, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    if (signal?.aborted) return resolve()
    const wake = () => {
      timer.cancel()
      signal?.removeEventListener('abort', wake)
      resolve()
    }
    const timer = clock.after(delayMs, wake)
    signal?.addEventListener('abort', wake)
  })
}

export interface BackoffPolicy {
  /** Delay before the first retry. */
  readonly initialMs: number
  /** Upper limit of the delay, jitter included. */
  readonly maxMs: number
}

/** The fraction by which a delay may deviate, as in Kafka's clients (KIP-580). */
const jitter = 0.2

/**
 * Returns the delay before a retry: exponential backoff, where `retries` counts the earlier retries. With
 * `random`, the delay varies by up to 20 %, so that clients that failed together do not retry together.
 */
export function backoff(
  { initialMs, maxMs }: BackoffPolicy,
  retries: number,
  random?: Pick<Random, 'below'>,
): number {
  // The exponent is capped, because 0 × Infinity is NaN.
  const delayMs = Math.min(initialMs * 2 ** Math.min(retries, 64), maxMs)
  if (random === undefined) return delayMs
  const factor = 1 + jitter * (random.below(2001) / 1000 - 1)
  return Math.min(Math.round(delayMs * factor), maxMs)
}
