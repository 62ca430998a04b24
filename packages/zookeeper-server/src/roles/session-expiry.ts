import type { Clock, Timer } from '@vivarium/platform'
import type { Session, SessionTracker } from '../sessions/session-tracker.ts'

/**
 * Thousands of sessions may expire together, for example after a network failure. Expire them in batches, and
 * serve other clients in between.
 */
const expiryBatchSize = 200

/** Calls `onExpired` for expired sessions at each tick, until the timer is cancelled. */
export function expireSessions(
  tracker: SessionTracker,
  clock: Clock,
  tickMs: number,
  onExpired: (session: Session) => void,
): Timer {
  let rest: Timer | null = null
  const expire = () => {
    rest?.cancel()
    const expired = tracker.expire(clock.monotonicMs(), expiryBatchSize)
    for (const session of expired) onExpired(session)
    rest = expired.length === expiryBatchSize ? clock.after(1, expire) : null
  }
  const ticks = clock.every(tickMs, expire)
  return {
    cancel: () => {
      ticks.cancel()
      rest?.cancel()
    },
  }
}
