import { Admin, type Cluster } from '@vivarium/kafka-client'
import type { RemotePartition } from '@vivarium/log-storage'
import { Semaphore } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Connections } from '../connections.ts'
import { inParallel, largeTransfers, smallTransfers } from '../parallel.ts'
import { type Backup, partitionsOf, type SavedTopic, sizeOf } from '../repository/format.ts'
import type { Generation } from '../repository/generation.ts'
import { partitionKey } from '../repository/object-names.ts'
import { type Cut, type CutTopic, isCompacted, type Selection, takeCut } from './cut.ts'
import { PartitionCopy } from './partition-copy.ts'

/**
 * Copies all partitions of a cluster in rounds. Each round copies up to a cut, which is a consistent set of
 * end offsets.
 */
export class ClusterCopy {
  copiedBytes = 0
  readonly #connections: Connections
  readonly #generation: Generation
  readonly #copies = new Map<string, PartitionCopy>()
  /** The topics in which retention or compaction has removed records before this backup could copy them. */
  readonly #volatileTopics = new Set<string>()

  constructor(connections: Connections, generation: Generation, previous: Backup | null) {
    this.#connections = connections
    this.#generation = generation
    if (previous === null) return
    for (const topic of previous.topics)
      for (const saved of partitionsOf([topic]))
        this.#copyOf(saved).continueFrom(saved, topic, previous.timeMs)
  }

  /**
   * Makes the backup copy a partition from scratch if any of the partition's stored objects is missing from
   * `objects`.
   */
  async checkObjects(objects: ReadonlySet<string>): Promise<void> {
    const check = async (copy: PartitionCopy) => {
      if (!(await copy.chain.isStoredIn(objects))) copy.restart('the last backup lacks a part of it')
    }
    await inParallel(this.#copies.values(), check, smallTransfers)
  }

  /**
   * Takes a cut (a consistent set of end offsets) and copies all partitions up to those offsets. If retention
   * or compaction removes records before they are copied, another round is needed, and `overtaken` names an
   * affected partition.
   */
  async copyRound(selection: Selection): Promise<{ cut: Cut; overtaken: string | null }> {
    const { cluster, reporter } = this.#connections
    const sizes = await localSizes(cluster)
    const cut = await takeCut(this.#connections, selection)
    const tasks = this.#partitionsOf(cut)

    const expectedBytes = tasks.reduce(
      (sum, { name, copy }) => sum + Math.max(0, (sizes.get(name) ?? 0) - sizeOf([copy.chain])),
      0,
    )
    const report = reporter.progress('Copied', expectedBytes)
    const onBytes = (count: number) => {
      this.copiedBytes += count
      report(count)
    }
    const largeCopies = new Semaphore(largeTransfers)
    let overtaken: string | null = null
    const extend = async ({ name, topic, copy }: (typeof tasks)[number], worker: number) => {
      const localBytes = sizes.get(name) ?? null
      if (await copy.extend({ topic, timeMs: cut.timeMs, localBytes, worker, largeCopies, onBytes })) return
      overtaken = name
      this.#volatileTopics.add(topic.name)
    }
    // Copy first the topics whose records are removed quickly, and end the round as soon as one of them needs
    // a new cut. The retry then starts within seconds, instead of after the rest of the cluster has been
    // copied.
    for (const stage of Object.values(Object.groupBy(tasks, ({ topic }) => this.#stageOf(topic)))) {
      await inParallel(stage!, extend, smallTransfers)
      if (overtaken !== null) break
    }
    return { cut, overtaken }
  }

  /** Describes the topics for the manifest, after a complete round. */
  async finish(cut: Cut): Promise<SavedTopic[]> {
    await inParallel(this.#partitionsOf(cut), ({ copy }) => copy.chain.writePages(), smallTransfers)
    return cut.topics.map(topic => ({
      ...topic,
      partitions: topic.partitions.map(({ startOffset, endOffset }, partition) => {
        const { pages, segments } = this.#copyOf({
          topic: topic.name,
          topicId: topic.topicId,
          partition,
        }).chain
        return { startOffset, endOffset, pages, segments }
      }),
    }))
  }

  #stageOf(topic: CutTopic): number {
    if (this.#volatileTopics.has(topic.name) || topic.name.endsWith('-repartition')) return 0
    return isCompacted(topic) ? 1 : 2
  }

  #partitionsOf({ topics }: Cut) {
    return topics.flatMap(topic =>
      topic.partitions.map((_, partition) => ({
        name: `${topic.name}-${partition}`,
        topic,
        copy: this.#copyOf({ topic: topic.name, topicId: topic.topicId, partition }),
      })),
    )
  }

  #copyOf({ topic, topicId, partition }: RemotePartition): PartitionCopy {
    const source = { topic, topicId, partition }
    return getOrInsert(
      this.#copies,
      partitionKey(source),
      () => new PartitionCopy(this.#connections, this.#generation, source),
    )
  }
}

/** The size of each partition's largest replica. */
function localSizes(cluster: Cluster): Promise<Map<string, number>> {
  const admin = new Admin(cluster)
  return cluster.retry(async () => {
    const { brokers } = await admin.describeCluster()
    const directories = await Promise.all(brokers.map(({ id }) => admin.describeLogDirs(id)))
    const replicas = directories.flat().flatMap(({ replicas }) => replicas)
    replicas.sort((a, b) => a.sizeBytes - b.sizeBytes)
    return new Map(replicas.map(({ topic, partition, sizeBytes }) => [`${topic}-${partition}`, sizeBytes]))
  })
}
