/**
 * Remembers which dead letters of a topic have been replayed, so that a second replay does not run them again.
 *
 * The dashboard and the command line share this state, so it lives in the cluster: in the committed offsets of a
 * group without members. A replay may select any letters, so one offset is not enough, and the metadata of each
 * offset holds the set of sent offsets. Brokers limit metadata to 4,096 characters. A set that outgrows it
 * continues in further groups, its pages.
 *
 *     vivarium-replay:dlq.mails            letters that went back to the topic in which they failed
 *     vivarium-replay:dlq.mails#2          their second page
 *     vivarium-replay:dlq.mails:archive    letters that were copied to the topic `archive`
 *
 * Invariants:
 * - A letter is noted only after the brokers have acknowledged its copy. A crash can repeat a letter, but cannot
 *   hide one.
 * - Only the last page of a partition changes, and it only grows.
 */
import { Admin, type Cluster, ServerError, type TopicInfo } from '@vivarium/kafka-client'
import { describeGroups, errorCode } from '@vivarium/kafka-protocol'
import { replayGroupPrefix } from '@vivarium/monitor/internal'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Position } from '../../api/records.ts'
import { OffsetSet, type Range } from './offset-set.ts'

const maxMetadataLength = 4_096
const readPermission = 1 << 3

export class ReplayProgress {
  readonly groupId: string
  /** Whether the brokers let this client note further letters. */
  mayNote = false
  readonly #admin: Admin
  readonly #topic: TopicInfo
  readonly #pages = new Map<number, OffsetSet[]>()
  /** The union of each partition's pages. */
  readonly #sent = new Map<number, OffsetSet>()
  readonly #renewed = new Set<number>()

  private constructor(cluster: Cluster, topic: TopicInfo, target: string | null) {
    this.#admin = new Admin(cluster)
    this.#topic = topic
    this.groupId = `${replayGroupPrefix}${topic.name}${target === null ? '' : `:${target}`}`
  }

  /** `target` is null for letters that go back to the topic in which they failed. */
  static async load(cluster: Cluster, topic: string, target: string | null): Promise<ReplayProgress> {
    const progress = new ReplayProgress(cluster, await cluster.topic(topic), target)
    try {
      await progress.#read()
      progress.mayNote = await mayCommit(cluster, progress.groupId)
    } catch (error) {
      if (!(error instanceof ServerError && error.code === errorCode.GROUP_AUTHORIZATION_FAILED)) throw error
    }
    return progress
  }

  has({ partition, offset }: Position): boolean {
    return this.#sent.get(partition)?.rangeWith(offset) !== undefined
  }

  async note(letters: readonly Position[]): Promise<void> {
    // Another replay may have noted letters in the meantime.
    await this.#read()
    for (const [partition, own] of Map.groupBy(letters, letter => letter.partition)) {
      const added = own.map(({ offset }): Range => [offset, offset + 1])
      const sent = (this.#sent.get(partition) ?? new OffsetSet()).with(added)
      // Whole ranges keep the page small when a replay fills the gaps that an earlier one has left.
      await this.#write(partition, new OffsetSet(own.map(({ offset }) => sent.rangeWith(offset)!)).ranges)
      this.#sent.set(partition, sent)
      await this.#renew(partition)
    }
  }

  async #write(partition: number, ranges: readonly Range[]): Promise<void> {
    const pages = this.#pages.get(partition) ?? []
    const last = Math.max(0, pages.length - 1)
    for (const [index, set] of [
      [last, (pages[last] ?? new OffsetSet()).with(ranges)],
      [pages.length, new OffsetSet(ranges)],
    ] as const) {
      if (this.#metadataOf(set).length > maxMetadataLength) continue
      await this.#commit(partition, index, set)
      pages[index] = set
      this.#pages.set(partition, pages)
      return
    }
    await this.#write(partition, ranges.slice(0, ranges.length >> 1))
    await this.#write(partition, ranges.slice(ranges.length >> 1))
  }

  /** Commits the earlier pages again. If one of them expired first, the later ones would not be found. */
  async #renew(partition: number): Promise<void> {
    if (this.#renewed.has(partition)) return
    this.#renewed.add(partition)
    for (const [index, set] of this.#pages.get(partition)!.slice(0, -1).entries())
      if (set !== undefined) await this.#commit(partition, index, set)
  }

  #commit(partition: number, page: number, set: OffsetSet): Promise<void> {
    const offset = set.ranges.at(-1)![1]
    const position = { topic: this.#topic.name, partition, offset, metadata: this.#metadataOf(set) }
    return this.#admin.alterConsumerGroupOffsets(this.#groupOf(page), [position])
  }

  #metadataOf(set: OffsetSet): string {
    return `${this.#topic.topicId} ${set.encode()}`
  }

  async #read(): Promise<void> {
    const { name, topicId } = this.#topic
    this.#pages.clear()
    for (let index = 0; ; index++) {
      const offsets = await this.#admin.listConsumerGroupOffsets(this.#groupOf(index))
      if (offsets.length === 0) break
      for (const { topic, partition, metadata = '' } of offsets) {
        const [id, text = ''] = metadata.split(' ')
        // The offsets of an earlier topic with this name say nothing about this one.
        const set = topic === name && id === topicId ? OffsetSet.decode(text) : null
        if (set !== null) getOrInsert(this.#pages, partition, () => [])[index] = set
      }
    }
    this.#sent.clear()
    for (const [partition, pages] of this.#pages)
      this.#sent.set(partition, new OffsetSet(pages.flatMap(({ ranges }) => ranges)))
  }

  #groupOf(page: number): string {
    return page === 0 ? this.groupId : `${this.groupId}#${page + 1}`
  }
}

/** Brokers before Kafka 2.3 do not tell, and count as a yes. */
async function mayCommit(cluster: Cluster, groupId: string): Promise<boolean> {
  const { id } = await cluster.coordinatorOf('group', groupId)
  const [, newest = 0] = (await cluster.connection(id)).versions.get(describeGroups.key) ?? []
  if (newest < 3) return true
  // Later versions return only an error for a group that does not exist yet.
  const request = { groups: [groupId], includeAuthorizedOperations: true }
  const { groups } = await cluster.retry(() =>
    cluster.broker(id, describeGroups, request, { versions: [3, 5] }),
  )
  const { authorizedOperations } = groups[0]!
  return authorizedOperations < 0 || (authorizedOperations & readPermission) !== 0
}
