/**
 * Moves batches from the source's leaders to the target's leaders, without decompressing them.
 *
 * Each source broker has one loop that fetches, appends, and waits for the target's in-sync replicas. The
 * records in memory are therefore limited to one response per source broker, however large the backlog is.
 *
 * Invariant: one task at a time works on a partition. A ready partition belongs to the loop of its source
 * leader. Any other partition belongs to `schedule`, so that its trouble does not delay the others.
 */
import type { Cluster } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { mirrorRecords, partitionName } from '@vivarium/kafka-protocol/internal'
import { Throttle } from '@vivarium/log-storage'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { incompleteBatch, type ScannedBatch, scanBatches } from '../batches.ts'
import { chunksOf } from '../parallel.ts'
import { retireProducers } from '../restore/records.ts'
import { type FetchedPart, FetchSession } from './fetch-session.ts'
import type { Lease } from './lease.ts'
import { hasGap, type MirroredPartition, type TopicCopy } from './mirrored-partition.ts'
import type { MirroredTopics } from './mirrored-topics.ts'
import { claimPartitions, sourceLeaderOf, troubleOf, verifyPartitions } from './preparation.ts'
import { MirrorError, messageOf, type Sites } from './settings.ts'
import { readSourceConfigs } from './source-configs.ts'
import { partitionsPerRequest } from './target-logs.ts'

interface Chunk {
  readonly bytes: Buffer
  readonly batches: readonly ScannedBatch[]
}

interface Append {
  readonly partition: MirroredPartition
  readonly logStartOffset: number
  readonly batches: Buffer
  readonly lastBatch: Buffer | null
}

const maxFetchBytes = 8 * 1024 * 1024
/** A loop that has caught up waits this long, because a few large requests cost less than many small ones. */
const lingerMs = 25
const retryBackoffMs = 250
/** An idle partition gets an empty append after this many intervals, in case the target has lost records. */
const intervalsPerConfirmation = 6
/** Thousands of those empty appends in one request would delay its records. */
const confirmationsPerRound = 200
/** A gap is judged by a `delete.retention.ms` that is at most this old. */
const maxConfigAgeMs = 1_000
const emptyChunk: Chunk = { bytes: Buffer.alloc(0), batches: [] }

export class RecordCopier {
  copiedBytes = 0
  readonly #sites: Sites
  readonly #lease: Lease
  readonly #topics: MirroredTopics
  readonly #throttle: Throttle
  readonly #fetchBytes: number
  readonly #tasks = new Set<string>()
  #isFinishing = false

  constructor(sites: Sites, lease: Lease, topics: MirroredTopics) {
    this.#sites = sites
    this.#lease = lease
    this.#topics = topics
    const bytesPerSecond = lease.settings.bytesPerSecond ?? Number.POSITIVE_INFINITY
    this.#throttle = new Throttle(sites.target.clock, () => bytesPerSecond)
    this.#fetchBytes = Math.min(maxFetchBytes, Math.ceil(bytesPerSecond / 4))
  }

  /** Starts the tasks that the partitions need, and that are not running yet. */
  schedule(): void {
    const { source, target } = this.#sites
    const free = this.#topics.partitions.filter(one => one.copy.stopReason === null && !one.isBusy)
    const { unclaimed = [], unverified = [], ready = [] } = Object.groupBy(free, ({ phase }) => phase)
    for (const leader of new Set(ready.map(one => one.source.leader)))
      this.#start(`copy ${leader}`, () => this.#copyFrom(leader))
    for (const [leader, list] of Map.groupBy(unclaimed, one => target.leaderOf(one.topic, one.partition)))
      this.#prepare('target', leader, list, (id, some) => claimPartitions(target, this.#lease, id, some))
    for (const [leader, list] of Map.groupBy(unverified, one => sourceLeaderOf(source, one)))
      this.#prepare('source', leader, list, (id, some) => verifyPartitions(source, id, some))
  }

  /** Ends the loops, and waits until no request is in flight. */
  async finish(): Promise<void> {
    this.#isFinishing = true
    while (this.#tasks.size > 0 && !this.#lease.isOver) await this.#lease.pause(lingerMs)
  }

  #start(name: string, task: () => Promise<void>): void {
    if (this.#tasks.has(name)) return
    this.#tasks.add(name)
    task().then(
      () => this.#tasks.delete(name),
      error => this.#lease.end(error),
    )
  }

  #prepare(
    site: 'source' | 'target',
    leader: number | null,
    partitions: readonly MirroredPartition[],
    step: (leader: number, partitions: readonly MirroredPartition[]) => Promise<void>,
  ): void {
    const { phase } = partitions[0]!
    this.#start(`${site} ${leader}`, async () => {
      for (const partition of partitions) partition.isBusy = true
      try {
        if (leader === null) throw new MirrorError(`the ${site} has no leader for the partition`)
        for (const chunk of chunksOf(partitions, partitionsPerRequest)) await step(leader, chunk)
      } catch (error) {
        const trouble = messageOf(error)
        for (const partition of partitions) if (partition.phase === phase) partition.trouble = trouble
      }
      const failed = partitions.filter(one => one.phase === phase)
      for (const partition of partitions) partition.isBusy = false
      if (failed.length === 0) return
      await this.#sites[site].refresh([...new Set(failed.map(({ topic }) => topic))]).catch(reportIfBug)
      await this.#lease.pause(retryBackoffMs)
    })
  }

  async #copyFrom(leader: number): Promise<void> {
    const lifetimeMs = intervalsPerConfirmation * this.#lease.settings.intervalMs
    const session = new FetchSession(this.#sites.source, leader, lifetimeMs)
    while (!this.#lease.isOver && !this.#isFinishing) {
      const own = this.#topics.partitions.filter(
        one => one.isReady && one.source.leader === leader && !one.isBusy,
      )
      const partitions = own.filter(one => this.#keepsLeaders(one))
      if (partitions.length === 0) return
      await this.#round(session, leader, partitions)
    }
  }

  /** A deposed leader may still respond, and an idle partition sends nothing, so the metadata is checked too. */
  #keepsLeaders(one: MirroredPartition): boolean {
    const { source, target } = this.#sites
    if (hasNewLeader(target, one, one.target.leaderEpoch)) one.restart('unclaimed', null)
    else if (hasNewLeader(source, one, one.source.leaderEpoch)) one.restart('unverified', null)
    return one.isReady
  }

  async #round(
    session: FetchSession,
    leader: number,
    partitions: readonly MirroredPartition[],
  ): Promise<void> {
    let appends: Append[] = []
    // A partition that fails during this round must not be prepared again before the round is over.
    for (const partition of partitions) partition.isBusy = true
    try {
      appends = await this.#fetch(session, partitions)
      await this.#topics.checkpoints.save(partitions)
      const byLeader = Map.groupBy(appends, ({ partition }) => partition.target.leader)
      await Promise.all(Array.from(byLeader, ([id, list]) => this.#append(id, `fetch ${leader}`, list)))
    } catch (error) {
      const trouble = messageOf(error)
      for (const partition of partitions) partition.restart('unverified', trouble)
    }
    for (const partition of partitions) partition.isBusy = false
    await this.#throttle.take(
      appends.reduce((sum, { batches }) => sum + batches.length, 0),
      this.#lease.signal,
    )
    const isBehind = appends.some(({ partition }) => partition.position < partition.source.endOffset)
    if (!isBehind) await this.#lease.pause(lingerMs)
  }

  async #fetch(session: FetchSession, partitions: readonly MirroredPartition[]): Promise<Append[]> {
    const { clock } = this.#sites.source
    const sentMs = Math.floor(clock.wallMs())
    const parts = await session.fetch(partitions, this.#fetchBytes)
    if (parts === 'throttled') return []
    const chunks = new Map(parts.entries().map(([partition, part]) => [partition, chunkOf(partition, part)]))
    const compacted = chunks.entries().filter(([, { batches }]) => batches.some(hasGap))
    await this.#refreshRetention(new Set(compacted.map(([{ copy }]) => copy)))

    const nowMs = clock.wallMs()
    const unconfirmedMs = clock.monotonicMs() - intervalsPerConfirmation * this.#lease.settings.intervalMs
    const unconfirmed = new Set(
      partitions
        .values()
        .filter(({ confirmedMs }) => confirmedMs < unconfirmedMs)
        .take(confirmationsPerRound),
    )
    const appends: Append[] = []
    for (const partition of partitions) {
      const { bytes, batches } = chunks.get(partition) ?? emptyChunk
      const known = partition.isReady ? partition.accept(bytes, batches, sentMs, nowMs) : null
      if (known === null) continue
      const logStartOffset = partition.wantedStartOffset
      const lastBatch = batches.length > known ? bytes.subarray(batches.at(-2)?.endPosition ?? 0) : null
      if (lastBatch !== null || logStartOffset > partition.target.startOffset || unconfirmed.has(partition))
        appends.push({
          partition,
          logStartOffset,
          lastBatch,
          batches: bytes.subarray(batches[known - 1]?.endPosition ?? 0),
        })
      else partition.advanceHorizon()
    }
    return appends
  }

  async #refreshRetention(topics: ReadonlySet<TopicCopy>): Promise<void> {
    const { source } = this.#sites
    const readMs = source.clock.monotonicMs()
    const stale = [...topics].filter(({ tombstones }) => readMs - tombstones.readMs > maxConfigAgeMs)
    const configs = await readSourceConfigs(
      source,
      stale.map(({ name }) => name),
    )
    for (const topic of stale) {
      const config = configs.get(topic.name) ?? 'the source does not know the topic'
      if (typeof config !== 'string') topic.tombstones = { retentionMs: config.tombstoneRetentionMs, readMs }
      else throw new MirrorError(`topic ${topic.name}: ${config}`)
    }
  }

  async #append(leader: number, lane: `fetch ${number}`, appends: readonly Append[]): Promise<void> {
    const { target, log } = this.#sites
    const partitions = appends.map(({ partition: one, logStartOffset, batches }) => ({
      topicId: one.copy.topicId,
      partition: one.partition,
      token: one.target.token,
      logEndOffset: one.target.endOffset,
      logStartOffset,
      batches,
    }))
    // With `partitions`, the client abandons a silent broker as soon as another broker leads them.
    const options = { lane, partitions: appends.map(({ partition }) => partition) }
    try {
      const answer = await target.broker(
        leader,
        mirrorRecords,
        { mirrorEpoch: this.#lease.record.epoch, partitions },
        options,
      )
      for (const [at, result] of checked(answer, 'Appending').partitions.entries()) {
        const { partition, logStartOffset, batches, lastBatch } = appends[at]!
        if (result.errorCode !== errorCode.NONE) {
          partition.restart('unclaimed', troubleOf('target', result))
          continue
        }
        if (logStartOffset > Math.max(partition.target.endOffset, partition.checkpoint!.firstOffset))
          log.warn(
            `Skipped offsets ${partition.target.endOffset} to ${logStartOffset - 1} of ${partitionName(partition)}, which the source had removed`,
          )
        partition.appended(logStartOffset, lastBatch)
        partition.confirmedMs = target.clock.monotonicMs()
        this.copiedBytes += batches.length
      }
    } catch (error) {
      const trouble = messageOf(error)
      for (const { partition } of appends) partition.restart('unclaimed', trouble)
    }
  }
}

function hasNewLeader(
  cluster: Cluster,
  { topic, partition }: MirroredPartition,
  leaderEpoch: number,
): boolean {
  return cluster.leaderEpochOf(topic, partition) > leaderEpoch
}

/** Returns the intact batches of a response, in the form in which the target stores them. */
function chunkOf(partition: MirroredPartition, part: FetchedPart): Chunk {
  if (part.errorCode !== errorCode.NONE) {
    partition.restart('unverified', troubleOf('source', part))
    return emptyChunk
  }
  const bytes = part.records ?? emptyChunk.bytes
  const { batches, defect } = scanBatches(bytes, partition.fetchOffset, true)
  const last = batches.at(-1)
  partition.source.startOffset = part.logStartOffset
  partition.source.endOffset = Math.max(part.highWatermark, last?.endOffset ?? 0)
  partition.hasOpenTransaction = part.lastStableOffset >= 0 && part.lastStableOffset < part.highWatermark
  // A full response can end inside the first batch of a partition. The next fetch gets that batch.
  if (defect === null || defect === incompleteBatch)
    return { bytes: retireProducers(bytes.subarray(0, last?.endPosition ?? 0)), batches }
  partition.restart(
    'unverified',
    `the source’s log is damaged after offset ${partition.fetchOffset}: ${defect}`,
  )
  return emptyChunk
}
