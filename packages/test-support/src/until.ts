import { setTimeout as delay } from 'node:timers/promises'

/**
 * Polls until `probe` returns a truthy value, and returns that value. Rejects with `message` after
 * `timeoutMs`. The timeout only ends a test that hangs, so it is long: on a busy machine, a ZooKeeper server
 * alone can take ten seconds to start.
 */
export async function until<T>(
  probe: () => T | Promise<T>,
  message: string | (() => string) = `still not true: ${probe}`,
  timeoutMs = 60_000,
): Promise<NonNullable<Exclude<T, false>>> {
  const startedMs = performance.now()
  for (;;) {
    const value = await probe()
    if (value) return value as NonNullable<Exclude<T, false>>
    const waitedMs = performance.now() - startedMs
    if (waitedMs > timeoutMs) throw new Error(typeof message === 'string' ? message : message())
    // Most conditions hold within milliseconds; slow ones are polled less often.
    await delay(Math.min(5 + waitedMs / 10, 200))
  }
}
