import { type Id, timeId } from '../state/ids.ts'
import { idMaker, keyOf } from '../state/rows.ts'
import { firstFrom, type Item, type ItemName, SeriesStore } from '../state/series.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Handler, Node, Operator, TaskContext } from '../step.ts'
import type { Due } from '../time/close-queue.ts'
import { DueQueue } from '../time/due-queue.ts'
import type { StepClock } from '../time/step-clock.ts'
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
    multiplies: true,
    stores: specs,
    time: kind === 'inner' ? 'follows' : 'delays',
    build: (task, next, node) => {
      const join = new StreamJoin(task, node, specs, kind, window, combine, next)
      return [(key, value) => join.take(0, key, value), (key, value) => join.take(1, key, value)]
    },
  }
}

interface Unmatched extends ItemName {
  readonly side: 0 | 1
}

class StreamJoin {
  readonly #node: Node
  readonly #specs: readonly [StoreSpec, StoreSpec]
  readonly #task: TaskContext
  readonly #clock: StepClock
  readonly #next: Handler
  readonly #sides: readonly [Side, Side]
  readonly #graceMs: number
  readonly #marginMs: number
  readonly #idOf: (key: unknown) => Id
  readonly #combine: (left: unknown, right: unknown, key: unknown) => unknown
  /** Records that are unmatched so far, ordered by the time after which no match can arrive. */
  readonly #unmatched: DueQueue<Unmatched>

  constructor(
    task: TaskContext,
    node: Node,
    specs: readonly [StoreSpec, StoreSpec],
    kind: JoinKind,
    { beforeMs, afterMs, graceMs }: JoinWindow,
    combine: (left: unknown, right: unknown, key: unknown) => unknown,
    next: Handler,
  ) {
    const clock = task.time.clock(node)
    this.#node = node
    this.#specs = specs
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
    // A record may have expired before the store learned that it was emitted.
    const oldestMs = this.#sides.map(({ time }, i) => time.value - specs[i]!.retentionMs + 1)
    const scan = ({ atMs }: Due<unknown>, untilMs: () => number) =>
      this.#unmatchedFrom(atMs, untilMs, oldestMs)
    this.#unmatched = new DueQueue({ scan }, 0)
    // With a one-sided window, the retention time is one millisecond too short for the oldest partners.
    this.#marginMs = Math.min(beforeMs, afterMs) === 0 ? 1 : 0
    clock.onAdvance(() => this.#advance())
    clock.onReturn(() => {
      for (const { time } of this.#sides) time.value = Math.min(time.value, clock.nowMs - this.#marginMs)
      oldestMs.fill(Math.min(...oldestMs, clock.nowMs - specs[0].retentionMs))
    })
    if (kind === 'inner') return
    const delayMs = graceMs + Math.max(afterMs, kind === 'outer' ? beforeMs : 0)
    clock.holdOutput(nowMs => nowMs - delayMs)
    clock.closeAt(timestampMs => timestampMs + delayMs + 1)
    task.time.onEnd(node, { isFinal: true, emitNext: () => this.#emitNextUnmatched() })
  }

  #emitNextUnmatched(): boolean {
    const { first } = this.#unmatched
    if (first !== undefined) this.#emitUnmatched(first.atMs + 1)
    return first !== undefined
  }

  *#unmatchedFrom(dueMs: number, untilMs: () => number, oldestMs: readonly number[]) {
    for (const side of [0, 1] as const) {
      const { isOuter, series, afterMs } = this.#sides[side]
      if (!isOuter) continue
      const fromMs = Math.max(oldestMs[side]!, dueMs - afterMs - this.#graceMs)
      for (const { id, timeMs, tail, read } of series.scan(fromMs, untilMs))
        if (!(read() as BufferedRecord).isSettled) yield this.#dueOf({ side, id, timeMs, tail })
    }
  }

  #dueOf(record: Unmatched): Due<Unmatched> {
    const { side, id, timeMs, tail } = record
    const atMs = timeMs + this.#sides[side].afterMs + this.#graceMs
    return { atMs, name: `${1 - side}${id}${timeId(tail)}`, what: record }
  }

  #advance(): void {
    const { nowMs, expiryMs } = this.#clock
    for (const { time, newestMs } of this.#sides)
      time.value = Math.max(time.value, Math.min(newestMs, expiryMs) - this.#marginMs)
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
    if (isMatched) return
    const isOpen = timestampMs + own.afterMs + this.#graceMs >= streamMs
    if (!own.isOuter) return isOpen ? undefined : this.#task.time.dropLate(this.#node, key, value, 1, number)
    if (isOpen) return this.#wait(number, id, item)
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

  #wait(side: 0 | 1, id: Id, { timeMs, tail }: Item): void {
    const { atMs, name, what } = this.#dueOf({ side, id, timeMs, tail })
    this.#unmatched.push(atMs, name, what)
  }

  /** Emits the unmatched records whose window has closed. */
  #emitUnmatched(streamMs: number): void {
    for (let due = this.#unmatched.take(streamMs); due !== undefined; due = this.#unmatched.take(streamMs)) {
      const { side, id } = due
      const { series } = this.#sides[side]
      series.trim()
      const item = series.find(due)
      if (item === undefined) continue
      const { value, isSettled } = item.value as BufferedRecord
      if (isSettled) continue
      this.#settle(side, id, item)
      try {
        this.#emit(side, keyOf(this.#specs[0].key, id), value, null, item.timeMs)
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
