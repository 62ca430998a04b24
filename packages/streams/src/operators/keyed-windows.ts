import { reopenedWarning } from '../drops.ts'
import type { Windowed } from '../formats.ts'
import { type Id, timeId } from '../state/ids.ts'
import { idMaker, keyOf } from '../state/rows.ts'
import { type Item, type ItemName, SeriesStore } from '../state/series.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Handler, Node, TaskContext, View } from '../step.ts'
import { DueQueue } from '../time/due-queue.ts'
import type { StepClock } from '../time/step-clock.ts'
import type { WindowSpec } from '../windows.ts'
import { advanceWhenIdle } from './idle.ts'
import { forwardAt, forwardDue } from './table.ts'

export type Bounds = Pick<Item, 'timeMs' | 'tail'>

/** Reads the bounds of a window from a store's item. */
interface Shape {
  startOf(item: Bounds): number
  endOf(item: Bounds): number
}

const seriesOf = new WeakMap<TaskContext, Map<string, SeriesStore>>()

/** The windows of a store, shared between the steps that write them and those that look them up. */
export function sharedSeries(task: TaskContext, spec: StoreSpec): SeriesStore {
  const byName = seriesOf.get(task) ?? new Map<string, SeriesStore>()
  seriesOf.set(task, byName)
  const known = byName.get(spec.name)
  if (known !== undefined) return known
  const series = new SeriesStore(task.store(spec))
  byName.set(spec.name, series)
  return series
}

export function windowView(spec: StoreSpec, shape: Shape): (task: TaskContext, node: Node) => View {
  return (task, node) => {
    const series = sharedSeries(task, spec)
    const clock = task.time.clock(node)
    const idOf = idMaker(spec.key)
    return window => {
      const { key, start, end } = window as Windowed<unknown>
      const items = series.of(idOf(key), clock.expiryMs)
      return items.findLast(item => shape.startOf(item) === start && shape.endOf(item) === end) ?? null
    }
  }
}

/**
 * The code that sliding windows and session windows share. For both kinds, the bounds of a window depend on
 * the records of its key. Emits either each update of a window or only the window's final result.
 */
export class KeyedWindows {
  readonly clock: StepClock
  /** Windows that ended before this time have been emitted. */
  readonly #closed: { value: number }
  #closedAtStartMs: number
  readonly series: SeriesStore
  readonly #task: TaskContext
  readonly #next: Handler
  readonly #node: Node
  readonly #shape: Shape
  readonly #idOf: (key: unknown) => Id
  readonly #spec: StoreSpec
  /** The time between the end of a window and its closing. */
  readonly #delayMs: number
  /** The open windows by their end. It also names windows that have since been merged into others. */
  readonly #queue: DueQueue<ItemName> | null = null
  readonly #heard: () => void = () => {}

  constructor(
    task: TaskContext,
    spec: StoreSpec,
    windows: WindowSpec,
    node: Node,
    next: Handler,
    shape: Shape,
  ) {
    this.#task = task
    this.#next = next
    this.#node = node
    this.#shape = shape
    this.#idOf = idMaker(spec.key)
    this.clock = task.time.clock(node)
    this.#closed = task.note(`${spec.name} closed`)
    this.#closedAtStartMs = this.#closed.value
    this.series = sharedSeries(task, spec)
    this.#spec = spec
    const { clock } = this
    const { type, sizeMs, graceMs, idleMs } = windows
    this.#delayMs = graceMs + (type === 'session' ? sizeMs : 0)
    task.onFlush(() => this.series.flush(clock.expiryMs))
    if (windows.emit !== 'close') return
    const fromMs = Math.max(this.#closed.value, clock.expiryMs - spec.retentionMs + 1)
    this.#queue = new DueQueue({ scan: ({ atMs }, untilMs) => this.#endingFrom(atMs, untilMs) }, fromMs)
    clock.onAdvance(() => this.close())
    clock.holdOutput(nowMs => nowMs - graceMs - sizeMs)
    clock.closeAt(timestampMs => timestampMs + sizeMs + graceMs + 1)
    clock.onReturn(() => this.#reopen())
    task.time.onEnd(node, { isFinal: true, emitNext: () => this.#closeNext() })
    this.#heard = advanceWhenIdle(task, idleMs, node, () => this.close())
  }

  /** Windows that ended before this time take no more records, even if a deployment has raised their grace. */
  get closedMs(): number {
    const dueMs = this.clock.nowMs - this.#delayMs
    return this.#queue === null ? dueMs : Math.max(dueMs, Math.min(this.#closed.value, this.#closedAtStartMs))
  }

  *#endingFrom(endMs: number, untilMs: () => number) {
    const lengthMs = this.#shape.endOf({ timeMs: 0, tail: 0 })
    for (const { id, timeMs, tail } of this.series.scan(endMs - lengthMs, untilMs))
      yield this.#dueOf({ id, timeMs, tail })
  }

  #dueOf(window: ItemName) {
    const name = timeId(this.#shape.startOf(window)) + window.id
    return { atMs: this.#shape.endOf(window), name, what: window }
  }

  /** Forgets the windows that were emitted by a tentative time, and had only records from the future. */
  #reopen(): void {
    const fromMs = this.clock.nowMs - this.#delayMs
    const closedMs = this.#closed.value
    const emitted = this.#endingFrom(fromMs, () => closedMs).filter(({ atMs }) => atMs < closedMs)
    for (const { what: window } of emitted.toArray()) {
      const item = this.series.find(window)
      if (item !== undefined) this.series.remove(window.id, item)
      this.#task.warn(reopenedWarning(this.#node.name))
    }
    this.#closed.value = Math.min(closedMs, fromMs)
    this.#closedAtStartMs = Math.min(this.#closedAtStartMs, fromMs)
  }

  /** Called first for each record: returns the id of its key, advances the time, and emits what is due. */
  begin(key: unknown, timestampMs: number): Id {
    this.clock.observe(timestampMs)
    this.#heard()
    this.close()
    return this.#idOf(key)
  }

  add(id: Id, key: unknown, item: Item): void {
    this.series.add(id, item)
    if (this.#queue !== null) {
      const { atMs, name, what } = this.#dueOf({ id, timeMs: item.timeMs, tail: item.tail })
      this.#queue.push(atMs, name, what)
    }
    this.#tell(key, item, item.value, null)
  }

  change(id: Id, key: unknown, item: Item, value: unknown, timestampMs: number): void {
    const old = item.value
    item.value = value
    item.timestampMs = timestampMs
    this.series.changed(id, item)
    this.#tell(key, item, value, old)
  }

  /** Deletes a window that was merged into another. */
  remove(id: Id, key: unknown, item: Item): void {
    this.series.remove(id, item)
    this.#tell(key, item, null, item.value)
  }

  /** Closes the open windows that end first, and returns whether there were any. */
  #closeNext(): boolean {
    const { first } = this.#queue!
    if (first !== undefined) this.close(first.atMs + 1)
    return first !== undefined
  }

  /** Emits the windows that ended before `closedMs`. */
  close(closedMs = this.closedMs): void {
    if (this.#queue === null) return
    if (closedMs > this.#closed.value) this.#closed.value = closedMs
    let last: ItemName | undefined
    for (let due = this.#queue.take(closedMs); due !== undefined; due = this.#queue.take(closedMs)) {
      // A session that has taken a record without growing is in the queue twice.
      if (due.id === last?.id && due.timeMs === last.timeMs && due.tail === last.tail) continue
      last = due
      const item = this.series.find(due)
      if (item === undefined) continue
      const window = this.#windowOf(keyOf(this.#spec.key, due.id), item)
      forwardDue(this.#task, this.#next, item.timestampMs, window, item.value, null)
      this.series.trim()
    }
  }

  #tell(key: unknown, item: Item, value: unknown, old: unknown): void {
    if (this.#queue !== null) return
    const replaced = this.#node.sendsOld ? old : null
    forwardAt(this.#task, this.#next, item.timestampMs, this.#windowOf(key, item), value, replaced)
  }

  #windowOf(key: unknown, item: Item): Windowed<unknown> {
    return { key, start: this.#shape.startOf(item), end: this.#shape.endOf(item) }
  }
}
