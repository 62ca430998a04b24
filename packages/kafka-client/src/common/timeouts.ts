import type { Clock } from '@vivarium/platform'
import { checkNumbers } from './checks.ts'

export interface CloseOptions {
  /** Longest time to wait for work in progress. After it, that work is abandoned. */
  timeoutMs?: number
}

/** Infinity if there is none. Programs pass `close` to event emitters, so `options` may be anything. */
export function closeTimeoutOf(options: CloseOptions): number {
  checkNumbers(options ?? {}, { timeoutMs: 0 })
  return Number(options?.timeoutMs ?? Number.POSITIVE_INFINITY)
}

/** Resolves to whether `work` has settled within `timeoutMs`. Never rejects. */
export function settlesWithin(clock: Clock, work: Promise<unknown>, timeoutMs: number): Promise<boolean> {
  return new Promise(resolve => {
    const timer = clock.after(timeoutMs, () => resolve(false))
    const settled = () => {
      timer.cancel()
      resolve(true)
    }
    work.then(settled, settled)
  })
}
