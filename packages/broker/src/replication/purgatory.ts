import type { Clock } from '@vivarium/platform'
import type { Partition } from './partition.ts'

/**
 * Holds a request until `isReady` returns true, like Kafka's purgatory. The condition is checked again only
 * when the partition changes. Resolves to false after `timeoutMs`.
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
