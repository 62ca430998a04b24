import { idMaker } from '../state/rows.ts'
import type { StatisticName, StoreSpec } from '../state/store-spec.ts'
import type { Operator, TaskContext } from '../step.ts'
import { forwardAt, sharedRows, storeView } from './table.ts'

/** Functions that combine values into an aggregate. They must not mutate their arguments. */
export interface Folding {
  /** Returns the result for a first value. */
  first(value: unknown, key: unknown): unknown
  add(result: unknown, value: unknown, key: unknown): unknown
  /** Removes a value that was added. Tables need it, because their rows change. */
  subtract?(result: unknown, value: unknown, key: unknown): unknown
  /** Merges the results of two sessions. */
  merge?(a: unknown, b: unknown, key: unknown): unknown
  /** Computes the result from the aggregate, if the two differ. */
  resultOf?: (aggregate: unknown) => unknown
  /** Set for a ready-made statistic. */
  statistic?: StatisticName | undefined
}

/**
 * In tests, aggregates are frozen, so that a function that mutates its argument throws instead of corrupting
 * the state.
 */
export function foldingIn(task: TaskContext, folding: Folding): Folding {
  if (!task.isStrict) return folding
  const { first, add, subtract, merge } = folding
  return {
    first: (value, key) => freeze(first(value, key)),
    add: (result, value, key) => freeze(add(result, value, key)),
    ...(subtract && { subtract: (result, value, key) => freeze(subtract(result, value, key)) }),
    ...(merge && { merge: (a, b, key) => freeze(merge(a, b, key)) }),
  }
}

function freeze(value: unknown): unknown {
  if (value === undefined) throw new TypeError('an aggregate must return its new result')
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || Object.isFrozen(value))
    return value
  for (const part of Object.values(value)) if (part !== undefined) freeze(part)
  return Object.freeze(value)
}

/** One result per key, over all records of a stream. */
export function aggregate(spec: StoreSpec, how: Folding): Operator {
  return {
    type: 'aggregate',
    stores: [spec],
    view: storeView(spec),
    build: (task, next, node) => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const folding = foldingIn(task, how)
      return [
        (key, value) => {
          if (key === null) return task.drop('no-key')
          if (value === null) return task.drop('no-value')
          const bucket = rows.bucket('')
          const id = idOf(key)
          const entry = rows.entry(bucket, id)
          const old = entry.value
          const result = old === null ? folding.first(value, key) : folding.add(old, value, key)
          const timestampMs = Math.max(task.at.timestampMs, entry.timestampMs)
          rows.set(bucket, id, entry, result, timestampMs)
          forwardAt(task, next, timestampMs, key, result, node.sendsOld ? old : null)
        },
      ]
    },
  }
}

/**
 * Aggregates a table's current rows into one result per key. When a row changes, its old value is subtracted
 * before its new value is added.
 */
export function aggregateTable(spec: StoreSpec, how: Folding): Operator {
  return {
    type: 'aggregate',
    stores: [spec],
    view: storeView(spec),
    build: (task, next, node) => {
      const rows = sharedRows(task, spec)
      const idOf = idMaker(spec.key)
      const folding = foldingIn(task, how)
      return [
        (key, value, replaced) => {
          if (key === null) return task.drop('no-key')
          const bucket = rows.bucket('')
          const id = idOf(key)
          const entry = rows.entry(bucket, id)
          const old = entry.value
          let result = old
          if (replaced !== null && result !== null) result = folding.subtract!(result, replaced, key)
          if (value !== null)
            result = result === null ? folding.first(value, key) : folding.add(result, value, key)
          const timestampMs = Math.max(task.at.timestampMs, entry.timestampMs)
          rows.set(bucket, id, entry, result, timestampMs)
          forwardAt(task, next, timestampMs, key, result, node.sendsOld ? old : null)
        },
      ]
    },
  }
}
