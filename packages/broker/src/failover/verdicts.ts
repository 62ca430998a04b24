/**
 * The decisions of fast failover. A crashed process refuses connections, and does not respond through ZooKeeper. A firewall causes
 * only the first, and a pause only the second. So a broker is fenced when both hold.
 */
import { backoff } from '@vivarium/platform'
import type { Suspicion } from '../metadata/suspicion-znode.ts'

/** How many brokers must have been refused. */
export const minObservers = 2

/** How long a suspected broker has to refute. */
export const gracePeriodMs = 200

/** The longest immunity, and the time without a suspicion after which the next immunity is the shortest again. */
export const maxImmunityMs = 600_000

export interface Refusal {
  readonly observer: number
  /** The current registration of the broker that has refused a connection. */
  readonly brokerEpoch: number
  /** How long the observer has seen the stored suspicion unchanged. */
  readonly unansweredMs: number
}

/** The suspicion that an observer stores after a refused connection; null if the stored one stays. */
export function afterRefusal(
  stored: Suspicion | null,
  { observer, brokerEpoch, unansweredMs }: Refusal,
): Suspicion | null {
  if (stored?.brokerEpoch !== brokerEpoch || stored.state === 'cleared')
    return { brokerEpoch, state: 'suspected', observers: [observer] }
  if (stored.state !== 'suspected') return null
  const { observers } = stored
  if (observers.length < minObservers)
    return observers.includes(observer) ? null : { ...stored, observers: [...observers, observer] }
  return unansweredMs >= gracePeriodMs ? { ...stored, state: 'fenced' } : null
}

/** The reaction of a running broker to the stored suspicion of itself. */
export function answerTo(
  stored: Suspicion | null,
  { brokerEpoch, isImmune }: { brokerEpoch: number; isImmune: boolean },
): 'refute' | 'clear' | 'register' | 'nothing' {
  const state = stored?.brokerEpoch === brokerEpoch ? stored.state : 'cleared'
  switch (state) {
    case 'fenced':
      return 'register'
    case 'suspected':
      return 'refute'
    case 'refuted':
      return isImmune ? 'nothing' : 'clear'
    case 'cleared':
      return isImmune ? 'refute' : 'nothing'
  }
}

/** How long a broker cannot be suspected after a wrong suspicion. It doubles with each repeat, so that nothing flaps. */
export function immunityMs(sessionTimeoutMs: number, repeats: number): number {
  return backoff({ initialMs: sessionTimeoutMs, maxMs: maxImmunityMs }, repeats)
}
