/**
 * Runs an application to the end of its input.
 *
 * The tasks read their inputs up to the stored ends, with their watermarks held. The steps then emit their remaining
 * results in stages (`time/endings.ts`). A stage may begin only when all records have come to rest, although tasks on
 * other instances may still pass records through repartitions, even in a circle, as for a foreign-key join.
 *
 * No instance coordinates this. Each one reads the committed offsets of the group with their notes, and after that the
 * ends of the repartition topics. A commit follows the results that it covers. So if no task has records waiting, and
 * every offset has reached its end, then all committed results have been processed too, and nothing can cause others.
 * All of that is in the brokers, so a crash or a rebalance changes nothing.
 *
 * Invariants:
 * - A task begins a stage only after all tasks have completed the one before, and its results have come to rest.
 * - A task commits the completion of a stage together with the last results of that stage.
 */
import { Admin, type Cluster, type PartitionOffset, type TopicPartition } from '@vivarium/kafka-client'
import { confirmedEnds, partitionKey, partitionsOf } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import type { Node } from '../../step.ts'
import { reportNotes } from '../../time/reports.ts'
import type { Topology } from '../../topology.ts'
import { topicsOf } from '../expired-offsets.ts'
import { noWork, partitionOfTask, subOf, type Work } from '../membership.ts'
import type { StreamsEvent } from '../options.ts'
import { catchRecoverable } from '../record-errors.ts'
import type { Notes } from '../time/notes.ts'
import { notesOf } from '../time/watermark-notes.ts'
import type { Progress } from './progress-line.ts'
import { hasClosedIn, runNotes } from './run-notes.ts'
import { stagesOf } from './stages.ts'
import { type StoredRun, StoredRuns } from './stored-runs.ts'

/** The offsets are read this often while the input is being read, and afterwards. */
const checkEveryMs = { reading: 250, finishing: 50, done: 50 }

/** The parts of an instance that a run uses. */
interface Runner {
  readonly work: Work
  readonly isPaused: boolean
}

export class BoundedRun {
  readonly stages: readonly (readonly Node[])[]
  /** The number of stages that the tasks may complete. */
  allowedStages = 0
  readonly #cluster: Cluster
  readonly #topology: Topology
  readonly #stored: StoredRun
  /** The committed notes of all tasks, as of the last check. */
  #notes: readonly Notes[] = []
  #progress: Progress | null = null

  constructor(cluster: Cluster, topology: Topology, stored: StoredRun) {
    this.#cluster = cluster
    this.#topology = topology
    this.#stored = stored
    this.stages = stagesOf(topology.nodes)
  }

  get id(): number {
    return this.#stored.id
  }

  /** Returns the offset before which the run reads a partition. Repartition topics have no such limit. */
  endOf({ topic, partition }: TopicPartition): number {
    if (this.#topology.repartitionTopics.some(({ name }) => name === topic)) return Number.POSITIVE_INFINITY
    return this.#stored.inputs.find(input => input.topic === topic)?.ends[partition] ?? 0
  }

  /** Returns the highest timestamp in the sources of a step; −1 if there is none. Call it once the input is read. */
  newestMsOf(step: Node): number {
    const domain = this.#topology.timeDomains.find(({ steps, isProbe }) => !isProbe && steps.has(step))
    if (domain === undefined) return -1
    return this.#notes.reduce((ms, notes) => Math.max(ms, notes.get(reportNotes.newest(domain)) ?? -1), -1)
  }

  /** Resolves when the run is finished, or the cluster is closed. */
  async follow(runner: Runner, emit: (event: StreamsEvent) => void, wake: () => void): Promise<void> {
    const cluster = this.#cluster
    const check = async () => {
      const progress = await this.#check(runner.work, wake)
      if (progress.read !== this.#progress?.read || progress.phase !== this.#progress.phase) emit(progress)
      this.#progress = progress
    }
    while (!cluster.isClosed && this.#progress?.phase !== 'done') {
      await sleep(cluster.clock, checkEveryMs[this.#progress?.phase ?? 'finishing'], cluster.closing)
      if (cluster.isClosed || runner.work.reporting === noWork.reporting || runner.isPaused) continue
      const error = await catchRecoverable(check)
      if (error !== null && !cluster.isClosed) emit({ type: 'retrying', error })
    }
  }

  async #check(work: Work, wake: () => void): Promise<Progress> {
    const committed = await new Admin(this.#cluster).listConsumerGroupOffsets(this.#topology.applicationId)
    const offsets = new Map(committed.map(entry => [partitionKey(entry), entry]))
    const { read, total } = this.#readIn(offsets)
    const progressIn = (phase: Progress['phase']): Progress => ({ type: 'progress', read, total, phase })
    if (read < total) return progressIn('reading')
    const notes = Object.keys(work.owners).map(task => notesOf(this.#offsetsOf(task, offsets)))
    if (notes.some(own => own.get(runNotes.id) !== this.id)) return progressIn('finishing')
    const completed = new Set(notes.map(own => Math.min(own.get(runNotes.stages)!, this.stages.length)))
    const isAtRest =
      completed.size <= 1 &&
      notes.every(own => own.get(runNotes.isWaiting) !== 1) &&
      (await this.#areRepartitionsRead(offsets))
    // A stage that some task has completed was allowed by another instance.
    const allowed = notes.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...completed) + Number(isAtRest)
    if (isAtRest && allowed > this.stages.length) {
      await this.#store(committed)
      return progressIn('done')
    }
    if (Math.min(allowed, this.stages.length) > this.allowedStages) {
      this.allowedStages = Math.min(allowed, this.stages.length)
      this.#notes = notes
      wake()
    }
    return progressIn('finishing')
  }

  #readIn(offsets: ReadonlyMap<string, PartitionOffset>): { read: number; total: number } {
    const current = new Set(topicsOf(this.#topology.nodes))
    const sums = { read: 0, total: 0 }
    for (const { topic, starts, ends } of this.#stored.inputs.filter(input => current.has(input.topic)))
      for (const [partition, start] of starts.entries()) {
        const offset = offsets.get(partitionKey({ topic, partition }))?.offset ?? start
        // The offset lies before the start if retention has overtaken it, or a tool has moved it.
        const from = Math.min(start, offset)
        sums.read += Math.min(offset, ends[partition]!) - from
        sums.total += ends[partition]! - from
      }
    return sums
  }

  #offsetsOf(task: string, offsets: ReadonlyMap<string, PartitionOffset>): PartitionOffset[] {
    const partition = partitionOfTask(task)
    const topics = topicsOf(this.#topology.subTopologies[subOf(task)]!.sources)
    return topics.flatMap(topic => offsets.get(partitionKey({ topic, partition })) ?? [])
  }

  async #areRepartitionsRead(offsets: ReadonlyMap<string, PartitionOffset>): Promise<boolean> {
    const cluster = this.#cluster
    const { applicationId, repartitionTopics } = this.#topology
    const topics = await Promise.all(repartitionTopics.map(({ name }) => cluster.topic(name)))
    const { ends } = await confirmedEnds(cluster, applicationId, partitionsOf(topics))
    return ends.every(end => (offsets.get(partitionKey(end))?.offset ?? 0) >= end.offset)
  }

  /** Stores that the run is finished, unless a later start has already replaced it. */
  async #store(committed: readonly PartitionOffset[]): Promise<void> {
    const runs = new StoredRuns(this.#cluster, this.#topology.applicationId)
    const current = await runs.read()
    const hasClosed = hasClosedIn(this.id, committed)
    if (current?.id === this.id && (!current.isFinished || (hasClosed && !current.hasClosed)))
      await runs.replaceBy({ ...current, isFinished: true, hasClosed })
  }
}
