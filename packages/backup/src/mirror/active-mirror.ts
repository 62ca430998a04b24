import type { MirrorProgress } from '@vivarium/broker/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { copyAcls, copyQuotas } from './access.ts'
import { copyGroups } from './groups.ts'
import { findUntracked } from './hanging.ts'
import type { Lease } from './lease.ts'
import type { MirroredPartition } from './mirrored-partition.ts'
import { MirroredTopics } from './mirrored-topics.ts'
import { RecordCopier } from './record-copier.ts'
import { MirrorError, messageOf, type Sites } from './settings.ts'
import { UnreplicatedRecords } from './unreplicated.ts'

export const schedulingMs = 100
/** These limits keep the mirror record below the protocol's limit of 32 KB for a string. */
const maxReportedTopics = 20
const maxReportedTransactions = 5
const maxReasonLength = 300

/** The work of a mirror while it holds the lease. A new holder starts from the target's state alone. */
export class ActiveMirror {
  readonly #sites: Sites
  readonly #lease: Lease
  readonly #topics: MirroredTopics
  readonly #records: RecordCopier
  readonly #unreplicated = new UnreplicatedRecords()
  readonly #failing = new Map<string, string>()
  readonly #inherited: MirrorProgress | null
  readonly #startedMs: number
  /** The time at which each partition without a checkpoint was first reported. */
  readonly #waitingSinceMs = new WeakMap<MirroredPartition, number>()
  /** The time at which the source's topics, its unreplicated records and its transactions were last examined. */
  #comparedMs: number | null = null
  #hanging: readonly string[] = []
  #groupsInUse = new Set<string>()
  #aclWarnings = new Set<string>()

  constructor(sites: Sites, lease: Lease) {
    this.#sites = sites
    this.#lease = lease
    this.#topics = new MirroredTopics(sites, lease)
    this.#records = new RecordCopier(sites, lease, this.#topics)
    this.#inherited = lease.record.progress
    this.#startedMs = sites.target.clock.wallMs()
  }

  /** Starts the tasks, which run until the lease ends. */
  start(): void {
    const lease = this.#lease
    const { intervalMs, keepMs } = lease.settings
    lease.onHeartbeat = () => {
      lease.record = { ...lease.record, progress: this.#progress() }
    }
    this.#repeat('topics', intervalMs, async () => {
      await this.#attempt('ACLs', () => this.#copyAcls())
      this.#topics.lacksAcls = this.#failing.has('ACLs')
      await this.#topics.reconcile()
      const sinceMs = this.#comparedMs ?? this.#inherited?.caughtUpMs ?? this.#startedMs
      await this.#unreplicated.look(this.#sites.source, this.#topics.partitions, sinceMs)
      await this.#findHanging()
      this.#comparedMs = this.#topics.comparedMs
    })
    this.#repeat('quotas', intervalMs, () => copyQuotas(this.#sites, lease))
    this.#repeat('scheduling', schedulingMs, async () => this.#records.schedule())
    this.#repeat('records', intervalMs, async () => this.#checkPartitions())
    this.#repeat('groups', intervalMs, () => this.#copyGroups())
    if (keepMs > 0) this.#repeat('retention', intervalMs, () => this.#topics.findKeptOffsets())
  }

  #repeat(task: string, intervalMs: number, step: () => Promise<void>): void {
    const lease = this.#lease
    const loop = async () => {
      while (!lease.isOver) {
        await this.#attempt(task, step)
        await lease.pause(intervalMs)
      }
    }
    loop().catch(error => lease.end(error))
  }

  /** Runs one step of a task, and reports when the task begins to fail or recovers. */
  async #attempt(task: string, step: () => Promise<void>): Promise<void> {
    const { log } = this.#sites
    const reason = await step().then(() => null, messageOf)
    if (this.#lease.isOver) return
    if (reason === null) {
      if (this.#failing.delete(task)) log.info(`Mirroring ${task} works again`)
    } else if (this.#failing.get(task) !== reason) {
      this.#failing.set(task, reason)
      log.warn(`Mirroring ${task} has failed, and will be retried: ${reason}`)
    }
  }

  #checkPartitions(): void {
    const troubled = this.#topics.partitions.filter(
      ({ trouble, copy }) => trouble !== null && copy.stopReason === null,
    )
    const [first] = troubled
    if (first === undefined) return
    const others = troubled.length > 1 ? ` and ${troubled.length - 1} more` : ''
    throw new MirrorError(`${partitionName(first)}${others}: ${first.trouble}`)
  }

  async #findHanging(): Promise<void> {
    const { source } = this.#sites
    const open = this.#topics.partitions.filter(
      one =>
        one.hasOpenTransaction &&
        one.copy.stopReason === null &&
        source.known(one.topic)?.partitions[one.partition],
    )
    const untracked = await findUntracked(source, open)
    const hanging = untracked.filter(({ isHanging }) => isHanging).map(({ text }) => text)
    for (const text of new Set(hanging).difference(new Set(this.#hanging))) this.#sites.log.warn(text)
    this.#hanging = hanging
  }

  async #copyAcls(): Promise<void> {
    const warnings = new Set(await copyAcls(this.#sites, this.#lease))
    for (const warning of warnings.difference(this.#aclWarnings)) this.#sites.log.warn(warning)
    this.#aclWarnings = warnings
  }

  async #copyGroups(): Promise<void> {
    const inUse = await copyGroups(this.#sites, this.#lease, (topic, index) => {
      const partition = this.#topics.partition(topic, index)
      return partition?.isVerified ? partition : undefined
    })
    for (const groupId of inUse)
      if (!this.#groupsInUse.has(groupId))
        this.#sites.log.warn(
          `Group ${groupId} keeps its offsets, because it has members or is further ahead at the target`,
        )
    this.#groupsInUse = new Set(inUse)
  }

  #progress(): MirrorProgress {
    const nowMs = this.#sites.target.clock.wallMs()
    const { comparedMs, stopped } = this.#topics
    const { copiedBytes } = this.#records
    const failing = Array.from(this.#failing, ([task, reason]) => ({
      task,
      reason: reason.slice(0, maxReasonLength),
    }))
    if (comparedMs === null && this.#inherited !== null)
      return {
        ...this.#inherited,
        copiedBytes,
        failing,
        lagMs: Math.round(nowMs - this.#inherited.caughtUpMs),
      }
    const partitions = this.#topics.partitions.filter(({ copy }) => copy.stopReason === null)
    const oldest = (timeMs: number, one: MirroredPartition) =>
      Math.min(timeMs, this.#caughtUpMsOf(one, nowMs), this.#unreplicated.missingSinceMs(one))
    const caughtUpMs = Math.floor(partitions.reduce(oldest, comparedMs === null ? this.#startedMs : nowMs))
    return {
      topics: new Set(partitions.map(({ topic }) => topic)).size,
      partitions: partitions.length,
      unfinishedPartitions: partitions.filter(({ checkpoint }) => checkpoint?.firstReplica !== null).length,
      copiedBytes,
      lagRecords: partitions.reduce(
        (sum, one) => sum + Math.max(0, this.#unreplicated.endOffsetOf(one) - one.position),
        0,
      ),
      caughtUpMs,
      comparedMs: Math.floor(this.#comparedMs ?? 0),
      lagMs: Math.round(nowMs - caughtUpMs),
      stoppedCount: stopped.size,
      stopped: [...stopped]
        .slice(0, maxReportedTopics)
        .map(([topic, reason]) => ({ topic, reason: reason.slice(0, maxReasonLength) })),
      unmatched: this.#topics.unmatched.slice(0, maxReportedTopics),
      hanging: this.#hanging.slice(0, maxReportedTransactions),
      failing,
    }
  }

  #caughtUpMsOf(partition: MirroredPartition, nowMs: number): number {
    // Checkpoints are stored rarely, so the last report of the previous holder can be more recent.
    if (partition.checkpoint !== null)
      return Math.max(partition.checkpoint.horizon.timeMs, this.#inherited?.caughtUpMs ?? 0)
    if (!this.#waitingSinceMs.has(partition)) this.#waitingSinceMs.set(partition, nowMs)
    return this.#waitingSinceMs.get(partition)!
  }
}
