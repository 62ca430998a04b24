/**
 * Makes a restarted leader hand its partition to a follower that has the leader's whole log, and more.
 *
 * A broker that has crashed cannot always tell that its log is incomplete: its volume may have been reverted to a
 * snapshot that is too recent for `generations.ts`. If it returns first, it leads, and the others would truncate
 * acknowledged records. Waiting for them would turn every crash into an outage, so it leads, and looks again when
 * they fetch:
 *
 *     leader      epoch 1: 0–9
 *     follower    epoch 1: 0–14   epoch 2: 15–19     has offset 9 from the same epoch, so it takes over
 *     follower    epoch 1: 0–7    epoch 2: 8–19      has another offset 9, so it truncates
 *
 * The extra records may never have been acknowledged, but keeping them does no harm. A follower that has the
 * whole log qualifies for the ISR, so it joins as usual, and the leader then resigns in its favour.
 *
 * Invariants:
 * - This applies only while the leader's log is as the broker found it at its start, so no failover is delayed.
 * - Meanwhile the follower gets no records, and counts as having just the leader's log.
 * - Writes pause during a handover, because the first one would end it. The pause has a limit. For the same reason,
 *   a leader that is alone after a crash applies `min.insync.replicas` to `acks=1` and `acks=0` too, and briefly waits
 *   with its first write until every live follower has fetched.
 */
import { checkReplicas } from '@vivarium/kafka-protocol/internal'
import { background, type Clock, type Log, sleep } from '@vivarium/platform'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import { FailureStreak } from '../failure-streak.ts'
import type { LedPartitions } from './led-partitions.ts'
import type { FollowerPosition, Partition } from './partition.ts'
import { type ResigningBroker, resign } from './resign.ts'

const stepMs = 20
const checkOptions = { timeoutMs: 2_000, purpose: 'resignation' }
/** How long the longest follower is awaited, if another one could take over already. */
const maxWaitMs = 2_500
const maxPauseMs = 5_000
/** A follower that has not fetched for this long is forgotten. */
const maxSilenceMs = 5_000

interface Follower {
  position: FollowerPosition
  fetchedMs: number
  /** Null until the follower has been asked. */
  hasWholeLog: boolean | null
}

interface Handover {
  readonly partition: Partition
  readonly leaderEpoch: number
  readonly sinceMs: number
  readonly followers: Map<number, Follower>
}

interface LongerFollowersHost extends ResigningBroker {
  readonly features: { readonly hasDiskRecovery: boolean }
  readonly channels: BrokerChannels
  readonly clock: Clock
}

export class LongerFollowers {
  readonly #broker: LongerFollowersHost
  readonly #led: LedPartitions
  readonly #log: Log
  readonly #failures: FailureStreak
  readonly #handovers = new Map<Partition, Handover>()
  /** When a write to each recovered partition first had to wait for a silent follower. */
  readonly #waitingSinceMs = new WeakMap<Partition, number>()
  #isWorking = false
  #isStopped = false

  constructor(broker: LongerFollowersHost, led: LedPartitions, log: Log) {
    this.#broker = broker
    this.#led = led
    this.#log = log
    this.#failures = new FailureStreak(broker.clock, log)
  }

  /** Call this for a fetch from beyond the leader's log. Returns whether the follower must not truncate yet. */
  keepsRecords(partition: Partition, id: number, position: FollowerPosition): boolean {
    const { features, clock } = this.#broker
    if (!partition.isUnconfirmed || !partition.followers.has(id) || !features.hasDiskRecovery) return false
    const handover = this.#handoverOf(partition)
    const known = handover.followers.get(id)
    const isSameLog =
      known?.position.fetchOffset === position.fetchOffset &&
      known.position.registration === position.registration
    const fetched = { position, fetchedMs: clock.monotonicMs() }
    const follower = isSameLog ? Object.assign(known, fetched) : { ...fetched, hasWholeLog: null }
    handover.followers.set(id, follower)
    if (follower.hasWholeLog) this.#admit(partition, id, position)
    if (!this.#isWorking) background(this.#work(), error => this.#log.error('A handover failed', error))
    return follower.hasWholeLog !== false
  }

  pausesWritesTo(partition: Partition): boolean {
    return this.#awaitsHandover(partition) || this.#awaitsSilentFollower(partition)
  }

  #awaitsSilentFollower(partition: Partition): boolean {
    if (!partition.isRecovered || !partition.isUnconfirmed || !partition.hasSilentFollower) return false
    const nowMs = this.#broker.clock.monotonicMs()
    const sinceMs = this.#waitingSinceMs.get(partition) ?? nowMs
    this.#waitingSinceMs.set(partition, sinceMs)
    return nowMs - sinceMs < maxWaitMs
  }

  #awaitsHandover(partition: Partition): boolean {
    const handover = this.#handovers.get(partition)
    if (handover === undefined || !isCurrent(handover)) return false
    const isYoung = this.#broker.clock.monotonicMs() - handover.sinceMs < maxPauseMs
    return isYoung && handover.followers.values().some(({ hasWholeLog }) => hasWholeLog !== false)
  }

  /** Whether a follower with more records may yet take over, before anything new can be committed. */
  mayBeOvertaken(partition: Partition): boolean {
    const isAlone = partition.isr.length < partition.effectiveMinIsr
    return (partition.isUnconfirmed && isAlone) || this.pausesWritesTo(partition)
  }

  stop(): void {
    this.#isStopped = true
  }

  #handoverOf(partition: Partition): Handover {
    const known = this.#handovers.get(partition)
    if (known !== undefined && isCurrent(known)) return known
    const { leaderEpoch } = partition
    const begun = { partition, leaderEpoch, sinceMs: this.#broker.clock.monotonicMs(), followers: new Map() }
    this.#handovers.set(partition, begun)
    return begun
  }

  /** Takes all handovers a step further at a time, because a restart can begin thousands of them. */
  async #work(): Promise<void> {
    this.#isWorking = true
    const failed = (error: unknown) => this.#failures.failed('A handover to a longer log must wait', error)
    while (this.#handovers.size > 0 && !this.#isStopped) {
      await sleep(this.#broker.clock, stepMs)
      this.#forgetEnded()
      const ids = new Set(this.#handovers.values().flatMap(({ followers }) => followers.keys()))
      await Promise.all(ids.values().map(id => this.#compareWith(id).catch(failed)))
      await this.#resignWhereReady().catch(failed)
    }
    this.#failures.succeeded()
    this.#isWorking = false
  }

  #forgetEnded(): void {
    const nowMs = this.#broker.clock.monotonicMs()
    for (const handover of this.#handovers.values()) {
      const { partition, followers } = handover
      for (const [id, { fetchedMs }] of followers) if (nowMs - fetchedMs > maxSilenceMs) followers.delete(id)
      if (followers.size === 0 || !isCurrent(handover)) this.#handovers.delete(partition)
    }
  }

  /** Two logs are equal up to an offset that both have from the same leader epoch (KIP-101). */
  async #compareWith(id: number): Promise<void> {
    const asked = [...this.#handovers.values()].flatMap(handover => {
      const follower = handover.followers.get(id)
      return follower?.hasWholeLog === null ? [{ handover, follower }] : []
    })
    if (asked.length === 0) return
    const partitions = asked.map(({ handover: { partition } }) => ({
      topic: partition.topic,
      partition: partition.partition,
      offset: partition.log.logEndOffset - 1,
    }))
    const { epochs } = await this.#broker.channels.request(id, checkReplicas, 0, { partitions }, checkOptions)
    for (const [at, { handover, follower }] of asked.entries()) {
      if (!isCurrent(handover) || handover.followers.get(id) !== follower) continue
      const { partition } = handover
      const { leaderEpochs, logEndOffset, name } = partition.log
      const lastEpoch = leaderEpochs.epochOf(logEndOffset - 1)
      const hasDeletedAll = follower.position.logStartOffset >= logEndOffset
      follower.hasWholeLog = hasDeletedAll || (lastEpoch >= 0 && epochs[at] === lastEpoch)
      if (!follower.hasWholeLog) continue
      this.#log.info(
        `[Broker id=${this.#broker.id}] offers ${name} to broker ${id}, whose log goes on from offset ${logEndOffset} to ${follower.position.fetchOffset}`,
      )
      this.#admit(partition, id, follower.position)
    }
  }

  #admit(partition: Partition, id: number, position: FollowerPosition): void {
    this.#led.followerFetched(partition, id, { ...position, fetchOffset: partition.log.logEndOffset })
  }

  #resignWhereReady(): Promise<void> {
    const nowMs = this.#broker.clock.monotonicMs()
    const successors = new Map<Partition, number>()
    for (const handover of this.#handovers.values().filter(isCurrent)) {
      const successor = successorIn(handover, nowMs)
      if (successor !== undefined) successors.set(handover.partition, successor)
    }
    return resign(this.#broker, successors)
  }
}

function isCurrent({ partition, leaderEpoch }: Handover): boolean {
  return partition.isLeader && partition.leaderEpoch === leaderEpoch && partition.isUnconfirmed
}

/** The longest follower with the whole log, once that is in the ISR. */
function successorIn({ partition, followers, sinceMs }: Handover, nowMs: number): number | undefined {
  const longestFirst = [...followers]
    .filter(([, { hasWholeLog }]) => hasWholeLog !== false)
    .sort(([, a], [, b]) => b.position.fetchOffset - a.position.fetchOffset)
  const candidates = nowMs - sinceMs < maxWaitMs ? longestFirst.slice(0, 1) : longestFirst
  return candidates.find(([id, { hasWholeLog }]) => hasWholeLog && partition.isr.includes(id))?.[0]
}
