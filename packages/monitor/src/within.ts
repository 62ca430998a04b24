import { type Clock, sleep } from '@vivarium/platform'

/** Waits for `work`, but not longer than `timeoutMs`. After that it resolves to undefined, and the work goes on. */
export function within<T>(clock: Clock, timeoutMs: number, work: Promise<T>) {
  const done = new AbortController()
  return Promise.race([work, sleep(clock, timeoutMs, done.signal)]).finally(() => done.abort())
}
