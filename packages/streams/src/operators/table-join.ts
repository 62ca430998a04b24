import type { Id } from '../state/ids.ts'
import { idMaker } from '../state/rows.ts'
import { firstFrom, SeriesStore } from '../state/series.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Handler, Node, Operator, Row, TaskContext, View } from '../step.ts'
import { JoinDoubts } from './join-doubts.ts'
import type { JoinKind } from './stream-join.ts'
import { forwardAt } from './table.ts'

type Combine = (left: unknown, right: unknown, key: unknown) => unknown

/** The settings of a join whose table may be ahead of its stream. */
export interface TableAhead {
  /** The store for the rows that the table has replaced. */
  readonly replaced: StoreSpec
  /** Whether a repartition mixes the table's changes, and no step sorts them again. */
  readonly isUnsorted: boolean
}

/**
 * Joins each record of a stream with a row of a table. For a versioned table, it uses the row as of the
 * record's timestamp. The first input is the stream and the second is the table; table updates produce no
 * results.
 */
export function joinTable(kind: 'inner' | 'left', combine: Combine, ahead: TableAhead | null): Operator {
  return {
    type: `${kind} join with table`,
    looksUpTable: true,
    ...(ahead && { stores: [ahead.replaced], time: 'follows' }),
    build: (task, next, node) => {
      const { rows, onChange } =
        ahead === null
          ? { rows: task.view(node.inputs[1]!), onChange: () => {} }
          : earlierRows(task, node, ahead)
      return [lookUp(kind, rows, combine, next, key => key, task), onChange]
    },
  }
}

/**
 * Returns a view of the rows as they were at a record's time. It keeps each replaced row under the time of the
 * change, until the stream's watermark has passed. The creation of a key is not noted, so a record that is older
 * than its row finds the first version, as when last month's orders meet customers that were loaded today.
 */
function earlierRows(task: TaskContext, node: Node, ahead: TableAhead): { rows: View; onChange: Handler } {
  const spec = ahead.replaced
  const current = task.view(node.inputs[1]!)
  const changes = new SeriesStore(task.store(spec))
  const clock = task.clock(node)
  const idOf = idMaker(spec.key)
  const doubts = new JoinDoubts(task, node)
  task.onFlush(() => changes.flush(clock.expiryMs))
  const rowAt = (key: unknown, id: Id, atMs: number): Row | null => {
    const items = changes.of(id, clock.expiryMs)
    const change = items[firstFrom(items, atMs + 1)]
    if (change === undefined) return current(key, atMs)
    // The store does not say since when a replaced row was valid.
    return change.value === null ? null : { value: change.value, timestampMs: -1 }
  }
  return {
    rows: (key, atMs = 0) => {
      clock.observe(atMs)
      const id = idOf(key)
      const row = rowAt(key, id, atMs)
      doubts.check(id, atMs, row)
      return row
    },
    onChange: (key, value, old) => {
      if (key === null) return
      const id = idOf(key)
      const last = changes.of(id, clock.expiryMs).at(-1)
      // A row from a wrong clock must not stay hidden until that time.
      const timestampMs = clock.plausible(task.at.timestampMs)
      if (last === undefined && old === null && value !== null) doubts.noteCreation(id, timestampMs)
      if (ahead.isUnsorted) doubts.noteChange(id, task.inputTimeMs, Math.max(timestampMs, last?.timeMs ?? -1))
      // A change that is not later than the one before it takes that one's place in time.
      if (last === undefined ? old !== null : timestampMs > last.timeMs)
        changes.add(id, { timeMs: timestampMs, tail: 0, value: old, timestampMs })
    },
  }
}

/** Joins each record with a row of a global table, whose key is computed from the record. */
export function joinGlobalTable(
  kind: 'inner' | 'left',
  select: (value: unknown, key: unknown) => unknown,
  combine: Combine,
): Operator {
  return {
    type: `${kind} join with global table`,
    looksUpTable: true,
    build: (task, next, node) => {
      const rows = task.view(node.inputs[1]!)
      return [lookUp(kind, rows, combine, next, (key, value) => select(value, key), task), () => {}]
    },
  }
}

function lookUp(
  kind: 'inner' | 'left',
  rows: View,
  combine: Combine,
  next: (key: unknown, value: unknown, old: unknown) => void,
  keyOf: (key: unknown, value: unknown) => unknown,
  task: TaskContext,
) {
  return (key: unknown, value: unknown) => {
    if (value === null) return task.drop('no-value')
    const wanted = keyOf(key, value)
    const row = wanted === null || wanted === undefined ? null : rows(wanted, task.at.timestampMs)
    if (row !== null || kind === 'left') next(key, combine(value, row?.value ?? null, key), null)
    else if (wanted === null || wanted === undefined) task.drop('no-key')
  }
}

/** Joins the rows of two tables that have the same key. A change on either side updates the result. */
export function joinTables(kind: JoinKind, combine: Combine): Operator {
  const result = (left: unknown, right: unknown, key: unknown) => {
    if (left === null && (kind !== 'outer' || right === null)) return null
    if (right === null && kind === 'inner') return null
    return combine(left, right, key)
  }
  return {
    type: `${kind} join of tables`,
    joinsTables: true,
    build: (task, next, node) => {
      const [left, right] = node.inputs.map(input => task.view(input)) as [View, View]
      const handler = (other: View, isLeft: boolean) => (key: unknown, value: unknown, old: unknown) => {
        if (key === null) return task.drop('no-key')
        const row = other(key)
        const needsOther = kind === 'inner' || (kind === 'left' && !isLeft)
        if (row === null && (needsOther || (value === null && old === null))) return
        const pair = (own: unknown) =>
          isLeft ? result(own, row?.value ?? null, key) : result(row?.value ?? null, own, key)
        const timestampMs = Math.max(task.at.timestampMs, row?.timestampMs ?? -1)
        forwardAt(task, next, timestampMs, key, pair(value), node.sendsOld ? pair(old) : null)
      }
      return [handler(right, true), handler(left, false)]
    },
    view: (task, node) => {
      const [left, right] = node.inputs.map(input => task.view(input)) as [View, View]
      return (key): Row | null => {
        const [a, b] = [left(key), right(key)]
        const value = result(a?.value ?? null, b?.value ?? null, key)
        const timestampMs = Math.max(a?.timestampMs ?? -1, b?.timestampMs ?? -1)
        return value === null ? null : { value, timestampMs }
      }
    },
  }
}
