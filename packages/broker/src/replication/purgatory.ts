import type { Clock } from '@vivarium/platform'
import type { Partition } from './partition.ts'

/**
 * The purgatory: holds a request until it can be answered. Checks again only when its partition changes.
 * Resolves to false if that takes longer than `timeoutMs`.
 */
export function waitFor(
  partition: Partition,
  isReady: () => boolean,
  { clock, timeoutMs }: { clock: Clock; timeoutMs: number },
): Promise<boolean> {
  if (isReady()) return Promise.resolve(true)
  return new Promise(resolve => {
    const settle = (isInTime: boolean) => {
      stopListening()
      timer.cancel()
      resolve(isInTime)
    }
    const stopListening = partition.onChange(() => isReady() && settle(true))
    const timer = clock.after(timeoutMs, () => settle(false))
  })
}
