// The ready-made aggregations. Each turns a record into a state, and combines two states. Combining is
// commutative and associative, so the aggregations work in every kind of window and in any order of records.
import { inspect } from 'node:util'
import { setOf, sizeOf, union } from '../sketches/distinct-sketch.ts'
import { mergeSketches, percentileOf, sketchOf } from '../sketches/quantile-sketch.ts'
import { mergeRankings, type Ranking } from '../sketches/ranking.ts'
import type { StatisticName } from '../state/store-spec.ts'
import { checkArguments } from './arguments.ts'

/**
 * An aggregation of values of type `V` into a result of type `R`, for `aggregate`. Its state, of type `S`, is
 * stored as JSON. Its functions must not mutate their arguments.
 */
export interface Statistic<V, R, S = unknown> {
  /** Returns the state for a single value. */
  readonly stateOf: (value: V) => S
  combine(a: S, b: S): S
  /** Returns the result that later steps and queries see. */
  resultOf(state: S): R
}

const maxTop = 10_000

/**
 * Counts records, for use in `summary`.
 *
 * @example orders.groupByKey().aggregate('sales', summary({ orders: count() }))
 */
export function count(): Statistic<unknown, number> {
  return sum(() => 1)
}

/**
 * Adds up a number of each record. Sums of integers are exact up to 2⁵³.
 *
 * @example orders.groupByKey().aggregate('revenue', sum(order => order.amount))
 */
export function sum<V>(select: (value: V) => number): Statistic<V, number> {
  return statistic<V, number, number>('sum', {
    stateOf: numberOf('sum', select),
    combine: (a, b) => a + b,
    resultOf: total => total,
  })
}

/**
 * The arithmetic mean of a number of each record.
 *
 * @example orders.groupByKey().aggregate('mean-amount', mean(order => order.amount))
 */
export function mean<V>(select: (value: V) => number): Statistic<V, number> {
  const number = numberOf('mean', select)
  return statistic('mean', {
    stateOf: (value: V) => ({ sum: number(value), count: 1 }),
    combine: (a, b) => ({ sum: a.sum + b.sum, count: a.count + b.count }),
    resultOf: state => state.sum / state.count,
  })
}

/**
 * The smallest of the records' numbers.
 *
 * @example orders.groupByKey().aggregate('smallest', min(order => order.amount))
 */
export function min<V>(select: (value: V) => number): Statistic<V, number> {
  return statistic('min', {
    stateOf: numberOf('min', select),
    combine: Math.min,
    resultOf: smallest => smallest,
  })
}

/**
 * The largest of the records' numbers. `top` gives the whole record.
 *
 * @example orders.groupByKey().aggregate('largest', max(order => order.amount))
 */
export function max<V>(select: (value: V) => number): Statistic<V, number> {
  return statistic('max', {
    stateOf: numberOf('max', select),
    combine: Math.max,
    resultOf: largest => largest,
  })
}

/**
 * The `n` records with the highest scores, highest first. Records with equal scores are ordered by their
 * JSON. As in SQL, `withTies` adds all further records that have the score of the last one.
 *
 * @throws {RangeError} If `n` is not a whole number from 1 to 10,000.
 * @example orders.groupByKey().aggregate('largest-orders', top(3, order => order.amount))
 */
export function top<V>(
  n: number,
  score: (value: V) => number,
  { withTies = false }: { withTies?: boolean } = {},
): Statistic<V, V[]> {
  if (!Number.isInteger(n) || n < 1 || n > maxTop)
    throw new RangeError(
      `top(n, score): 'n' must be a whole number from 1 to ${maxTop}, but is ${inspect(n)}`,
    )
  const scoreOf = numberOf('top', score)
  return statistic(`top ${n}`, {
    stateOf: (value: V): Ranking<V> => [{ score: scoreOf(value), value }],
    combine: (a, b) => mergeRankings(a, b, n, withTies),
    resultOf: ranking => ranking.map(({ value }) => value),
  })
}

/**
 * Counts distinct values. The count is exact up to 256. Beyond that, it is an estimate with a standard error
 * of 1.6 % (HyperLogLog), and the state stays at 4 KB.
 *
 * @example orders.groupByKey().aggregate('products', distinctCount(order => order.product))
 */
export function distinctCount<V>(select: (value: V) => string | number | bigint): Statistic<V, number> {
  checkArguments('distinctCount', { select })
  const stateOf = (value: V) => {
    const selected = select(value)
    if (!['string', 'number', 'bigint'].includes(typeof selected))
      throw unusable('distinctCount', 'a string or a number', selected)
    return setOf(`${selected}`)
  }
  return statistic('distinctCount', { stateOf, combine: union, resultOf: sizeOf })
}

/**
 * Estimates percentiles, as in `{ p50: 12, p99: 480 }`. Each is within 1 % of the exact value by the
 * nearest-rank method, which is SQL's `percentile_disc`. The percentiles 0 and 100 are exact.
 *
 * @throws {RangeError} If a percentage is not between 0 and 100.
 * @example orders.groupByKey().aggregate('amounts', percentiles([50, 99], order => order.amount))
 */
export function percentiles<V, const P extends number>(
  percentages: readonly P[],
  select: (value: V) => number,
): Statistic<V, Record<`p${P}`, number>> {
  const isPercentage = (percent: unknown) => typeof percent === 'number' && percent >= 0 && percent <= 100
  if (!Array.isArray(percentages) || percentages.length === 0 || !percentages.every(isPercentage))
    throw new RangeError(
      `percentiles(percentages, select): 'percentages' must list numbers from 0 to 100, such as [50, 99], but is ${inspect(percentages)}`,
    )
  const number = numberOf('percentiles', select)
  const fields = percentages.map(percent => [`p${percent}`, percent] as const)
  return statistic('percentiles', {
    stateOf: (value: V) => sketchOf(number(value)),
    combine: mergeSketches,
    resultOf: sketch => {
      const row: Record<string, number> = {}
      for (const [name, percent] of fields) row[name] = percentileOf(sketch, percent)
      return row as never
    },
  })
}

/**
 * Computes several statistics in one step, and gives their results as the fields of one row.
 *
 * @example
 * orders.groupByKey().aggregate('sales', summary({ orders: count(), revenue: sum(order => order.amount) }))
 */
export function summary<V, F extends Record<string, Statistic<never, unknown>>>(
  fields: F & Record<string, Statistic<V, unknown>>,
): Statistic<V, { [Name in keyof F]: ReturnType<F[Name]['resultOf']> }> {
  checkArguments('summary', { options: fields })
  const parts = Object.entries<Statistic<V, unknown>>(fields)
  for (const [, part] of parts) checkArguments('summary', {}, { statistic: part })
  // This runs up to three times for each record, and `Object.fromEntries` is several times as slow.
  const each = (compute: (part: Statistic<V, unknown>, name: string) => unknown) => {
    const row: Record<string, unknown> = {}
    for (const [name, part] of parts) row[name] = compute(part, name)
    return row
  }
  const fieldNames = Object.fromEntries(parts.map(([name, part]) => [name, nameOfStatistic(part) ?? null]))
  return statistic(fieldNames, {
    stateOf: (value: V) => each(part => part.stateOf(value)),
    combine: (a, b) => each((part, name) => part.combine(fieldOf(a, name), fieldOf(b, name))),
    resultOf: state => each((part, name) => part.resultOf(fieldOf(state, name))) as never,
  })
}

function fieldOf(state: Record<string, unknown>, name: string): unknown {
  if (state[name] !== undefined) return state[name]
  throw new TypeError(
    `a stored summary has no field '${name}'; to add a field, rename the step or reset the application`,
  )
}

const names = new WeakMap<object, StatisticName>()

/** Names a statistic. Infers the type of its state, and hides it. */
function statistic<V, R, S>(name: StatisticName, functions: Statistic<V, R, S>): Statistic<V, R> {
  names.set(functions, name)
  return functions
}

/** @internal Returns undefined for a statistic that the user has written. */
export function nameOfStatistic(functions: object): StatisticName | undefined {
  return names.get(functions)
}

/** Fails a record without a usable number, because a single NaN would spoil its key's result forever. */
function numberOf<V>(operation: string, select: (value: V) => number): (value: V) => number {
  checkArguments(operation, { select })
  return value => {
    const selected = select(value)
    if (!Number.isFinite(selected)) throw unusable(operation, 'a finite number', selected)
    return selected
  }
}

function unusable(operation: string, expected: string, selected: unknown): TypeError {
  const shown = inspect(selected, { depth: 0, maxStringLength: 50, maxArrayLength: 3 })
  return new TypeError(
    `${operation} needs ${expected}, but got ${shown}; convert it, or filter such records out`,
  )
}
