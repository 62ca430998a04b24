import type { Windowed } from '../formats.ts'
import { type Id, timeId } from '../state/ids.ts'
import { idMaker, keyOf } from '../state/rows.ts'
import { type Item, SeriesStore } from '../state/series.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { TaskContext } from '../task-context.ts'
import type { Handler, Node, View } from '../topology.ts'
import type { StepClock } from '../watermarks/step-clock.ts'
import type { WindowSpec } from '../windows.ts'
import { CloseQueue } from './close-queue.ts'
import { advanceWhenIdle } from './idle.ts'
import { forwardAt, forwardDue } from './table.ts'

/** Reads the bounds of a window from a store's item. */
interface Shape {
  startOf(item: Item): number
  endOf(item: Item): number
}

const seriesOf = new WeakMap<TaskContext, Map<string, SeriesStore>>()

/** The windows of a store, shared between the steps that write them and those that look them up. */
export function sharedSeries(task: TaskContext, spec: StoreSpec): SeriesStore {
  const byName = seriesOf.get(task) ?? new Map<string, SeriesStore>()
  seriesOf.set(task, byName)
  const known = byName.get(spec.name)
  if (known !== undefined) return known
  const series = new SeriesStore(task.store(spec))
  const time = task.note(`${spec.name} time`)
  task.onFlush(() => series.flush(time.value))
  byName.set(spec.name, series)
  return series
}

export function windowView(spec: StoreSpec, shape: Shape): (task: TaskContext) => View {
  return task => {
    const series = sharedSeries(task, spec)
    const time = task.note(`${spec.name} time`)
    const idOf = idMaker(spec.key)
    return window => {
      const { key, start, end } = window as Windowed<unknown>
      const items = series.of(idOf(key), time.value)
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
  readonly series: SeriesStore
  readonly #task: TaskContext
  readonly #next: Handler
  readonly #node: Node
  readonly #shape: Shape
  readonly #idOf: (key: unknown) => Id
  readonly #queue: CloseQueue<{ key: unknown; item: Item }> | null
  /** Windows that were merged into another before they closed. */
  readonly #merged = new WeakSet<Item>()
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
    this.clock = task.clock(node)
    this.#closed = task.note(`${spec.name} closed`)
    this.series = sharedSeries(task, spec)
    this.#queue = windows.emit === 'close' ? new CloseQueue() : null
    if (this.#queue === null) return
    const isOpen = (item: Item) => shape.endOf(item) >= this.#closed.value
    for (const { id, item } of this.series.hold(this.clock.nowMs, isOpen))
      this.#queue.push(shape.endOf(item), timeId(shape.startOf(item)) + id, {
        item,
        key: keyOf(spec.key, id),
      })
    const { clock } = this
    const { type, sizeMs, graceMs, idleMs } = windows
    const gapMs = type === 'session' ? sizeMs : 0
    clock.onAdvance(() => this.close(clock.nowMs - graceMs - gapMs))
    clock.holdOutput(nowMs => nowMs - graceMs - sizeMs)
    this.#heard = advanceWhenIdle(task, idleMs, clock, () => this.close(clock.newestMs - graceMs))
  }

  /** Called first for each record: returns the id of its key and advances the time. */
  begin(key: unknown, timestampMs: number): Id {
    this.clock.observe(timestampMs)
    this.#heard()
    return this.#idOf(key)
  }

  add(id: Id, key: unknown, item: Item): void {
    this.series.add(id, item)
    this.#queue?.push(this.#shape.endOf(item), timeId(this.#shape.startOf(item)) + id, { key, item })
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
    this.#merged.add(item)
    this.series.remove(id, item)
    this.#tell(key, item, null, item.value)
  }

  /** Emits the windows that ended before `closedMs`. */
  close(closedMs: number): void {
    if (this.#queue === null) return
    if (closedMs > this.#closed.value) this.#closed.value = closedMs
    for (let due = this.#queue.take(closedMs); due !== undefined; due = this.#queue.take(closedMs)) {
      const { key, item } = due
      if (this.#merged.has(item)) continue
      forwardDue(this.#task, this.#next, item.timestampMs, this.#windowOf(key, item), item.value, null)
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
