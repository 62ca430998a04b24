/**
 * Deletes the rows of a table that have not changed for some time.
 *
 * A table can be larger than memory, so a second store orders its keys by time. An entry there is only a
 * reminder to look at a row: if the row has changed since, it gets a later reminder instead of being deleted.
 * An update rounds its time down to a whole period, so that a busy row keeps writing the same reminder. The
 * periods of each row begin at other times, or the reminders of a whole table would be due in one transaction.
 *
 * Invariant: every row has a reminder whose time is not after the row's timestamp. Each update establishes
 * that again, so it also holds when at-least-once replays records after a partial commit.
 */
import { crc32 } from 'node:zlib'
import { type Id, timeId, timeOf } from '../state/ids.ts'
import { type Entry, idMaker, keyOf, readTime, timestamped } from '../state/rows.ts'
import type { StateStore } from '../state/state-store.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Operator } from '../step.ts'
import { CloseQueue } from '../time/close-queue.ts'
import { advanceWhenIdle } from './idle.ts'
import { forwardDue, sharedRows } from './table.ts'

export interface Expiry {
  readonly afterMs: number
  readonly idleMs: number | null
  readonly reminders: StoreSpec
}

/** Adds expiry to an operator that keeps a table in a single key-value store. */
export function withExpiry(
  operator: Operator,
  { afterMs, idleMs, reminders: reminderSpec }: Expiry,
): Operator {
  const spec = operator.stores![0]!
  return {
    ...operator,
    stores: [spec, reminderSpec],
    time: 'delays',
    expiresRows: true,
    hasIdle: idleMs !== null,
    // A stream's record can be ahead of the watermark, and must not find a row that has expired by its time.
    view: (task, node) => {
      const current = operator.view!(task, node)
      return (key, atMs = 0) => {
        const row = current(key)
        return row !== null && atMs < row.timestampMs + afterMs ? row : null
      }
    },
    build: (task, next, node) => {
      const update = operator.build(task, next, node)[0]!
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const clock = task.time.clock(node)
      const reminders = new Reminders(task.store(reminderSpec))
      // The table may have rows from before it had an expiry.
      if (task.store(reminderSpec).isEmpty())
        for (const [id, stored] of task.store(spec).scan('', afterAll))
          reminders.add(Math.max(0, readTime(stored)), id)
      let previousMs = clock.nowMs
      const remove = (id: Id, entry: Entry) => {
        const { value, timestampMs } = entry
        // A row can arrive after its time, but its deletion must not be late for later steps.
        const expiredMs = Math.max(previousMs, timestampMs + afterMs)
        rows.set(rows.bucket(''), id, entry, null, -1)
        forwardDue(task, next, expiredMs, keyOf(spec.key, id), null, node.sendsOld ? value : null)
      }
      const expire = () => {
        previousMs = Math.min(previousMs, clock.nowMs)
        for (const { timeMs, id } of reminders.takeUntil(clock.nowMs - afterMs)) {
          const entry = rows.entry(rows.bucket(''), id)
          if (entry.value === null) continue
          if (entry.timestampMs > timeMs) reminders.add(entry.timestampMs, id)
          else remove(id, entry)
        }
        previousMs = clock.nowMs
      }
      clock.onAdvance(expire)
      // At the end of the input, only the rows expire that are too old by its newest record.
      const expireNext = (newestMs: number) => {
        const dueMs = reminders.firstMs + afterMs
        if (dueMs > newestMs) return false
        clock.advanceTo(dueMs)
        expire()
        return true
      }
      task.time.onEnd(node, { isFinal: false, emitNext: expireNext })
      const heard = advanceWhenIdle(task, idleMs, node, expire)
      return [
        (key, value, old) => {
          const { timestampMs } = task.at
          clock.observe(timestampMs)
          heard()
          expire()
          if (key !== null) {
            const id = idOf(key)
            const entry = rows.entry(rows.bucket(''), id)
            // A row that has expired by the time of this record is deleted first, even if the watermark lags. An
            // aggregate then starts again, and a join finds no row between the expiry and this record.
            const hasExpired = entry.timestampMs + afterMs <= clock.plausible(timestampMs)
            if (entry.value !== null && hasExpired) remove(id, entry)
            if (value !== null) reminders.add(periodStart(id, timestampMs, afterMs), id)
          }
          update(key, value, old)
        },
      ]
    },
  }
}

/** Returns the start of the row's period that contains `timeMs`. */
function periodStart(id: Id, timeMs: number, periodMs: number): number {
  const shiftMs = Math.floor((crc32(id) / 2 ** 32) * periodMs)
  return Math.max(0, timeMs - ((timeMs + shiftMs) % periodMs))
}

const afterAll = '\u{ffff}'
const noValue = new Uint8Array()
/** Reading a range of a store is expensive, so this many reminders are read at once. */
const batchSize = 10_000
const maxHeadSize = 2 * batchSize

/** A queue of row ids by time. It is kept in a store, and only its head is in memory. */
class Reminders {
  readonly #store: StateStore
  #head = new CloseQueue<Id>()
  readonly #inHead = new Set<Id>()
  /** The head has all reminders before this id. */
  #headEnd: Id = ''
  /** No reminder outside the head is earlier than this time. */
  #restFromMs = 0

  constructor(store: StateStore) {
    this.#store = store
  }

  add(timeMs: number, id: Id): void {
    const reminder = timeId(timeMs) + id
    this.#store.put(reminder, timestamped(noValue, timeMs))
    if (reminder < this.#headEnd) this.#addToHead(reminder)
    else this.#restFromMs = Math.min(this.#restFromMs, timeMs)
    if (this.#head.size > maxHeadSize) this.#forgetHead()
  }

  /** A head that was read while the table was small covers a long time, and grows with the table. */
  #forgetHead(): void {
    const { atMs, what: first } = this.#head.first!
    this.#headEnd = first
    this.#restFromMs = atMs
    this.#head = new CloseQueue()
    this.#inHead.clear()
  }

  /** The time of the earliest reminder; infinite if there is none. */
  get firstMs(): number {
    if (this.#head.size === 0 && Number.isFinite(this.#restFromMs)) this.#refill()
    return this.#head.first?.atMs ?? Number.POSITIVE_INFINITY
  }

  /** Removes and yields the reminders up to a time, including those that are added meanwhile. */
  *takeUntil(lastMs: number): Generator<{ timeMs: number; id: Id }> {
    for (;;) {
      if (this.#head.size === 0 && this.#restFromMs <= lastMs) this.#refill()
      const reminder = this.#head.take(lastMs + 1)
      if (reminder === undefined) return
      this.#inHead.delete(reminder)
      this.#store.put(reminder, null)
      yield { timeMs: timeOf(reminder, 0), id: reminder.slice(8) }
    }
  }

  #refill(): void {
    this.#restFromMs = Number.POSITIVE_INFINITY
    for (const [reminder] of this.#store.scan(this.#headEnd, afterAll)) {
      if (this.#head.size === batchSize) {
        this.#restFromMs = timeOf(reminder, 0)
        return
      }
      this.#addToHead(reminder)
      this.#headEnd = `${reminder}\0`
    }
  }

  #addToHead(reminder: Id): void {
    if (this.#inHead.has(reminder)) return
    this.#inHead.add(reminder)
    this.#head.push(timeOf(reminder, 0), reminder, reminder)
  }
}
