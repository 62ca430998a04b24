import type { Clock } from '@vivarium/platform'

export interface CloseOptions {
  /** Longest time to wait for work in progress. After it, that work is abandoned. */
  timeoutMs?: number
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
