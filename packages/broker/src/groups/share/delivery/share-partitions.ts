import { errorCode } from '@vivarium/kafka-protocol'
import { background } from '@vivarium/platform'
import type { MetadataCache } from '../../../metadata/metadata-cache.ts'
import type { ReplicaManager } from '../../../replication/replica-manager.ts'
import { shareKey } from '../state/progress-of-partition.ts'
import type { SharePartitionId } from '../state/share-progress.ts'
import type { Backoff } from './deliveries.ts'
import { SharePartition, type SharingHost } from './share-partition.ts'

interface PartitionsHost extends SharingHost {
  readonly metadata: MetadataCache
  readonly replicas: ReplicaManager
}

/** The partitions that members of share groups read from this broker. */
export class SharePartitions {
  readonly #host: PartitionsHost
  readonly #open = new Map<string, SharePartition>()
  /**
   * The backoffs of closed share partitions. A record that crashes the last member closes its share partition.
   * Without its backoff, it would be delivered first to each new member, and later records never would be.
   */
  readonly #backoffs = new Map<string, readonly Backoff[]>()

  constructor(host: PartitionsHost) {
    this.#host = host
    host.replicas.onLeaderChange(change => {
      for (const [key, { id, partition, isCurrent }] of this.#open)
        if (partition.topic === change.topic && id.partition === change.partition && !isCurrent)
          this.#close(key)
    })
  }

  #close(key: string): void {
    const partition = this.#open.get(key)
    if (partition === undefined) return
    this.#keepBackoffs(key, partition.backoffs)
    partition.end()
    this.#open.delete(key)
  }

  #keepBackoffs(key: string, backoffs: readonly Backoff[]): void {
    if (backoffs.length === 0) return
    const nowMs = this.#host.clock.monotonicMs()
    for (const [other, kept] of this.#backoffs)
      if (kept.every(({ retryAtMs }) => retryAtMs <= nowMs)) this.#backoffs.delete(other)
    this.#backoffs.set(key, backoffs)
  }

  /** Returns the share partition, or the error code for the member. */
  get(id: SharePartitionId): SharePartition | number {
    const { metadata, replicas } = this.#host
    const topic = metadata.topicName(id.topicId)
    if (topic === null) return errorCode.UNKNOWN_TOPIC_ID
    const partition = replicas.partition(topic, id.partition)
    if (partition === null) return replicas.missingError(topic, id.partition)
    if (!partition.isSureLeader) return errorCode.NOT_LEADER_OR_FOLLOWER
    const key = shareKey(id)
    const known = this.#open.get(key)
    if (known?.partition === partition && known.isCurrent) return known
    known?.end()
    const opened = new SharePartition(id, partition, this.#host, this.#backoffs.get(key) ?? [])
    this.#backoffs.delete(key)
    this.#open.set(key, opened)
    return opened
  }

  /** Like `get`, but only if the share partition is already open. */
  known(id: SharePartitionId): SharePartition | null {
    return this.#open.get(shareKey(id)) ?? null
  }

  all(): Iterable<SharePartition> {
    return this.#open.values()
  }

  /**
   * Closes a group's share partitions that no member reads any more. The next reader reloads the stored
   * state, and so sees any offset reset.
   */
  closeUnused(groupId: string, isUsed: () => boolean): void {
    for (const [key, partition] of this.#open) {
      if (partition.id.groupId !== groupId) continue
      background(
        partition.idle().then(() => {
          if (!isUsed() && this.#open.get(key) === partition) this.#close(key)
        }),
        error => this.#host.log.error(`Could not close ${partition}`, error),
      )
    }
  }

  stop(): void {
    for (const partition of this.#open.values()) partition.end()
    this.#open.clear()
  }
}
