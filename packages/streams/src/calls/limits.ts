import { backoff } from '@vivarium/platform'
import { type Duration, toMs } from '../duration.ts'

/** Limits for the calls of an asynchronous step. */
export interface CallOptions {
  /** Most calls that each task makes at the same time: 100 by default. */
  concurrency?: number
  /** Attempts after the first one, before a record counts as failed: 2 by default. */
  retries?: number
  /** Delay before the first retry, which doubles with each further one: 100 by default. */
  retryBackoffMs?: number
  /** Timeout of one attempt: 5s by default. */
  timeout?: Duration
  /** Waits out an outage: while all calls fail, the task pauses and probes instead of failing its records. Off by default. */
  circuitBreaker?:
    | boolean
    | {
        /** After this long, the waiting records fail, and so do further ones until a call succeeds: 5m by default. */
        maxPause?: Duration
        /** Whether an error may be due to an outage. Other errors fail their record without a pause. By default, all may. */
        isOutage?: (error: unknown) => boolean
      }
  /** @deprecated Use `concurrency`. */
  atOnce?: number
  /** @deprecated Use `retries`, which does not count the first attempt. */
  tries?: number
}

export interface BreakerLimits {
  readonly maxPauseMs: number
  readonly isOutage: (error: unknown) => boolean
}

export interface CallLimits {
  readonly concurrency: number
  readonly retries: number
  readonly retryBackoffMs: number
  readonly timeoutMs: number
  readonly breaker: BreakerLimits | null
  /** @deprecated Use `concurrency`. */
  readonly atOnce: number
  /** @deprecated Use `retries`. */
  readonly tries: number
}

/** Most calls of one key that are accepted at once. They wait for each other, and a transaction must end in limited time. */
export const maxCallsPerKey = 4
const maxBackoffMs = 60_000

export function limitsOf(options: CallOptions): CallLimits {
  const { atOnce = 100, tries = 3, concurrency = atOnce, retries = tries - 1 } = options
  const { retryBackoffMs = 100, timeout = '5s', circuitBreaker = false } = options
  checkCounts(1, { atOnce, tries, concurrency })
  checkCounts(0, { retries, retryBackoffMs })
  const timeoutMs = toMs(timeout)
  if (timeoutMs < 1) throw new RangeError('timeout must be 1 ms or more')
  const { maxPause = '5m', isOutage = () => true } = typeof circuitBreaker === 'object' ? circuitBreaker : {}
  const breaker = circuitBreaker === false ? null : { maxPauseMs: toMs(maxPause), isOutage }
  return { concurrency, retries, retryBackoffMs, timeoutMs, breaker, atOnce: concurrency, tries: retries + 1 }
}

function checkCounts(min: number, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts))
    if (!Number.isInteger(count) || count < min)
      throw new RangeError(`${name} must be ${min} or more, not ${count}`)
}

/** The delay before a retry; `retries` counts the earlier ones. */
export function retryDelayMs({ retryBackoffMs }: CallLimits, retries: number): number {
  return backoff({ initialMs: retryBackoffMs, maxMs: Math.max(retryBackoffMs, maxBackoffMs) }, retries)
}

/** Longest time that a commit waits for the accepted calls. */
export function maxDrainMs(limits: CallLimits): number {
  const { retries, timeoutMs } = limits
  // Later retries would only add to a time that is already beyond any transaction's timeout.
  const delays = Array.from({ length: Math.min(retries, 100) }, (_, i) => retryDelayMs(limits, i))
  return maxCallsPerKey * ((retries + 1) * timeoutMs + delays.reduce((a, b) => a + b, 0))
}
