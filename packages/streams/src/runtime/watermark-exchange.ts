import { Admin, type Cluster } from '@vivarium/kafka-client'
import { confirmedEnds } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Node, Topology } from '../topology.ts'
import type { TimeDomain } from '../watermarks/domains.ts'
import { DomainProgress, type Report } from '../watermarks/reports.ts'
import type { InputProgress } from './input-progress.ts'
import { partitionOfTask, subOf, type Work } from './membership.ts'
import { catchRecoverable, retryDelayMs } from './record-errors.ts'
import type { RunningTask } from './running-task.ts'
import { notesOf } from './watermark-notes.ts'

/** The interval at which tasks report their watermarks, and learn those of other tasks. */
export const exchangeEveryMs = 100

/** The parts of an instance that the exchange uses. */
interface Parts {
  readonly cluster: Cluster
  readonly topology: Topology
  readonly running: ReadonlyMap<string, RunningTask>
  work(): Work
  wake(): void
  onRetry(error: Error): void
  onError(error: Error): void
}

interface Target {
  readonly progress: InputProgress
  readonly timeMs: number
}

/**
 * Reads the reports of all tasks, and tells the inputs of this instance's tasks at which offsets their
 * watermarks advance. It runs beside the processing loop, so it never calls a step or changes a note.
 * `watermarks/domains.ts` explains the design.
 */
export class WatermarkExchange {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Runs until the cluster is closed. */
  start(): void {
    if (this.#parts.topology.timeDomains.length > 0) this.#run().catch(this.#parts.onError)
  }

  async #run(): Promise<void> {
    const { cluster } = this.#parts
    while (!cluster.isClosed) {
      await this.#attempt(() => this.#exchange())
      await sleep(cluster.clock, exchangeEveryMs, cluster.closing)
    }
  }

  async #attempt(act: () => Promise<void>): Promise<void> {
    const { cluster, onRetry } = this.#parts
    const error = await catchRecoverable(act)
    if (error === null || cluster.isClosed) return
    onRetry(error)
    await sleep(cluster.clock, retryDelayMs, cluster.closing)
  }

  async #exchange(): Promise<void> {
    const { cluster, running, work, onError } = this.#parts
    if (!work().hasWatermarks) return
    const tasks = [...running.values()]
    const reportsOf = tasks.some(({ time }) => time.isShared) ? await this.#readReports() : () => []
    const shared = new Map<TimeDomain, DomainProgress>()
    const targets = tasks.flatMap(({ id, task, time }) => {
      const own = [{ task: id, notes: task.watermarks.report() }]
      return time.inputs.flatMap(progress => {
        const { domain, node, isOrigin } = progress.input
        const all =
          domain.writers.length > 0
            ? getOrInsert(shared, domain, () => new DomainProgress(domain, reportsOf))
            : new DomainProgress(domain, () => own)
        const { task: writer = null, timeMs = -1 } = all.targetOf(node) ?? {}
        if (isOrigin) progress.othersMs = all.slowestBeside(id)?.timeMs ?? Number.POSITIVE_INFINITY
        else progress.slowestWriter = writer
        return progress.wants(timeMs) ? [{ progress, timeMs }] : []
      })
    })
    if (tasks.some(({ queues }) => queues.some(({ isHeldBack }) => isHeldBack))) this.#parts.wake()
    // Each leader is asked separately, so that a broker that is down delays only its own partitions.
    const byLeader = Map.groupBy(targets, ({ progress: { queue } }) =>
      queue ? cluster.leaderOf(queue.topic, queue.partition) : 'none',
    )
    for (const group of byLeader.values()) this.#schedule(group).catch(onError)
  }

  async #readReports(): Promise<(node: Node) => Report[]> {
    const { cluster, topology, work } = this.#parts
    const committed = await new Admin(cluster).listConsumerGroupOffsets(topology.applicationId)
    const offsetOf = new Map(committed.map(entry => [`${entry.topic} ${entry.partition}`, entry]))
    const tasksBySub = Map.groupBy(Object.keys(work().owners), subOf)
    const reports = topology.subTopologies.map(({ id, sources }) => {
      const topics = sources.flatMap(({ source }) => source!.topics)
      return (tasksBySub.get(id) ?? []).map(task => {
        const offsets = topics.flatMap(topic => offsetOf.get(`${topic} ${partitionOfTask(task)}`) ?? [])
        return { task, notes: notesOf(offsets) }
      })
    })
    return node => reports[topology.subTopologies.findIndex(({ nodes }) => nodes.includes(node))]!
  }

  /** Schedules watermarks for the current ends of their partitions, which include open transactions. */
  async #schedule(targets: readonly Target[]): Promise<void> {
    const { cluster, topology, wake } = this.#parts
    const queues = new Set(targets.flatMap(({ progress }) => progress.queue ?? []))
    const partitions = Array.from(queues, ({ topic, partition }) => ({ topic, partition }))
    for (const { progress } of targets) progress.isAsking = true
    await this.#attempt(async () => {
      const ends = await confirmedEnds(cluster, topology.applicationId, partitions)
      const endOf = new Map(ends.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
      for (const { progress, timeMs } of targets) {
        const { queue } = progress
        progress.expect(timeMs, queue === null ? 0 : endOf.get(`${queue.topic} ${queue.partition}`)!)
      }
      wake()
    })
    for (const { progress } of targets) progress.isAsking = false
  }
}
