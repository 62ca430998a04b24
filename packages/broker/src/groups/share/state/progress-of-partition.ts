import type { DecodedRecord } from '@vivarium/kafka-protocol'
import type { CoordinatorState } from '../../../coordination/coordinator-runtime.ts'
import {
  type ProgressChange,
  progressAfter,
  readChange,
  type SharePartitionId,
  type ShareProgress,
} from './share-progress.ts'

export interface KnownProgress {
  readonly id: SharePartitionId
  readonly progress: ShareProgress
  /** Offset of the snapshot. Earlier records about this share partition are no longer needed. */
  readonly snapshotOffset: number
  /** Number of updates since then. */
  readonly updateCount: number
}

/** The key that determines a share partition's coordinator, as in Apache Kafka. */
export function shareKey({ groupId, topicId, partition }: SharePartitionId): string {
  return `${groupId}:${topicId}:${partition}`
}

/** The progress of share groups that is stored in one partition of `__share_group_state`. Pure. */
export class ProgressOfPartition implements CoordinatorState {
  readonly #known = new Map<string, KnownProgress>()

  get(id: SharePartitionId): KnownProgress | null {
    return this.#known.get(shareKey(id)) ?? null
  }

  all(): Iterable<KnownProgress> {
    return this.#known.values()
  }

  /** Replaces or deletes the whole state of a share partition. */
  replace(id: SharePartitionId, progress: ShareProgress | null, offset: number): void {
    const key = shareKey(id)
    if (progress === null) this.#known.delete(key)
    else this.#known.set(key, { id, progress, snapshotOffset: offset, updateCount: 0 })
  }

  update(id: SharePartitionId, change: ProgressChange): void {
    const known = this.get(id)
    // Ignore an update without a preceding snapshot. Such an update belongs to a share partition whose state
    // was deleted, and whose snapshot has since been pruned from the start of the log.
    if (known === null) return
    const progress = progressAfter(known.progress, change)
    this.#known.set(shareKey(id), { ...known, progress, updateCount: known.updateCount + 1 })
  }

  replay({ key, value, offset }: DecodedRecord): void {
    const record = key === null ? null : readChange(key, value)
    if (record?.kind === 'snapshot') this.replace(record.id, record.progress, offset)
    else if (record?.kind === 'update') this.update(record.id, record.change)
  }

  /** The offset before which no record is needed any more, if the partition ends at `endOffset`. */
  neededFrom(endOffset: number): number {
    let needed = endOffset
    for (const { snapshotOffset } of this.#known.values()) needed = Math.min(needed, snapshotOffset)
    return needed
  }

  endTransaction(): void {}

  /** Nothing to do: each pending request completes with its own write. */
  resign(): void {}
}
