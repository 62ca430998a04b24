import { type Id, timeId } from '../state/ids.ts'
import { idMaker, keyOf } from '../state/rows.ts'
import { firstFrom, type Item, SeriesStore } from '../state/series.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { TaskContext } from '../task-context.ts'
import type { Handler, Operator } from '../topology.ts'
import type { StepClock } from '../watermarks/step-clock.ts'
import { CloseQueue } from './close-queue.ts'
import { forwardAt } from './table.ts'

export type JoinKind = 'inner' | 'left' | 'outer'

/**
 * A right record matches if it is at most `beforeMs` earlier than the left one and at most `afterMs` later.
 */
export interface JoinWindow {
  readonly beforeMs: number
  readonly afterMs: number
  readonly graceMs: number
}

/** A record buffered for the join. `isSettled`: it has been emitted, matched or unmatched. */
export interface BufferedRecord {
  readonly value: unknown
  readonly isSettled: boolean
}

interface Side {
  readonly series: SeriesStore
  /** Its records expire by this time: its highest timestamp, but no later than the watermark. */
  readonly time: { value: number }
  newestMs: number
  /** Whether its unmatched records are emitted. */
  readonly isOuter: boolean
  /** Matching records are at most `beforeMs` earlier than a record and at most `afterMs` later. */
  readonly beforeMs: number
  readonly afterMs: number
}

/** Joins the records of two streams that have the same key and fall within the join window. */
export function joinStreams(
  specs: readonly [StoreSpec, StoreSpec],
  kind: JoinKind,
  window: JoinWindow,
  combine: (left: unknown, right: unknown, key: unknown) => unknown,
): Operator {
  return {
    type: `${kind} join`,
    stores: specs,
    time: kind === 'inner' ? 'follows' : 'delays',
    build: (task, next, node) => {
      const join = new StreamJoin(task, task.clock(node), specs, kind, window, combine, next)
      return [(key, value) => join.take(0, key, value), (key, value) => join.take(1, key, value)]
    },
  }
}

class StreamJoin {
  readonly #task: TaskContext
  readonly #clock: StepClock
  readonly #next: Handler
  readonly #sides: readonly [Side, Side]
  readonly #graceMs: number
  readonly #marginMs: number
  readonly #idOf: (key: unknown) => Id
  readonly #combine: (left: unknown, right: unknown, key: unknown) => unknown
  /** Records that are unmatched so far, ordered by the time after which no match can arrive. */
  readonly #unmatched = new CloseQueue<{ side: 0 | 1; id: Id; key: unknown; item: Item }>()

  constructor(
    task: TaskContext,
    clock: StepClock,
    specs: readonly [StoreSpec, StoreSpec],
    kind: JoinKind,
    { beforeMs, afterMs, graceMs }: JoinWindow,
    combine: (left: unknown, right: unknown, key: unknown) => unknown,
    next: Handler,
  ) {
    this.#task = task
    this.#clock = clock
    this.#next = next
    this.#graceMs = graceMs
    this.#combine = combine
    this.#idOf = idMaker(specs[0].key)
    const side = (spec: StoreSpec, isOuter: boolean, before: number, after: number): Side => {
      const series = new SeriesStore(task.store(spec))
      const time = task.note(`${spec.name} time`)
      task.onFlush(() => series.flush(time.value))
      return { series, time, newestMs: time.value, isOuter, beforeMs: before, afterMs: after }
    }
    this.#sides = [
      side(specs[0], kind !== 'inner', beforeMs, afterMs),
      side(specs[1], kind === 'outer', afterMs, beforeMs),
    ]
    for (const number of [0, 1] as const) {
      const { isOuter, series, time } = this.#sides[number]
      if (!isOuter) continue
      for (const { id, item } of series.hold(time.value, ({ value }) => !(value as BufferedRecord).isSettled))
        this.#wait(number, id, keyOf(specs[0].key, id), item)
    }
    // With a one-sided window, the retention time is one millisecond too short for the oldest partners.
    this.#marginMs = Math.min(beforeMs, afterMs) === 0 ? 1 : 0
    clock.onAdvance(() => this.#advance())
    clock.holdOutput(nowMs => nowMs - graceMs - Math.max(afterMs, kind === 'outer' ? beforeMs : 0))
  }

  #advance(): void {
    const { nowMs } = this.#clock
    for (const { time, newestMs } of this.#sides)
      time.value = Math.max(time.value, Math.min(newestMs, nowMs) - this.#marginMs)
    this.#emitUnmatched(nowMs)
  }

  take(number: 0 | 1, key: unknown, value: unknown): void {
    const own = this.#sides[number]
    if (value === null) return this.#task.drop('no-value')
    const { timestampMs } = this.#task.at
    // A record without a key matches nothing.
    if (key === null)
      return own.isOuter ? this.#emit(number, key, value, null, timestampMs) : this.#task.drop('no-key')
    const id = this.#idOf(key)
    if (timestampMs > own.newestMs) own.newestMs = timestampMs
    const streamMs = this.#clock.observe(timestampMs)
    this.#advance()

    const item = this.#remember(own, id, value, timestampMs)
    const isMatched = this.#match(number, id, key, item)
    if (isMatched || !own.isOuter) return
    if (timestampMs + own.afterMs + this.#graceMs >= streamMs) return this.#wait(number, id, key, item)
    this.#settle(number, id, item)
    this.#emit(number, key, value, null, timestampMs)
  }

  /** Marks a record as emitted, matched or unmatched. */
  #settle(side: 0 | 1, id: Id, item: Item): void {
    item.value = { value: (item.value as BufferedRecord).value, isSettled: true } satisfies BufferedRecord
    this.#sides[side].series.changed(id, item)
  }

  #remember({ series, time }: Side, id: Id, value: unknown, timestampMs: number): Item {
    const items = series.of(id, time.value)
    const after = firstFrom(items, timestampMs + 1)
    const last = after > 0 ? items[after - 1] : undefined
    const item = {
      timeMs: timestampMs,
      tail: last?.timeMs === timestampMs ? last.tail + 1 : 0,
      value: { value, isSettled: false } satisfies BufferedRecord,
      timestampMs,
    }
    series.add(id, item)
    return item
  }

  /** Joins a new record with all buffered records within its window. */
  #match(number: 0 | 1, id: Id, key: unknown, item: Item): boolean {
    const own = this.#sides[number]
    const other = this.#sides[number === 0 ? 1 : 0]
    const partners = other.series.of(id, other.time.value)
    const lastMs = item.timeMs + own.afterMs
    let isMatched = false
    for (let i = firstFrom(partners, item.timeMs - own.beforeMs); i < partners.length; i++) {
      const partner = partners[i]!
      if (partner.timeMs > lastMs) break
      isMatched = true
      const waiting = partner.value as BufferedRecord
      if (other.isOuter && !waiting.isSettled) this.#settle(number === 0 ? 1 : 0, id, partner)
      const timestampMs = Math.max(item.timeMs, partner.timeMs)
      this.#emit(number, key, (item.value as BufferedRecord).value, waiting.value, timestampMs)
    }
    if (isMatched && own.isOuter) this.#settle(number, id, item)
    return isMatched
  }

  #wait(side: 0 | 1, id: Id, key: unknown, item: Item): void {
    this.#unmatched.push(
      item.timeMs + this.#sides[side].afterMs + this.#graceMs,
      `${1 - side}${id}${timeId(item.tail)}`,
      {
        side,
        id,
        key,
        item,
      },
    )
  }

  /** Emits the unmatched records whose window has closed. */
  #emitUnmatched(streamMs: number): void {
    for (let due = this.#unmatched.take(streamMs); due !== undefined; due = this.#unmatched.take(streamMs)) {
      const { side, id, key, item } = due
      const { value, isSettled } = item.value as BufferedRecord
      if (isSettled) continue
      this.#settle(side, id, item)
      try {
        this.#emit(side, key, value, null, item.timeMs)
      } catch (error) {
        // The other records that are due must still be emitted.
        this.#task.fail(error)
      }
    }
  }

  #emit(number: 0 | 1, key: unknown, own: unknown, other: unknown, timestampMs: number): void {
    const value = number === 0 ? this.#combine(own, other, key) : this.#combine(other, own, key)
    forwardAt(this.#task, this.#next, timestampMs, key, value, null)
  }
}
