import {
  decodeRecords,
  errorCode,
  shareAcknowledge,
  shareFetch,
  shareGroupHeartbeat,
} from '@vivarium/kafka-protocol'
import { firstCount, nextCount } from '@vivarium/platform/internal/base'
import { during, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { findJobs } from '../../src/extensions/queues/find-jobs.ts'
import type { SharePartition } from '../../src/groups/share/delivery/share-partition.ts'
import { ClusterClient } from './client.ts'
import { recordsOf } from './replicas.ts'
import { unfencedWrites } from './share-state-log.ts'

const groupId = 'workers'
const topic = 'events'
const lockMs = 1_000
const maxDeliveries = 10
const accept = 1
const release = 2

/** Settings that expire locks quickly and make the state of share groups change its form often. */
export const shareTimes = {
  'group.share.record.lock.duration.ms': lockMs,
  'group.share.min.record.lock.duration.ms': lockMs,
  'share.coordinator.state.topic.num.partitions': 1,
  'share.coordinator.snapshot.update.records.per.snapshot': 5,
}

export const shareLimits = { ...shareTimes, 'group.share.delivery.count.limit': maxDeliveries }

/** Without a delivery limit, which is the default, a few jobs never succeed. */
function keepsJobs({ brokers }: SimulatedCluster): boolean {
  return !('group.share.delivery.count.limit' in brokers[0]!.settings)
}

function neverSucceeds(cluster: SimulatedCluster, offset: number): boolean {
  return offset % 50 === 7 && keepsJobs(cluster)
}

interface Term {
  readonly broker: number
  readonly epoch: number
  /**
   * The leader's own record of deliveries. After it was unsure whether it leads, it begins a new one with the
   * stored state. Null if it is uncertain which record was used.
   */
  readonly memory: SharePartition | null
}

/** The parts of a term that were the same before and after a request. */
function unchanged(before: Term | null, after: Term | null): Term | null {
  if (before === null || before.epoch !== after?.epoch) return null
  return before.memory === after.memory ? before : { ...before, memory: null }
}

/** A delivery that is wrong if the last owner of the job still had its session. */
interface Doubt {
  readonly broker: number
  readonly atMs: number
  readonly problem: string
}

/** The deliveries of one record, as its workers have seen them. */
interface Job {
  deliveryCount: number
  /** The leader that gave it to somebody last, with its epoch; null if it is uncertain which one. */
  term: Term | null
  worker: Worker
  /** It belongs to the worker until then, unless that gives it back or loses its connection. */
  ownedUntilMs: number
  receivedMs: number
  /** The number of the last delivery that the cluster has stored, and when it said so. */
  stored: { deliveryCount: number; atMs: number } | null
  acceptedMs: number
  /** Workers that tried to accept it. The cluster may have stored that although it did not say so. */
  readonly acceptors: ReadonlySet<Worker>
}

/** Checks what workers get against what they have said before. */
class Ledger {
  readonly jobs = new Map<string, Job>()
  readonly problems: string[] = []

  received(
    worker: Worker,
    key: string,
    got: Pick<Job, 'deliveryCount' | 'term'> & { askedMs: number },
  ): void {
    const { deliveryCount, term, askedMs } = got
    const nowMs = worker.clock.monotonicMs()
    const known = this.jobs.get(key)
    // A leader that does not know yet that it has been replaced gives out what it has, but nobody can
    // acknowledge that.
    if (known !== undefined && (term === null || term.epoch < (known.term?.epoch ?? 0))) return
    const described = (what: string) =>
      `job ${key} ${what} (${worker.name}, broker ${term?.broker} in epoch ${term?.epoch})`
    const wrong = (what: string) => this.problems.push(described(what))
    if (known !== undefined && askedMs > known.acceptedMs) wrong('comes again after it was accepted')
    if (known?.stored && askedMs > known.stored.atMs && deliveryCount <= known.stored.deliveryCount)
      wrong(`has delivery ${deliveryCount} after ${known.stored.deliveryCount}, which was stored`)
    if (known !== undefined && term !== null && term.memory !== null && term.memory === known.term?.memory) {
      // A response can arrive after its connection has broken, and after the job has gone to somebody else.
      if (deliveryCount < known.deliveryCount && askedMs <= known.receivedMs) {
        const problem = described(`has gone on to ${known.worker.name}`)
        if (known.receivedMs < askedMs + lockMs)
          worker.doubts.push({ broker: term.broker, atMs: nowMs, problem })
        return
      }
      if (known.worker !== worker && nowMs < known.ownedUntilMs) {
        const problem = described(`still belongs to ${known.worker.name}`)
        known.worker.doubts.push({ broker: term.broker, atMs: nowMs, problem })
      }
      if (askedMs > known.receivedMs && deliveryCount <= known.deliveryCount)
        wrong(`has delivery ${deliveryCount} after ${known.deliveryCount}`)
    }
    this.jobs.set(key, {
      stored: null,
      acceptedMs: Number.POSITIVE_INFINITY,
      acceptors: new Set<Worker>(),
      ...known,
      deliveryCount,
      term,
      worker,
      receivedMs: nowMs,
      ownedUntilMs: askedMs + lockMs,
    })
  }

  /** A worker without its session has lost the jobs that it had from this broker. */
  lost(worker: Worker, broker: number): void {
    for (const job of this.jobs.values())
      if (job.worker === worker && job.term?.broker === broker) job.ownedUntilMs = 0
  }
}

interface Taken {
  readonly key: string
  readonly partition: number
  readonly offset: number
  readonly deliveryCount: number
  /** Epoch of the leader that gave it; null if that is uncertain. */
  readonly epoch: number | null
}

/** A member of a share group. It accepts most of its jobs, gives some back, and forgets others. */
class Worker extends ClusterClient {
  readonly #ledger: Ledger
  #epoch = 0
  #topicId = ''
  #partitions: readonly number[] = []
  /** Epoch of the next request to each broker. */
  readonly #sessions = new Map<number, number>()
  doubts: Doubt[] = []
  /** Whether it accepts everything. */
  isDiligent = false

  constructor(name: string, host: string, cluster: SimulatedCluster, ledger: Ledger) {
    super(name, host, cluster)
    this.#ledger = ledger
  }

  async run(): Promise<void> {
    const { chance } = this.world
    while (!this.isStopped) {
      if (this.#partitions.length === 0 || chance.happens(0.1)) await this.#beat()
      if (this.#partitions.length > 0) await this.#work(chance.pick([...this.#partitions]))
      await this.pause(chance.between(20, this.isDiligent ? 40 : 400))
    }
  }

  get hasBegun(): boolean {
    return this.#topicId !== ''
  }

  async #beat(): Promise<void> {
    const coordinator = await this.coordinator(groupId)
    if (coordinator === null) return
    const answer = await this.ask(coordinator, shareGroupHeartbeat, 1, {
      groupId,
      memberId: this.name,
      memberEpoch: this.#epoch,
      subscribedTopicNames: [topic],
    })
    if (answer === null) return
    if (answer.errorCode !== errorCode.NONE) {
      const isOut = [errorCode.UNKNOWN_MEMBER_ID, errorCode.FENCED_MEMBER_EPOCH, errorCode.GROUP_ID_NOT_FOUND]
      if ((isOut as number[]).includes(answer.errorCode)) this.#epoch = 0
      return
    }
    this.#epoch = answer.memberEpoch
    const [assigned] = answer.assignment?.topicPartitions ?? []
    if (answer.assignment !== null) this.#partitions = assigned?.partitions ?? []
    if (assigned !== undefined) this.#topicId = assigned.topicId
  }

  #led(broker: number, partition: number) {
    return this.cluster.brokers[broker - 1]!.broker?.replicas.partition(topic, partition)
  }

  /** The epoch in which a broker leads, as it knows it. */
  #termOf(broker: number, partition: number): Term | null {
    const led = this.#led(broker, partition)
    if (!led?.isLeader) return null
    const id = { groupId, topicId: this.#topicId, partition }
    const memory = this.cluster.brokers[broker - 1]!.broker!.sharing.partitions.known(id)
    return { broker, epoch: led.leaderEpoch, memory }
  }

  async #work(partition: number): Promise<void> {
    const { chance } = this.world
    const leader = await this.leader(topic, partition)
    if (leader === null) return
    const shareSessionEpoch = this.#sessions.get(leader.id) ?? 0
    const term = this.#termOf(leader.id, partition)
    const askedMs = this.clock.monotonicMs()
    const answer = await this.ask(leader.id, shareFetch, 2, {
      groupId,
      memberId: this.name,
      shareSessionEpoch,
      ...{
        maxWaitMs: this.isDiligent ? 20 : 300,
        minBytes: 1,
        maxBytes: 5_000,
        maxRecords: chance.between(1, this.isDiligent ? 50 : 10),
        batchSize: 10,
      },
      shareAcquireMode: chance.below(2),
      topics: [
        { topicId: this.#topicId, partitions: [{ partitionIndex: partition, acknowledgementBatches: [] }] },
      ],
    })
    if (!this.#continues(leader.id, askedMs, answer)) return
    const termNow = this.#termOf(leader.id, partition)
    const taken: Taken[] = []
    for (const { partitions } of answer?.responses ?? [])
      for (const { partitionIndex, records, acquiredRecords } of partitions)
        for (const { offset } of records === null ? [] : decodeRecords(records)) {
          const range = acquiredRecords.find(one => one.firstOffset <= offset && offset <= one.lastOffset)
          if (range === undefined) continue
          const key = `${partitionIndex}-${offset}`
          const { deliveryCount } = range
          const sure = partitionIndex === partition ? unchanged(term, termNow) : null
          this.#ledger.received(this, key, { deliveryCount, term: sure, askedMs })
          taken.push({ key, partition: partitionIndex, offset, deliveryCount, epoch: sure?.epoch ?? null })
        }
    // It may take longer than it has time.
    if (!this.isDiligent) await this.pause(chance.happens(0.1) ? chance.between(lockMs, 3 * lockMs) : 1)
    for (const job of taken) {
      const mood = this.isDiligent ? 0 : chance.below(10)
      const succeeds = mood < 7 && !neverSucceeds(this.cluster, job.offset)
      if (mood < 8) await this.#acknowledge(leader.id, job, succeeds ? accept : release)
    }
  }

  async #acknowledge(broker: number, { key, partition, offset, deliveryCount, epoch }: Taken, type: number) {
    const job = this.#ledger.jobs.get(key)!
    if (job.worker === this) job.ownedUntilMs = 0
    const isReplaced = job.worker !== this && (job.term?.epoch ?? 0) > (epoch ?? Infinity)
    const isLate = epoch !== null && (job.deliveryCount > deliveryCount || isReplaced)
    if (type === accept) this.#ledger.jobs.set(key, { ...job, acceptors: new Set([...job.acceptors, this]) })
    const batch = { firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] }
    const askedMs = this.clock.monotonicMs()
    const answer = await this.ask(broker, shareAcknowledge, 2, {
      groupId,
      memberId: this.name,
      shareSessionEpoch: this.#sessions.get(broker) ?? 0,
      topics: [
        {
          topicId: this.#topicId,
          partitions: [{ partitionIndex: partition, acknowledgementBatches: [batch] }],
        },
      ],
    })
    const code = answer?.errorCode || answer?.responses[0]?.partitions[0]?.errorCode
    this.#continues(broker, askedMs, answer)
    const known = this.#ledger.jobs.get(key)!
    const others = new Set([...known.acceptors].filter(worker => worker !== this))
    if (code === errorCode.INVALID_RECORD_STATE && !job.acceptors.has(this))
      this.#ledger.jobs.set(key, { ...known, acceptors: others })
    if (code !== errorCode.NONE) return
    const atMs = this.clock.monotonicMs()
    // Late answers about records that are done or deleted do no harm, and get no error.
    const { logStartOffset = 0 } = this.#led(broker, partition)?.log ?? {}
    const isOpen = others.size === 0 && known.deliveryCount < maxDeliveries && offset >= logStartOffset
    if (isLate && isOpen)
      this.#ledger.problems.push(`job ${key} was acknowledged by ${this.name}, which no longer had it`)
    if (type === release) known.stored = { deliveryCount, atMs }
    else known.acceptedMs = Math.min(known.acceptedMs, atMs)
  }

  /** Whether the session continues. Otherwise the next request opens another. */
  #continues(broker: number, askedMs: number, answer: { errorCode: number } | null): boolean {
    const continues = answer?.errorCode === errorCode.NONE
    // The broker may have ended the session before this worker knew.
    const isAnswered = (doubt: Doubt) => doubt.broker === broker && (!continues || doubt.atMs < askedMs)
    if (continues) this.#ledger.problems.push(...this.doubts.filter(isAnswered).map(({ problem }) => problem))
    this.doubts = this.doubts.filter(doubt => !isAnswered(doubt))
    if (continues) {
      const epoch = this.#sessions.get(broker)
      this.#sessions.set(broker, epoch === undefined ? firstCount(this.clock, 1) : nextCount(epoch))
      return true
    }
    this.#ledger.lost(this, broker)
    this.#sessions.delete(broker)
    return false
  }
}

function offsetOf(key: string): number {
  return Number(key.split('-')[1])
}

/** Three workers that share the records of a topic, running from the start. */
export class Jobs {
  readonly #cluster: SimulatedCluster
  readonly #ledger = new Ledger()
  readonly #workers: readonly Worker[]
  readonly #work: Promise<unknown>

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
    this.#workers = [1, 2, 3].map(id => new Worker(`worker${id}`, `10.0.6.${id}`, cluster, this.#ledger))
    this.#work = Promise.all(this.#workers.map(worker => worker.run()))
  }

  /** Whether the group has been assigned partitions. */
  get hasBegun(): boolean {
    return this.#workers.some(worker => worker.hasBegun)
  }

  /**
   * Lets the workers finish their jobs once nobody writes new ones. Returns what was wrong. `added` are the
   * partitions that were created after the group had begun. The group may skip records whose deletion was requested,
   * even if a failover has undone that deletion before it was confirmed.
   */
  async check(
    partitions: readonly number[],
    added: readonly number[],
    mayBeDeletedBefore = 0,
  ): Promise<string[]> {
    const { world } = this.#cluster
    for (const worker of this.#workers) worker.isDiligent = true
    const missing = new Set<string>()
    for (const partition of partitions) {
      const { start, records } = await recordsOf(this.#cluster, topic, partition)
      const seen = [...this.#ledger.jobs.keys()].filter(key => key.startsWith(`${partition}-`))
      // The group begins with the records that arrive after its first worker.
      const first = added.includes(partition) ? -1 : Math.min(...seen.map(offsetOf))
      for (const offset of records.keys())
        if (offset >= Math.max(start, mayBeDeletedBefore) && offset > first)
          missing.add(`${partition}-${offset}`)
    }
    const kept = [...missing].filter(key => neverSucceeds(this.#cluster, offsetOf(key)))
    const isDone = (key: string) => {
      const job = this.#ledger.jobs.get(key)
      if (job === undefined) return false
      if (keepsJobs(this.#cluster))
        return job.acceptors.size > 0 || neverSucceeds(this.#cluster, offsetOf(key))
      return job.acceptors.size > 0 || job.deliveryCount >= maxDeliveries / 2
    }
    const endMs = world.nowMs + 60_000
    await world.until('the workers have done what they can', 61_000, () => {
      for (const key of missing) if (isDone(key)) missing.delete(key)
      return missing.size === 0 || this.#ledger.problems.length > 0 || world.nowMs > endMs
    })
    for (const key of missing)
      this.#ledger.problems.push(
        `job ${key} is not done after ${this.#ledger.jobs.get(key)?.deliveryCount} deliveries`,
      )
    for (const worker of this.#workers) worker.stop()
    await during(world, 'the workers have ended', this.#work)
    const misreported = keepsJobs(this.#cluster) ? await this.#misreported(partitions, new Set(kept)) : []
    return [...this.#ledger.problems, ...misreported, ...(await unfencedWrites(this.#cluster))]
  }

  /** Compares the unfinished jobs that the leaders report with the ledger. */
  async #misreported(partitions: readonly number[], kept: ReadonlySet<string>): Promise<string[]> {
    const problems: string[] = []
    for (const partition of partitions) {
      const { broker } =
        this.#cluster.brokers.find(host => host.broker?.replicas.partition(topic, partition)?.isSureLeader) ??
        {}
      if (broker == null) continue
      const found = await during(
        this.#cluster.world,
        'the jobs are known',
        findJobs(broker, groupId, { topic, partition }),
      )
      if (typeof found === 'number') continue
      const ranges = found.deliveries.unfinished()
      for (const [key, { acceptedMs }] of this.#ledger.jobs) {
        const offset = offsetOf(key)
        if (key !== `${partition}-${offset}` || offset < found.partition.log.logStartOffset) continue
        const isUnfinished =
          offset >= found.deliveries.end ||
          ranges.some(range => range.firstOffset <= offset && offset <= range.lastOffset)
        if (isUnfinished ? Number.isFinite(acceptedMs) : kept.has(key))
          problems.push(`job ${key} is wrongly reported as ${isUnfinished ? 'unfinished' : 'finished'}`)
      }
    }
    return problems
  }
}
