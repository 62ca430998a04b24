import { validatorOf } from '@vivarium/kafka-client/internal'
import { idMaker, Rows } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import { type Handler, type Operator, outdated, type TaskContext, type View } from '../step.ts'
import { duePosition } from '../time/source-position.ts'
import { type Callback, holds } from './stateless.ts'

/** Forwards a result with its own timestamp. */
export function forwardAt(
  { at }: TaskContext,
  next: Handler,
  timestampMs: number,
  key: unknown,
  value: unknown,
  old: unknown,
): void {
  const saved = at.timestampMs
  at.timestampMs = timestampMs
  try {
    next(key, value, old)
  } finally {
    at.timestampMs = saved
  }
}

/**
 * Forwards a result that has become due, such as the result of a closed window. If forwarding throws, the
 * error is reported to the task, so that the other due results and the current record are still processed.
 */
export function forwardDue(
  task: TaskContext,
  next: Handler,
  timestampMs: number,
  key: unknown,
  value: unknown,
  old: unknown,
): void {
  const { at } = task
  const { sourcePosition } = at
  // The current record has not caused the result, although it may have advanced the time.
  at.sourcePosition = duePosition(task.partition)
  try {
    forwardAt(task, next, timestampMs, key, value, old)
  } catch (error) {
    task.fail(error)
  } finally {
    at.sourcePosition = sourcePosition
  }
}

const rowsOf = new WeakMap<TaskContext, Map<string, Rows>>()

/** The rows of a store, shared between the step that writes them and those that read them. */
export function sharedRows(task: TaskContext, spec: StoreSpec): Rows {
  const byName = rowsOf.get(task) ?? new Map<string, Rows>()
  rowsOf.set(task, byName)
  const known = byName.get(spec.name)
  if (known !== undefined) return known
  const rows = new Rows(task.store(spec), task.isStrict)
  task.onFlush(() => rows.flush())
  byName.set(spec.name, rows)
  return rows
}

export function storeView(spec: StoreSpec): (task: TaskContext) => View {
  return task => {
    const rows = sharedRows(task, spec)
    const bucket = () => rows.bucket('')
    const idOf = idMaker(spec.key)
    return key => {
      const entry = rows.entry(bucket(), idOf(key))
      return entry.value === null ? null : entry
    }
  }
}

/**
 * Stores the latest value of each key. This operator is the first step of every table that is read from a
 * topic or made from a stream.
 */
export function tableStore(spec: StoreSpec, type = 'table'): Operator {
  return {
    type,
    stores: [spec],
    view: storeView(spec),
    build: (task, next, node) => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      // JSON may read its own output differently: a schema converts it again, and 1e18 becomes a bigint.
      const keepsBytes =
        (spec.source ?? spec).isSourceTopic &&
        (spec.value.name === 'json' || validatorOf(spec.value) !== undefined)
      return [
        (key, value) => {
          if (key === null) return task.drop('no-key')
          const bucket = rows.bucket('')
          const id = idOf(key)
          const entry = rows.entry(bucket, id)
          const old = node.sendsOld ? entry.value : null
          const { timestampMs } = task.at
          if (keepsBytes) rows.setSerialized(bucket, id, entry, value, task.keep().origin.value, timestampMs)
          else rows.set(bucket, id, entry, value, timestampMs)
          next(key, value, old)
        },
      ]
    },
  }
}

/** Keeps the rows that satisfy the predicate, and deletes a row once it no longer does. */
export function tableFilter(test: Callback): Operator {
  return {
    type: 'filter',
    takesOutdated: true,
    build: ({ at }, next, node) => {
      const pass = (key: unknown, value: unknown) =>
        value !== null && holds(test(value, key, at)) ? value : null
      return [
        (key, value, old) => {
          const newValue = pass(key, value)
          if (old === outdated) return next(key, newValue, old)
          const oldValue = node.sendsOld ? pass(key, old) : null
          // The row was not forwarded before, so there is nothing to delete.
          if (node.sendsOld && newValue === null && oldValue === null) return
          next(key, newValue, oldValue)
        },
      ]
    },
    view: (task, node) => {
      const parent = task.view(node.inputs[0]!)
      return (key, atMs) => {
        const row = parent(key, atMs)
        return row !== null && test(row.value, key, task.at) ? row : null
      }
    },
  }
}

export function tableMap(change: Callback): Operator {
  return {
    type: 'mapValues',
    takesOutdated: true,
    build: ({ at }, next, node) => {
      const apply = (key: unknown, value: unknown) => (value === null ? null : change(value, key, at))
      const changeOld = (key: unknown, old: unknown) =>
        old === outdated ? old : node.sendsOld ? apply(key, old) : null
      return [(key, value, old) => next(key, apply(key, value), changeOld(key, old))]
    },
    view: (task, node) => {
      const parent = task.view(node.inputs[0]!)
      return (key, atMs) => {
        const row = parent(key, atMs)
        return row === null ? null : { value: change(row.value, key, task.at), timestampMs: row.timestampMs }
      }
    },
  }
}

/** A table's changes as a stream of its new values. */
export const toStream: Operator = {
  type: 'toStream',
  takesOutdated: true,
  build: (_task, next) => [(key, value) => next(key, value, null)],
}
