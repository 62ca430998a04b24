import { getOrInsert } from '@vivarium/platform/internal/base'

/** A group's committed offset for one partition. */
export interface CommittedOffset {
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitTimestampMs: number
  /** Offset of its record in `__consumer_offsets`. The later of two commits wins. */
  readonly recordOffset: number
}

type ByGroup = Map<string, Map<string, CommittedOffset>>

/**
 * The committed offsets of groups, by `topic partition`. Offsets that a transactional producer commits take
 * effect at the end of its transaction (KIP-98). This class does no I/O.
 */
export class CommittedOffsets {
  readonly #groups: ByGroup = new Map()
  /** Producer id → offsets in its open transaction. */
  readonly #open = new Map<number, ByGroup>()
  /** By group: the partitions of each commit that is still being replicated. */
  readonly #underWay = new Map<string, Set<ReadonlySet<string>>>()

  of(groupId: string): ReadonlyMap<string, CommittedOffset> {
    return this.#groups.get(groupId) ?? nothing
  }

  groupIds(): Iterable<string> {
    return this.#groups.keys()
  }

  /** `producerId` is −1 for an offset outside of a transaction. */
  commit(groupId: string, key: string, commit: CommittedOffset, producerId: number): void {
    let groups = this.#groups
    if (producerId >= 0) groups = getOrInsert(this.#open, producerId, () => new Map())
    const offsets = getOrInsert(groups, groupId, () => new Map())
    if ((offsets.get(key)?.recordOffset ?? -1) <= commit.recordOffset) offsets.set(key, commit)
  }

  /** Forgets an offset, unless it was committed after `recordOffset`. */
  delete(groupId: string, key: string, recordOffset: number): void {
    for (const groups of [this.#groups, ...this.#open.values()]) {
      const offsets = groups.get(groupId)
      if ((offsets?.get(key)?.recordOffset ?? recordOffset) >= recordOffset) continue
      offsets!.delete(key)
      if (offsets!.size === 0) groups.delete(groupId)
    }
  }

  endTransaction(producerId: number, isCommit: boolean): void {
    const groups = this.#open.get(producerId)
    this.#open.delete(producerId)
    if (!isCommit || groups === undefined) return
    for (const [groupId, offsets] of groups)
      for (const [key, commit] of offsets) this.commit(groupId, key, commit, -1)
  }

  /** Marks offsets as pending while they are written. Call the returned function after the write. */
  begin(groupId: string, keys: readonly string[]): () => void {
    const commit = new Set(keys)
    const commits = getOrInsert(this.#underWay, groupId, () => new Set())
    commits.add(commit)
    return () => {
      commits.delete(commit)
      if (commits.size === 0) this.#underWay.delete(groupId)
    }
  }

  /** Whether a pending commit or an open transaction may still change this offset (KIP-447). */
  isUnstable(groupId: string, key: string): boolean {
    for (const commit of this.#underWay.get(groupId) ?? []) if (commit.has(key)) return true
    return this.#open.values().some(groups => groups.get(groupId)?.has(key))
  }

  /** Whether a pending commit or an open transaction may still give the group an offset. */
  isAwaiting(groupId: string): boolean {
    return this.#underWay.has(groupId) || this.#open.values().some(groups => groups.has(groupId))
  }
}

const nothing: ReadonlyMap<string, CommittedOffset> = new Map()
