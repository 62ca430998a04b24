import { getOrInsert } from '@vivarium/platform/internal/base'
import { type Format, int64 } from '../formats.ts'
import type { Id } from '../state/ids.ts'
import { idMaker, keyOf } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Operator } from '../step.ts'
import { CloseQueue } from '../time/close-queue.ts'
import { DueQueue } from '../time/due-queue.ts'
import { type Change, changeFormat } from './changes.ts'
import { advanceWhenIdle } from './idle.ts'
import { forwardDue, sharedRows } from './table.ts'

/** The latest suppressed update of a row. `old` is the value that was last emitted. */
interface Held extends Change {
  readonly sinceMs: number
}

export interface Limits {
  /** How long a row's updates are suppressed. */
  readonly limitMs: number
  /** When more rows than this are buffered, the oldest are emitted early. */
  readonly maxRows: number
  readonly idleMs: number | null
}

/** Suppresses the updates of a table, and emits the latest of each row after the time limit (KIP-328). */
export function suppress(spec: StoreSpec, { limitMs, maxRows, idleMs }: Limits): Operator {
  return {
    type: 'suppress',
    stores: [spec],
    time: 'delays',
    hasIdle: idleMs !== null,
    build: (task, next, node) => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const clock = task.time.clock(node)
      const backdated = new Backdated(limitMs)
      let size = 0
      for (const { value, timestampMs } of rows.scan()) {
        backdated.add(timestampMs, (value as Held).sinceMs)
        size++
      }
      const scan = () =>
        rows.scan().map(({ id, value }) => ({ atMs: (value as Held).sinceMs, name: id, what: id }))
      const queue = new DueQueue<Id>({ scan }, Number.NEGATIVE_INFINITY)
      const emitDue = (beforeMs: number) => {
        const id = queue.take(beforeMs)
        if (id === undefined) return false
        const key = keyOf(spec.key, id)
        size--
        const bucket = rows.bucket('')
        const entry = rows.entry(bucket, id)
        const { value, old } = entry.value as Held
        rows.set(bucket, id, entry, null, entry.timestampMs)
        forwardDue(task, next, entry.timestampMs, key, value, node.sendsOld ? old : null)
        return true
      }
      const emitAll = () => {
        while (emitDue(clock.nowMs - limitMs + 1));
      }
      clock.onAdvance(() => {
        emitAll()
        backdated.forgetUntil(clock.nowMs - limitMs)
      })
      clock.holdOutput(nowMs => Math.min(nowMs - limitMs, backdated.earliestMs))
      task.time.onEnd(node, { isFinal: false, emitNext: () => emitDue(Number.POSITIVE_INFINITY) })
      const heard = advanceWhenIdle(task, idleMs, node, emitAll)
      return [
        (key, value, old) => {
          const { timestampMs } = task.at
          clock.observe(timestampMs)
          heard()
          const id = idOf(key)
          const bucket = rows.bucket('')
          const entry = rows.entry(bucket, id)
          const held = entry.value as Held | null
          if (held === null) {
            queue.push(timestampMs, id, id)
            size++
          }
          const first = held ?? { old, sinceMs: timestampMs }
          backdated.add(timestampMs, first.sinceMs)
          rows.set(bucket, id, entry, { value, old: first.old, sinceMs: first.sinceMs }, timestampMs)
          emitAll()
          if (size > maxRows) emitDue(Number.POSITIVE_INFINITY)
        },
      ]
    },
    /** Other steps see the emitted value, not the buffered one. */
    view: (task, node) => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const parent = task.view(node.inputs[0]!)
      return key => {
        const held = rows.entry(rows.bucket(''), idOf(key)).value as Held | null
        if (held === null) return parent(key)
        return held.old === null ? null : { value: held.old, timestampMs: held.sinceMs }
      }
    },
  }
}

/**
 * The timestamps of buffered updates that are older than their row's `sinceMs`, and so hold back the watermark.
 * Rows that are due at nearly the same time share one entry.
 */
class Backdated {
  readonly #periodMs: number
  readonly #periods = new Map<number, { earliestMs: number; sinceMs: number }>()
  /** The periods by their earliest timestamp. */
  readonly #queue = new CloseQueue<number>()

  constructor(limitMs: number) {
    this.#periodMs = Math.max(1, limitMs / 100)
  }

  get earliestMs(): number {
    return this.#queue.first?.atMs ?? Number.POSITIVE_INFINITY
  }

  add(timestampMs: number, sinceMs: number): void {
    if (timestampMs >= sinceMs) return
    const number = Math.floor(sinceMs / this.#periodMs)
    const period = getOrInsert(this.#periods, number, () => ({
      earliestMs: Number.POSITIVE_INFINITY,
      sinceMs,
    }))
    period.sinceMs = Math.max(period.sinceMs, sinceMs)
    if (timestampMs >= period.earliestMs) return
    period.earliestMs = timestampMs
    this.#queue.push(timestampMs, '', number)
  }

  /** Call it when the rows up to this `sinceMs` have been emitted. */
  forgetUntil(sinceMs: number): void {
    for (let due = this.#queue.first; due !== undefined; due = this.#queue.first) {
      if ((this.#periods.get(due.what)?.sinceMs ?? sinceMs) > sinceMs) return
      this.#periods.delete(due.what)
      this.#queue.take(Number.POSITIVE_INFINITY)
    }
  }
}

export function heldFormat(value: Format<unknown>): Format<Held> {
  const change = changeFormat(value)
  return {
    name: `held ${value.name}`,
    serialize: held => {
      const since = int64.serialize(held.sinceMs)
      // The row was created and deleted in the meantime.
      if (held.value === null && held.old === null) return since
      return Buffer.concat([since, change.serialize(held)])
    },
    deserialize: (bytes, start, end) => {
      const sinceMs = int64.deserialize(bytes, start, start + 8)
      if (end === start + 8) return { sinceMs, value: null, old: null }
      return { sinceMs, ...change.deserialize(bytes, start + 8, end) }
    },
  }
}
