import type { Windowed } from '../formats.ts'
import type { Handler, Node, Operator, Row, TaskContext, View } from '../step.ts'
import type { JoinKind } from './stream-join.ts'
import { forwardAt } from './table.ts'
import { goneNoteOf, hasExtendedGrace } from './window-retention.ts'

type Combine = (left: unknown, right: unknown, key: unknown) => unknown

/** The way in which a join finds the row of a record. */
export interface Lookup {
  /** The stores and other services that it needs from the join's task. */
  readonly traits: Pick<Operator, 'stores' | 'time' | 'watches' | 'usesSourcePositions'>
  /** `onChange` gets the table's changes, and `watchers` get the results of the watched nodes. */
  open(task: TaskContext, node: Node): { rows: View; onChange?: Handler; watchers?: readonly Handler[] }
}

/**
 * Joins each record of a stream with a row of a table. The first input is the stream and the second is the table;
 * table updates produce no results.
 */
export function joinTable(kind: 'inner' | 'left', combine: Combine, lookup: Lookup): Operator {
  return {
    type: `${kind} join with table`,
    looksUpTable: true,
    ...lookup.traits,
    build: (task, next, node) => {
      const { rows, onChange = () => {}, watchers = [] } = lookup.open(task, node)
      return [lookUp(kind, rows, combine, next, key => key, task), onChange, ...watchers]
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

/**
 * With the extended grace period, one side of a join can update a window that the other side no longer has. Returns a
 * test for the keys of such updates, whose results would replace the right ones.
 */
function partnerIsGone(task: TaskContext, { inputs }: Node, side: number): (key: unknown) => boolean {
  const isExtended = windowsBehind(inputs[side]!).some(step => hasExtendedGrace(step, task))
  const notes = isExtended ? windowsBehind(inputs[1 - side]!).map(step => task.note(goneNoteOf(step))) : []
  return key => notes.some(({ value }) => (key as Windowed<unknown>).start < value)
}

/** Returns the windowed aggregations from whose stores the rows of a table are computed. */
function windowsBehind(table: Node): Node[] {
  const { stores } = table.operator
  if (stores === undefined) return table.inputs.flatMap(windowsBehind)
  return stores[0]!.kind === 'window' ? [table] : []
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
      const isGone = [0, 1].map(side => partnerIsGone(task, node, side))
      const handler = (other: View, isLeft: boolean) => (key: unknown, value: unknown, old: unknown) => {
        if (key === null) return task.drop('no-key')
        const row = other(key)
        const side = isLeft ? 0 : 1
        if (row === null && isGone[side]!(key)) return task.time.dropLate(node, key, value, 1, side)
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
