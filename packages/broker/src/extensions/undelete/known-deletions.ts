import { background, type Log } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { KeptTopic } from '../../metadata/kept-topic-znode.ts'
import type { UndeleteHost } from './host.ts'
import type { KeptTopicStore } from './kept-topic-store.ts'

/**
 * How long a deletion is remembered after ZooKeeper stops listing the topic as kept. The delay is needed
 * because an undelete shows in ZooKeeper before it shows in the broker's metadata.
 */
const rememberedMs = 60_000

/** A deleted topic that may still be kept for undelete. */
export interface Deletion {
  readonly topic: string
  readonly topicId: string
  readonly deletedMs: number
  /** When this broker last had evidence of the deletion, on the monotonic clock. */
  readonly seenMs: number
}

/**
 * A cache of the deleted topics that may still be kept for undelete, filled from metadata updates and from
 * ZooKeeper. Coordinators check this cache first, so that work on other topics never waits for ZooKeeper.
 */
export class KnownDeletions {
  readonly #broker: UndeleteHost
  readonly #store: KeptTopicStore
  readonly #log: Log
  /** The known deletions, by topic name and then by topic id. */
  readonly #deletions = new Map<string, Map<string, Deletion>>()
  /** The value of `#term` when the kept topics were last read from ZooKeeper. */
  #listedTerm: string | null = null
  #listing: Promise<void> | null = null

  constructor(broker: UndeleteHost, store: KeptTopicStore, log: Log) {
    this.#broker = broker
    this.#store = store
    this.#log = log
  }

  start(): void {
    this.#broker.metadata.onUpdate(() => this.#metadataUpdated())
  }

  /**
   * Changes whenever this broker may have missed a deletion: while it was not registered, or before a controller
   * has sent it all topics. It does not notice the deletion of a topic that it has never heard of.
   */
  get #term(): string {
    return `${this.#broker.epoch} ${this.#broker.metadata.fullUpdates}`
  }

  /** Whether the cache has all deletions. If not, call `catchUp` first. */
  get isCurrent(): boolean {
    return this.#listedTerm === this.#term
  }

  get isEmpty(): boolean {
    return this.#deletions.size === 0
  }

  /** The deletions of topics with this name at or after a wall-clock time, oldest first. */
  since(topic: string, timeMs: number): Deletion[] {
    const deletions = [...(this.#deletions.get(topic)?.values() ?? [])]
    return deletions.filter(({ deletedMs }) => deletedMs >= timeMs).sort((a, b) => a.deletedMs - b.deletedMs)
  }

  has(topic: string, topicId: string): boolean {
    return this.#deletions.get(topic)?.has(topicId) ?? false
  }

  #metadataUpdated(): void {
    const { metadata, clock } = this.#broker
    for (const [topic, topicId] of metadata.deletedIds) this.#noteDeletion(topic, topicId, clock.wallMs())
    background(this.catchUp(), error => this.#log.warn('Could not list the kept topics', error))
  }

  /** Lists the kept topics, unless the cache is current. */
  async catchUp(): Promise<void> {
    while (!this.isCurrent) {
      this.#listing ??= this.#list().finally(() => {
        this.#listing = null
      })
      await this.#listing
    }
  }

  async #list(): Promise<void> {
    const term = this.#term
    this.noteListing(await this.#store.list())
    this.#listedTerm = term
  }

  /**
   * Refreshes the cache from a full list of the kept topics, and forgets deletions that are no longer listed.
   * Call this periodically.
   */
  noteListing(topics: readonly KeptTopic[]): void {
    for (const { name, topicId, deletedMs } of topics) this.#noteDeletion(name, topicId, deletedMs)
    const oldestMs = this.#broker.clock.monotonicMs() - rememberedMs
    for (const [name, deletions] of this.#deletions) {
      for (const { topicId, seenMs } of deletions.values()) if (seenMs < oldestMs) deletions.delete(topicId)
      if (deletions.size === 0) this.#deletions.delete(name)
    }
  }

  #noteDeletion(topic: string, topicId: string, deletedMs: number): void {
    const deletions = getOrInsert(this.#deletions, topic, () => new Map())
    deletions.set(topicId, {
      topic,
      topicId,
      deletedMs: Math.max(deletedMs, deletions.get(topicId)?.deletedMs ?? 0),
      seenMs: this.#broker.clock.monotonicMs(),
    })
  }
}
