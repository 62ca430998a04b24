import { type Format, int64 } from '../formats.ts'
import type { Id } from '../state/ids.ts'
import { idMaker, keyOf } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Operator } from '../topology.ts'
import { type Change, changeFormat } from './changes.ts'
import { CloseQueue } from './close-queue.ts'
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
    build: (task, next, node) => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const clock = task.clock(node)
      const queue = new CloseQueue<{ id: Id; key: unknown }>()
      // The timestamps of buffered updates that are older than their row's `sinceMs`, each with that time.
      const backdated = new CloseQueue<number>()
      for (const { id, value, timestampMs } of rows.range('', '\u{ffff}')) {
        const { sinceMs } = value as Held
        queue.push(sinceMs, id, { id, key: keyOf(spec.key, id) })
        if (timestampMs < sinceMs) backdated.push(timestampMs, id, sinceMs)
      }
      const emitDue = (beforeMs: number) => {
        const due = queue.take(beforeMs)
        if (due === undefined) return false
        const { id, key } = due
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
        while (backdated.first !== undefined && backdated.first.what <= clock.nowMs - limitMs)
          backdated.take(Number.POSITIVE_INFINITY)
      })
      clock.holdOutput(nowMs => Math.min(nowMs - limitMs, backdated.first?.atMs ?? nowMs))
      const heard = advanceWhenIdle(task, idleMs, clock, emitAll)
      return [
        (key, value, old) => {
          const { timestampMs } = task.at
          clock.observe(timestampMs)
          heard()
          const id = idOf(key)
          const bucket = rows.bucket('')
          const entry = rows.entry(bucket, id)
          const held = entry.value as Held | null
          if (held === null) queue.push(timestampMs, id, { id, key })
          const first = held ?? { old, sinceMs: timestampMs }
          if (timestampMs < first.sinceMs) backdated.push(timestampMs, id, first.sinceMs)
          rows.set(bucket, id, entry, { value, old: first.old, sinceMs: first.sinceMs }, timestampMs)
          emitAll()
          if (queue.size > maxRows) emitDue(Number.POSITIVE_INFINITY)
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
