/**
 * Finds the offset before which a changelog has nothing but expired entries.
 *
 * A store drops its windows by event time, and writes no tombstones for them. The brokers cannot tell which records
 * are still needed: their retention follows the wall clock, and a search by timestamp would stop at the first
 * transaction marker, or miss an entry that outlives its timestamp, such as a version in a table's history. So whoever
 * writes or reads a changelog notes where its entries first reach each slot of event time.
 *
 *     offset    0      1      2      3      4      5
 *     entry     9:10   9:40   10:05  9:55   10:30  11:15
 *     index     before 10:00  before 11:00         before 12:00
 *
 * Once the store has dropped everything before 11:00, offsets 0 to 4 are not needed any more. The index is a part of
 * the store's checkpoint, and a restore builds it again.
 *
 * Invariant: a record belongs to an entry that the store has dropped, or to the last slot that begins at or before its
 * offset, or to an earlier slot.
 */
import { partitionPoint } from '@vivarium/platform/internal/base'
import type { Engine, Mark, Slot } from './engine.ts'
import { type Id, timeId, timeOf } from './ids.ts'
import type { StoreSpec } from './store-spec.ts'

/** A changelog keeps its records for this much longer than the store does, for the readers that lag. */
export const changelogMarginMs = 86_400_000
/** The purge is late by at most one slot. */
const slotsPerRetention = 32
/** A backlog can span any number of slots. The oldest ones are then merged. */
const maxSlots = 2 * slotsPerRetention
/** A search covers at most this many slots. They reach far beyond any date in use. */
const maxSearchedSlots = 2 ** 30

/** Whether a store drops whole periods. Other stores write a tombstone for each entry that they delete. */
export function expiresByTime({ kind, isOrderedByKey }: StoreSpec): boolean {
  return kind !== 'key-value' && !isOrderedByKey
}

export class ExpiryIndex {
  /** Ascending in time. The list is replaced instead of changed, because checkpoints share it. */
  slots: readonly Slot[]
  readonly #slotMs: number

  constructor(spec: StoreSpec, { slots = [] }: Mark) {
    this.slots = slots
    this.#slotMs = slotMsOf(spec)
  }

  /** Notes a changelog record. `offset` may be too low. */
  add(id: Id, offset: number): void {
    const timeMs = timeOf(id, 0)
    if (timeMs < (this.slots.at(-1)?.beforeMs ?? 0)) return
    const slots = [
      ...this.slots,
      { offset, beforeMs: (Math.floor(timeMs / this.#slotMs) + 1) * this.#slotMs },
    ]
    if (slots.length > maxSlots) slots.splice(0, 2, { ...slots[1]!, offset: slots[0]!.offset })
    this.slots = slots
  }

  /**
   * Notes that the store has dropped the entries of all records so far that lie before a time. Returns the end of the
   * last slot that is no longer needed now; 0 if there is none.
   */
  expireBefore(timeMs: number): number {
    const last = this.slots.findLast(({ beforeMs }) => beforeMs <= timeMs - changelogMarginMs)
    if (last === undefined) return 0
    this.slots = this.slots.slice(this.slots.indexOf(last) + 1)
    return last.beforeMs
  }

  /** Returns the offset of the first record that may still be needed. The index must cover the records before `end`. */
  firstNeeded(end: number): number {
    return Math.min(end, ...this.slots.map(({ offset }) => offset))
  }
}

/** Returns an index for a store that has none: a single slot with all entries. */
export function slotsOfEntries(spec: StoreSpec, engine: Engine): Slot[] {
  const slotMs = slotMsOf(spec)
  const slotCount = Math.min(maxSearchedSlots, Math.ceil(Number.MAX_SAFE_INTEGER / slotMs))
  const isReached = (slot: number) =>
    Iterator.from(engine.range(spec.name, timeId(slot * slotMs), '\u{ffff}')).some(() => true)
  return [{ offset: 0, beforeMs: partitionPoint(slotCount, isReached) * slotMs }]
}

function slotMsOf({ retentionMs, extendedRetentionMs = retentionMs }: StoreSpec): number {
  return Math.ceil((extendedRetentionMs + changelogMarginMs) / slotsPerRetention)
}
