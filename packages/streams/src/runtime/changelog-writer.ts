import type { Header, Producer } from '@vivarium/kafka-client'
import { changelogKey, unusedChangelogKey } from '../state/changelog.ts'
import type { Mark } from '../state/engine.ts'
import { readTime } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import { epochHeaders } from './epochs.ts'
import { changelogRetentionMs } from './internal-topics.ts'
import { backlogMs } from './partition-queue.ts'
import { type Restored, tombstoneRetentionMs } from './state-reader.ts'

/** In the order in which they are written. */
export const changeKinds = ['values', 'deletions'] as const
export type ChangeKind = (typeof changeKinds)[number]

/** After a longer downtime, a store that is behind its changelog is rebuilt with a warning. */
const maxDowntimeMs = tombstoneRetentionMs

/**
 * The brokers keep the changes of a backlog for at least this long. It is half of the changelog's extra day, so that
 * they accept the necessary timestamp even from a machine whose clock is hours ahead.
 */
const minKeptMs = 43_200_000

/** Writes the changes of one store to its changelog, and detects other writers. */
export class ChangelogWriter {
  /** Whether the changelog has records from another writer that the task has not read. */
  hasForeignWrites = false
  readonly #store: StateStore
  readonly #partition: number
  readonly #epoch: number | null
  readonly #headers: readonly Header[] | undefined
  #mark: Mark
  /** End offset of the changelog at the last commit. */
  #end: number
  /** Number of records since then. */
  #written = 0
  /** The highest timestamp of the records that were written since the last commit. */
  #newestMs = 0

  /** `epoch` is null in transactions, which fence previous owners. */
  constructor(store: StateStore, partition: number, { mark, end, outdated }: Restored, epoch: number | null) {
    this.#store = store
    this.#partition = partition
    this.#epoch = epoch
    this.#headers = epoch === null ? undefined : epochHeaders(epoch)
    this.#mark = mark
    this.#end = end
    // Rewrite the entries whose last changelog record is stale, because compaction would otherwise keep that
    // stale record.
    for (const id of outdated) store.put(id, store.get(id))
  }

  /**
   * Call it before `write`. Brokers delete a segment by its highest timestamp, so they would delete the windows of an
   * old backlog at once, and the task's next owner would lack them. A tombstone with a recent timestamp prevents that.
   * It comes first, because a segment can expire before its transaction has ended.
   */
  postponeRetention(producer: Producer, nowMs: number): void {
    const { spec, pending } = this.#store
    const oldestSafeMs = nowMs + minKeptMs - changelogRetentionMs(spec)
    const values = () => pending.changes.values().filter(stored => stored !== null)
    if (values().some(stored => readTime(stored) >= oldestSafeMs) || values().next().done) return
    const key = unusedChangelogKey(this.#end)
    producer.add(spec.changelog, this.#partition, key, null, nowMs - minKeptMs, this.#headers)
    this.#written++
  }

  /**
   * Produces the store's changes of one `kind` since the last commit. Deletions have no timestamp of their
   * own, so their tombstones get `deletedAtMs`.
   */
  write(producer: Producer, kind: ChangeKind, deletedAtMs: number): void {
    const { spec, pending } = this.#store
    for (const [id, stored] of pending.changes) {
      if ((stored === null) !== (kind === 'deletions')) continue
      const value = stored?.subarray(8) ?? null
      const timestampMs = stored === null ? deletedAtMs : readTime(stored)
      producer.add(spec.changelog, this.#partition, changelogKey(spec, id), value, timestampMs, this.#headers)
      this.#written++
      this.#newestMs = Math.max(this.#newestMs, timestampMs)
    }
  }

  /**
   * Whether retention may delete the records since the last commit before a crashed instance is back. A task
   * that keeps up with its input has no need to risk that, however long the downtime. On a backlog, the records
   * are due for deletion sooner, except in a transaction, whose marker has the current time.
   */
  mayExpire(nowMs: number): boolean {
    const retentionMs = changelogRetentionMs(this.#store.spec)
    if (this.#written === 0 || retentionMs === Number.POSITIVE_INFINITY) return false
    if (this.#newestMs >= nowMs - backlogMs) return true
    return this.#epoch !== null && this.#newestMs + retentionMs < nowMs + maxDowntimeMs
  }

  /**
   * Must be called once the changes are committed. Returns the store's new checkpoint, or null if the store
   * had no changes.
   */
  committed(producer: Producer, atMs: number): Mark | null {
    if (this.#written === 0) return null
    const { changelog, offset, epoch } = this.#mark
    const end = producer.lastOffsetOf(changelog, this.#partition)! + 1
    this.hasForeignWrites = this.#epoch !== null && end !== this.#end + this.#written
    this.#mark = {
      changelog,
      offset: this.hasForeignWrites ? offset : end,
      epoch: this.#epoch ?? epoch,
      atMs,
    }
    this.#end = end
    this.#written = 0
    this.#newestMs = 0
    return this.#mark
  }
}
