/**
 * Decides when to treat a broker as failed. Such a broker is fenced, which means that its partitions get new
 * leaders before its ZooKeeper session expires.
 *
 * Apache Kafka notices a failed broker when its ZooKeeper session expires, by default after 18 seconds. A
 * shorter session would expire during every long pause. Instead, our brokers watch each other, and require
 * two independent signs of a failure:
 *
 * 1. The broker refuses connections or misses heartbeats. This sign alone proves nothing, because a firewall
 *    can cause it.
 * 2. The broker does not write to ZooKeeper when it is asked to prove that it is alive. This sign alone
 *    proves nothing either, because the broker may only have lost its ZooKeeper server.
 *
 * Each broker has a suspicion znode, which the other brokers (the observers) and the suspect both write:
 *
 *     from        to          written by    when
 *     cleared     suspected   an observer   it sees the first sign; a second observer then adds its id
 *     suspected   fenced      an observer   two observers agree, and `gracePeriodMs` pass without an answer
 *     suspected   refuted     the suspect   it is running, and its disks work
 *     refuted     cleared     the suspect   its immunity (see below) ends
 *
 * A broker that refutes a suspicion becomes immune: while its znode says `refuted`, no observer can suspect
 * it, so a crash is noticed only when its session expires. The first immunity lasts
 * `zookeeper.session.timeout.ms`. Each further immunity lasts twice as long, up to 10 minutes
 * (`maxImmunityMs`), so that a persistent network fault cannot make leadership flap. The doubling starts over
 * after 10 minutes without immunity.
 *
 * The state `fenced` is final for a broker epoch. The state ends only when the broker registers with a new
 * epoch, because a znode that names an older epoch counts as `cleared`. A crashed broker registers when it
 * restarts. A running broker that finds itself fenced stops leading, registers again as soon as its disks
 * work, and becomes immune too.
 *
 * Invariants:
 * - Every write is conditional on the znode's version, so a refutation and a fencing cannot both succeed.
 * - A suspicion names a broker epoch, so it never applies to a later registration of the same broker.
 * - A single observer cannot fence another broker, and an observer that was paused counts no missed
 *   heartbeat.
 * - A wrong verdict costs availability, but no acknowledged record: new leaders are elected by the ordinary
 *   rules, and `acks=1` waits for the in-sync replicas (`replication/acknowledgements.ts`).
 *
 * This file does no I/O. `peer-watch.ts` acts for an observer, `refutation.ts` for a suspect, and
 * `isolation-watch.ts` for a suspect that cannot reach ZooKeeper.
 */
import { backoff } from '@vivarium/platform'
import type { Suspicion } from '../../metadata/suspicion-znode.ts'

/** The number of brokers that must observe a failure before the failed broker can be fenced. */
export const minObservers = 2

/** How long a suspected broker has to refute. */
export const gracePeriodMs = 200

/**
 * The longest time for which a wrongly suspected broker is immune to new suspicions. After this much time
 * without a suspicion, the immunity is reset to its shortest duration.
 */
export const maxImmunityMs = 600_000

/** A broker that misses this many consecutive heartbeats is suspected of having failed. */
export const maxMissed = 5

/**
 * Updates each peer's count of missed heartbeats at the end of an interval. A null count means that counting
 * starts only when the peer next responds.
 *
 * Intervals are counted instead of elapsed time, so that a pause of the observer does not count against its
 * peers. If all peers are silent, the counts are reset, because the fault is probably in the observer's own
 * network or in a shared resource.
 */
export function missedAfterInterval(
  peers: readonly { missed: number | null; isAwaited: boolean }[],
  { isObserverSlow }: { isObserverSlow: boolean },
): (number | null)[] {
  const counts = peers.map(({ missed, isAwaited }) => {
    if (missed === null) return null
    return isAwaited && !isObserverSlow ? missed + 1 : 0
  })
  const hearsNobody = counts.length > 1 && counts.every(missed => missed === null || missed >= maxMissed - 1)
  return hearsNobody ? counts.map(() => null) : counts
}

/**
 * Whether a peer counts as running. A peer that refuses connections does not. A peer that has never answered
 * counts as running for the first `maxMissed` heartbeat intervals.
 */
export function seemsRunning(peer: {
  missed: number | null
  intervals: number
  isRefusing: boolean
}): boolean {
  return !peer.isRefusing && (peer.missed ?? peer.intervals) < maxMissed
}

/**
 * Whether a broker may be on the minority side of a network partition, because half or more of the cluster's
 * brokers are unreachable. One unreachable broker is never enough, because it takes two brokers to declare
 * that another broker has failed.
 */
export function isInMinority({ peers, silentPeers }: { peers: number; silentPeers: number }): boolean {
  const brokers = peers + 1
  return silentPeers >= minObservers && silentPeers >= brokers / 2
}

export interface Observation {
  readonly observer: number
  /** The current broker epoch of the broker that seems to have failed. */
  readonly brokerEpoch: number
  /** How long the observer has seen the stored suspicion unchanged. */
  readonly unansweredMs: number
}

/**
 * Returns the new suspicion that an observer should store after a refused connection or missed heartbeats.
 * Returns null if the stored suspicion needs no change.
 */
export function afterObservation(
  stored: Suspicion | null,
  { observer, brokerEpoch, unansweredMs }: Observation,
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

/**
 * How long a broker is immune to new suspicions after a wrong suspicion. The time doubles with each repeated
 * suspicion, so that leadership does not flap.
 */
export function immunityMs(sessionTimeoutMs: number, repeats: number): number {
  return backoff({ initialMs: sessionTimeoutMs, maxMs: maxImmunityMs }, repeats)
}
