import { type Format, int64, sessionKey, type Windowed, windowed } from '../formats.ts'
import { aggregate, aggregateTable, type Folding } from '../operators/aggregate.ts'
import { aggregateSessions } from '../operators/session.ts'
import { aggregateSliding } from '../operators/sliding.ts'
import { tableMap } from '../operators/table.ts'
import { aggregateWindows } from '../operators/window-aggregate.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Operator } from '../step.ts'
import {
  defaultGraceNotice,
  extendedGraceMs,
  type FixedWindowSpec,
  mayExtendGrace,
  type SessionSpec,
  type WindowSpec,
} from '../windows.ts'
import { checkArguments } from './arguments.ts'
import { type Flow, plainJson, valueFormat } from './builder.ts'
import { Cogrouped } from './cogrouped.ts'
import { sortIfJoined } from './event-order.ts'
import { type ExpiryOptions, expiring } from './expiry.ts'
import { lateStream } from './late.ts'
import { repartitionIfNeeded } from './repartition.ts'
import { nameOfStatistic, type Statistic } from './statistics.ts'
import type { Stream } from './stream.ts'
import type { Table } from './table.ts'

export interface Aggregation<K, V, R> {
  start: () => R
  /** Returns a new aggregate; must not mutate the one it receives. */
  add: (result: R, value: V, key: K) => R
  /** Format of the aggregates; JSON by default. */
  value?: Format<R>
}

export interface SessionAggregation<K, V, R> extends Aggregation<K, V, R> {
  /** Combines the aggregates of two sessions that merge. */
  merge: (a: R, b: R, key: K) => R
}

export interface TableAggregation<K, V, R> extends Aggregation<K, V, R> {
  /** Removes the effect of a row that was changed or deleted. */
  subtract: (result: R, value: V, key: K) => R
}

/** Records of a stream, grouped by key. Each aggregation can expire the rows of keys that are no longer used. */
export class Grouped<K, V> {
  /** For use by downstream steps. */
  readonly flow: Flow
  declare readonly types: { key: K; value: V }

  constructor(flow: Flow) {
    this.flow = flow
  }

  /**
   * Counts the records of each key.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example orders.groupByKey().count('order-counts')
   */
  count(name: string, expiry: ExpiryOptions): Table<K, number>
  count(name: string): Table<K, number, never>
  count(name: string, expiry?: ExpiryOptions): Table<K, number> {
    checkArguments('count', { name })
    return this.#aggregate(name, counting, int64, expiry)
  }

  /**
   * Combines each new record of a key with the aggregate so far. `combine` must not mutate its arguments.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example orders.groupByKey().reduce('largest', (a, b) => (b.amount > a.amount ? b : a))
   */
  reduce(name: string, combine: (result: V, value: V, key: K) => V, expiry: ExpiryOptions): Table<K, V>
  reduce(name: string, combine: (result: V, value: V, key: K) => V): Table<K, V, never>
  reduce(name: string, combine: (result: V, value: V, key: K) => V, expiry?: ExpiryOptions): Table<K, V> {
    checkArguments('reduce', { name, combine })
    return this.#aggregate(name, reducing(combine), valueFormat(this.flow, name) as Format<V>, expiry)
  }

  /**
   * Folds the records of each key into an aggregate, which may have a different type than the records.
   * `sum`, `mean`, `min`, `max`, `top`, `distinctCount` and `percentiles` are ready-made aggregations.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example
   * orders.groupByKey().aggregate('totals', { start: () => 0, add: (sum, order) => sum + order.amount })
   */
  aggregate<R>(
    name: string,
    aggregation: Aggregation<K, V, R> | Statistic<V, R>,
    expiry: ExpiryOptions,
  ): Table<K, R>
  aggregate<R>(name: string, aggregation: Aggregation<K, V, R> | Statistic<V, R>): Table<K, R, never>
  aggregate<R>(
    name: string,
    aggregation: Aggregation<K, V, R> | Statistic<V, R>,
    expiry?: ExpiryOptions,
  ): Table<K, R> {
    if (isStatistic(aggregation))
      return this.#aggregate(name, computing(name, aggregation), undefined, expiry)
    checkArguments('aggregate', { name }, requiredOf(aggregation))
    return this.#aggregate(name, folding(aggregation), aggregation.value, expiry)
  }

  /**
   * Starts an aggregate to which other streams can contribute.
   *
   * @example
   * orders
   *   .groupByKey()
   *   .cogroup({ start: () => 0, add: (balance, order) => balance - order.amount })
   *   .with(payments.groupByKey(), (balance, payment) => balance + payment.amount)
   *   .aggregate('balances')
   */
  cogroup<R>(aggregation: Aggregation<K, V, R>): Cogrouped<K, R> {
    checkArguments('cogroup', {}, requiredOf(aggregation))
    return new Cogrouped([{ flow: this.flow, add: aggregation.add }], aggregation)
  }

  /**
   * Aggregates per key and window instead of per key.
   *
   * @example orders.groupByKey().window(tumbling('1h')).count('hourly')
   */
  window(spec: SessionSpec): SessionGrouped<K, V>
  window(spec: FixedWindowSpec): WindowGrouped<K, V>
  window(spec: SessionSpec | FixedWindowSpec): WindowGrouped<K, V> | SessionGrouped<K, V> {
    checkArguments('window', { windows: spec })
    return spec.type === 'session' ? new SessionGrouped(this.flow, spec) : new WindowGrouped(this.flow, spec)
  }

  #aggregate<R>(
    name: string,
    how: Folding,
    value: Format<R> | undefined,
    expiry: ExpiryOptions | undefined,
  ): Table<K, R> {
    const operator = (spec: StoreSpec, _: Folding, input: Flow) =>
      expiring(input, name, aggregate(spec, how), expiry)
    return aggregated(this.flow, name, value, how, operator)
  }
}

/** Records grouped by key and by tumbling, hopping or sliding windows. */
export class WindowGrouped<K, V> {
  readonly #flow: Flow
  readonly #windows: WindowSpec
  readonly #aggregations: string[] = []

  constructor(flow: Flow, windows: WindowSpec) {
    this.#flow = flow
    this.#windows = windows
  }

  /** Counts the records of each key in each window. */
  count(name: string): Table<Windowed<K>, number, never> {
    checkArguments('count', { name })
    return this.#aggregate(name, counting, int64)
  }

  /** Like `Grouped.reduce`, but with a separate result for each window. */
  reduce(name: string, combine: (result: V, value: V, key: K) => V): Table<Windowed<K>, V, never> {
    checkArguments('reduce', { name, combine })
    return this.#aggregate(name, reducing(combine), valueFormat(this.#flow, name) as Format<V>)
  }

  /** Like `Grouped.aggregate`, but with a separate aggregate for each window. */
  aggregate<R>(
    name: string,
    aggregation: Aggregation<K, V, R> | Statistic<V, R>,
  ): Table<Windowed<K>, R, never> {
    if (isStatistic(aggregation)) return this.#aggregate(name, computing(name, aggregation), undefined)
    checkArguments('aggregate', { name }, requiredOf(aggregation))
    return this.#aggregate(name, folding(aggregation), aggregation.value)
  }

  /**
   * Returns the records that the aggregation `name` drops as late, with their timestamps and headers. A record
   * appears once if it has missed any of its hopping windows, or all of its sliding windows.
   *
   * @throws {TypeError} If `name` is not an aggregation of this object.
   * @example
   * const hours = orders.groupByKey().window(tumbling('1h', { grace: '5m' }))
   * hours.count('hourly')
   * hours.late('hourly').to(topic('late-orders', { value: json<Order>() }))
   */
  late(name: string): Stream<K, V> {
    return lateStream(this.#flow, this.#aggregations, name)
  }

  #aggregate<R>(name: string, how: Folding, value: Format<R> | undefined): Table<Windowed<K>, R, never> {
    this.#aggregations.push(name)
    return aggregatedByWindow(this.#flow, this.#windows, name, value, how)
  }
}

/** Records grouped by key and session. Rows disappear when sessions are merged. */
export class SessionGrouped<K, V> {
  readonly #flow: Flow
  readonly #windows: WindowSpec
  readonly #aggregations: string[] = []

  constructor(flow: Flow, windows: WindowSpec) {
    this.#flow = flow
    this.#windows = windows
  }

  /** Counts the records of each key in each session. */
  count(name: string): Table<Windowed<K>, number> {
    checkArguments('count', { name })
    return this.#aggregate(name, { ...counting, merge: (a, b) => (a as number) + (b as number) }, int64)
  }

  /** Like `Grouped.reduce`, but per session. `combine` also combines the results of sessions that merge. */
  reduce(name: string, combine: (result: V, value: V, key: K) => V): Table<Windowed<K>, V> {
    checkArguments('reduce', { name, combine })
    const how = reducing(combine)
    return this.#aggregate(name, { ...how, merge: how.add }, valueFormat(this.#flow, name) as Format<V>)
  }

  /**
   * Folds the records of each session into an aggregate. When a record connects two sessions, `merge`
   * combines their aggregates.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example
   * orders.groupByKey().window(session('30m')).aggregate('visit-totals', {
   *   start: () => 0,
   *   add: (sum, order) => sum + order.amount,
   *   merge: (a, b) => a + b,
   * })
   */
  aggregate<R>(
    name: string,
    aggregation: SessionAggregation<K, V, R> | Statistic<V, R>,
  ): Table<Windowed<K>, R> {
    if (isStatistic(aggregation)) return this.#aggregate(name, computing(name, aggregation), undefined)
    checkArguments('aggregate', { name }, { ...requiredOf(aggregation), merge: aggregation?.merge })
    const merge = aggregation.merge as Folding['merge'] & {}
    return this.#aggregate(name, { ...folding(aggregation), merge }, aggregation.value)
  }

  /** Like `WindowGrouped.late`: returns the records that arrive after their session has closed. */
  late(name: string): Stream<K, V> {
    return lateStream(this.#flow, this.#aggregations, name)
  }

  #aggregate<R>(name: string, how: Folding, value: Format<R> | undefined): Table<Windowed<K>, R> {
    this.#aggregations.push(name)
    return aggregatedByWindow(this.#flow, this.#windows, name, value, how)
  }
}

/** Rows of a table, grouped by new keys. */
export class GroupedTable<K, V> {
  readonly #flow: Flow

  constructor(flow: Flow) {
    this.#flow = flow
  }

  /** Counts the rows in each group. The count decreases when a row is deleted or moves to another group. */
  count(name: string): Table<K, number, never> {
    checkArguments('count', { name })
    return this.#aggregate(name, { ...counting, subtract: result => (result as number) - 1 }, int64)
  }

  /**
   * Aggregates the rows of each group. When a row changes, `subtract` removes its old value from the
   * aggregate, and `add` adds its new value.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example
   * customers.groupBy(row => [row.country, row.credit]).aggregate('credit', {
   *   start: () => 0,
   *   add: (sum, credit) => sum + credit,
   *   subtract: (sum, credit) => sum - credit,
   * })
   */
  aggregate<R>(name: string, aggregation: TableAggregation<K, V, R>): Table<K, R, never> {
    checkArguments('aggregate', { name }, { ...requiredOf(aggregation), subtract: aggregation?.subtract })
    const subtract = aggregation.subtract as Folding['subtract'] & {}
    return this.#aggregate(name, { ...folding(aggregation), subtract }, aggregation.value)
  }

  /**
   * Like `aggregate`, but starts with the value of the group's first row.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example
   * customers
   *   .groupBy(row => [row.country, row.credit])
   *   .reduce('credit', { add: (sum, credit) => sum + credit, subtract: (sum, credit) => sum - credit })
   */
  reduce(
    name: string,
    combine: { add: (result: V, value: V, key: K) => V; subtract: (result: V, value: V, key: K) => V },
  ): Table<K, V, never> {
    checkArguments('reduce', { name }, { add: combine?.add, subtract: combine?.subtract })
    const subtract = combine.subtract as Folding['subtract'] & {}
    return this.#aggregate(
      name,
      { ...reducing(combine.add), subtract },
      valueFormat(this.#flow, name) as Format<V>,
    )
  }

  #aggregate<R>(name: string, how: Folding, value: Format<R> | undefined): Table<K, R, never> {
    return aggregated(this.#flow, name, value, how, aggregateTable, { isChange: true })
  }
}

function aggregated<K, R>(
  from: Flow,
  name: string,
  value: Format<R> | undefined,
  how: Folding,
  operator: (spec: StoreSpec, how: Folding, input: Flow) => Operator,
  options?: { isChange: boolean },
): Table<K, R, never> {
  const { builder } = from
  const flow = repartitionIfNeeded(from, builder.claim(name), options)
  const spec = builder.store(name, 'key-value', flow.key!, (value ?? plainJson) as Format<unknown>, {
    resultOf: how.resultOf,
    contents: { statistic: how.statistic },
  })
  const node = builder.add(operator(spec, how, flow), [flow.node], { name })
  // The changes of a table must stay in their order, or a row could be subtracted before it was added.
  if (!options?.isChange) sortIfJoined(node, flow)
  return tableOfResults({ ...flow, node }, spec)
}

/** The table of an aggregation. For a statistic, later steps see its results instead of its state. */
function tableOfResults<K, R, Deleted extends null>(flow: Flow, spec: StoreSpec): Table<K, R, Deleted> {
  const { builder, node } = flow
  if (spec.resultOf === undefined) return builder.create.table({ ...flow, value: spec.value }, spec)
  const results = builder.add(tableMap(spec.resultOf), [node], { name: `${spec.name}-results` })
  return builder.create.table({ ...flow, node: results, value: null }, spec)
}

function layoutOf({ type, sizeMs, advanceMs }: WindowSpec): string {
  if (type === 'session') return `sessions with a gap of ${sizeMs} ms`
  if (type === 'sliding') return `sliding windows of ${sizeMs} ms`
  return `windows of ${sizeMs} ms${advanceMs === sizeMs ? '' : ` every ${advanceMs} ms`}`
}

const windowOperators = { window: aggregateWindows, series: aggregateSliding, session: aggregateSessions }

function aggregatedByWindow<K, R, Deleted extends null>(
  from: Flow,
  windows: WindowSpec,
  name: string,
  value: Format<R> | undefined,
  how: Folding,
): Table<Windowed<K>, R, Deleted> {
  const { builder } = from
  const { type, sizeMs, advanceMs, retentionMs } = windows
  if (windows.emit === 'close' && windows.hasDefaultGrace) builder.notices.add(defaultGraceNotice)
  const flow = repartitionIfNeeded(from, builder.claim(name))
  const kind = type === 'session' ? 'session' : type === 'sliding' ? 'series' : 'window'
  const spec = builder.store(name, kind, flow.key!, (value ?? plainJson) as Format<unknown>, {
    // A late record may still extend or merge a window that ended before all open ones.
    retentionMs: kind === 'window' ? retentionMs : retentionMs + 2 * sizeMs + 2,
    ...(mayExtendGrace(windows) && { extendedRetentionMs: Math.max(retentionMs, sizeMs + extendedGraceMs) }),
    sizeMs,
    advanceMs,
    resultOf: how.resultOf,
    contents: { layout: layoutOf(windows), statistic: how.statistic },
  })
  const node = builder.add(windowOperators[kind](spec, windows, how), [flow.node], { name })
  const key = (kind === 'session' ? sessionKey(flow.key!) : windowed(flow.key!, sizeMs)) as Format<unknown>
  return tableOfResults({ ...flow, node, key }, spec)
}

/**
 * Extracts the required `start` and `add` fields for validation. `aggregation` is undefined if a JavaScript
 * caller has omitted it.
 */
function requiredOf(aggregation: { start: unknown; add: unknown } | undefined) {
  if (aggregation !== undefined && isStatistic(aggregation))
    throw new TypeError(
      'a statistic such as sum() aggregates one stream; for a table or a cogroup, give { start, add }',
    )
  return { start: aggregation?.start, add: aggregation?.add }
}

const counting: Folding = { first: () => 1, add: result => (result as number) + 1 }

function folding<K, V, R>({ start, add }: Aggregation<K, V, R>): Folding {
  return {
    first: (value, key) => add(start(), value as V, key as K),
    add: (result, value, key) => add(result as R, value as V, key as K),
  }
}

function isStatistic<V, R>(aggregation: object | Statistic<V, R>): aggregation is Statistic<V, R> {
  return typeof aggregation === 'object' && aggregation !== null && 'stateOf' in aggregation
}

function computing<V, R>(name: string, statistic: Statistic<V, R>): Folding {
  checkArguments('aggregate', { name, statistic })
  return {
    first: value => statistic.stateOf(value as V),
    add: (state, value) => statistic.combine(state, statistic.stateOf(value as V)),
    merge: (a, b) => statistic.combine(a, b),
    resultOf: state => statistic.resultOf(state),
    statistic: nameOfStatistic(statistic),
  }
}

function reducing<K, V>(combine: (result: V, value: V, key: K) => V): Folding {
  return { first: value => value, add: (result, value, key) => combine(result as V, value as V, key as K) }
}
