import { type Clock, sleep } from '@vivarium/platform'

/** Waits up to `timeoutMs` for `work`. On timeout, resolves to undefined without cancelling the work. */
export function within<T>(clock: Clock, timeoutMs: number, work: Promise<T>) {
  const done = new AbortController()
  return Promise.race([work, sleep(clock, timeoutMs, done.signal)]).finally(() => done.abort())
}
