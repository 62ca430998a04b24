import { type Duration, toMs } from '../duration.ts'
import { bytes, type Format } from '../formats.ts'
import { rekey } from '../operators/changes.ts'
import {
  type ForeignJoin,
  handleResponses,
  respondToSubscribers,
  subscribe,
} from '../operators/foreign-join.ts'
import { optional } from '../operators/history.ts'
import { internalSource, source } from '../operators/stateless.ts'
import type { JoinKind } from '../operators/stream-join.ts'
import { heldFormat, suppress } from '../operators/suppress.ts'
import { tableFilter, tableMap, tableStore, toStream } from '../operators/table.ts'
import { joinTables } from '../operators/table-join.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Node, Operator } from '../step.ts'
import { checkArguments } from './arguments.ts'
import {
  type Builder,
  enableSendingOldValues,
  type Flow,
  plainJson,
  plainText,
  valueFormat,
} from './builder.ts'
import type { ExpiryOptions } from './expiry.ts'
import { GroupedTable } from './grouped.ts'
import { lateRecordsOf } from './late.ts'
import type { Stream } from './stream.ts'

export interface TableOptions extends Partial<ExpiryOptions> {
  /** How long the table keeps earlier versions of its rows. By default, it keeps only the latest. */
  history?: Duration
}

export function historyStore(
  builder: Builder,
  { name, key, value }: StoreSpec,
  history: Duration,
): StoreSpec {
  const retentionMs = toMs(history)
  if (retentionMs < 1) throw new RangeError(`the history of '${name}' must be 1 ms or longer`)
  return builder.store(`${name}-history`, 'session', key, optional(value), { retentionMs })
}

/**
 * A table, which holds the latest value of each key. The type parameter `Deleted` is `null` if rows can be
 * deleted, and otherwise `never`. The values of `toStream()` have the type `V | Deleted`.
 */
export class Table<K, V, Deleted extends null = null> {
  /** For use by downstream steps. */
  readonly flow: Flow
  /** The store that can be queried; null if the table is not materialized. */
  readonly store: StoreSpec | null
  declare readonly types: { key: K; value: V; deleted: Deleted }

  constructor(flow: Flow, store: StoreSpec | null) {
    this.flow = flow
    this.store = store
  }

  /**
   * Keeps the rows that satisfy `test`.
   *
   * @example customers.filter(customer => customer.country === 'FR')
   */
  filter<W extends V>(test: (value: V, key: K) => value is W): Table<K, W>
  filter(test: (value: V, key: K) => boolean): Table<K, V>
  filter(test: (value: V, key: K) => boolean): Table<K, V> {
    checkArguments('filter', { test })
    const filtered = this.#derive<V, null>(tableFilter(test), this.flow.value)
    // A filter that does not get a row's old value emits a tombstone for every update of a filtered-out row.
    // Kafka Streams emits these redundant tombstones only for source tables, so request old values for any
    // other table.
    if (isComputed(this.flow.node)) enableSendingOldValues(filtered.flow.node)
    return filtered
  }

  /**
   * Transforms the value of each row, and keeps its key.
   *
   * @example customers.mapValues(customer => customer.name, text)
   */
  mapValues<W>(change: (value: V, key: K) => W, format?: Format<W>): Table<K, W, Deleted> {
    checkArguments('mapValues', { change })
    return this.#derive(tableMap(change), (format ?? null) as Format<unknown> | null)
  }

  /**
   * Returns the table's changes as a stream. A deleted row becomes a record with a null value.
   *
   * @example totals.toStream().to(topic('totals', { value: float64 }))
   */
  toStream(): Stream<K, V | Deleted> {
    return this.flow.builder.create.stream({
      ...this.flow,
      node: this.flow.builder.add(toStream, [this.flow.node]),
    })
  }

  /**
   * Limits the rate of updates. After a row changes, its updates are buffered for `limit` of stream time, and
   * then only the latest value is emitted. For one result per window, use `emit: 'close'` instead.
   * - `maxRows`: if more rows than this are buffered, the oldest rows are emitted early.
   * - `idle`: if no input arrives for this long, time advances with the wall clock.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example totals.suppress('throttled-totals', '30s', { maxRows: 10_000 })
   */
  suppress(
    name: string,
    limit: Duration,
    { maxRows = Number.POSITIVE_INFINITY, idle }: { maxRows?: number; idle?: Duration } = {},
  ): Table<K, V, Deleted> {
    checkArguments('suppress', { name, limit })
    const { builder, node, key } = this.flow
    enableSendingOldValues(node)
    builder.claim(name)
    const value = heldFormat(valueFormat(this.flow, name)) as Format<unknown>
    const spec = builder.store(name, 'key-value', key ?? plainText, value, {
      contents: { layout: 'suppressed updates' },
    })
    const limits = { limitMs: toMs(limit), maxRows, idleMs: idle === undefined ? null : toMs(idle) }
    return new Table({ ...this.flow, node: builder.add(suppress(spec, limits), [node], { name }) }, null)
  }

  /**
   * Groups the rows by a new key, for an aggregation. `select` returns the new key and the value to
   * aggregate.
   *
   * @example customers.groupBy(customer => [customer.country, customer.name]).count('per-country')
   */
  groupBy<W>(select: (value: V, key: K) => readonly [string, W]): GroupedTable<string, W>
  groupBy<K2, W>(
    select: (value: V, key: K) => readonly [K2, W],
    formats: { key: Format<K2>; value?: Format<W> },
  ): GroupedTable<K2, W>
  groupBy<K2, W>(
    select: (value: V, key: K) => readonly [K2, W],
    formats: { key?: Format<K2>; value?: Format<W> } = {},
  ): GroupedTable<K2, W> {
    checkArguments('groupBy', { select })
    enableSendingOldValues(this.flow.node)
    const key = (formats.key ?? plainText) as Format<unknown>
    const node = this.flow.builder.add(rekey(select, key), [this.flow.node])
    const value = (formats.value ?? null) as Format<unknown> | null
    return new GroupedTable({ builder: this.flow.builder, node, key, value, isScattered: true })
  }

  /**
   * Inner join: joins the keys that both tables have.
   *
   * @example customers.join(totals, (customer, total) => ({ ...customer, total }))
   */
  join<W, R>(other: Table<K, W>, combine: (value: V, other: W, key: K) => R): Table<K, R> {
    return this.#join('inner', other, combine as never)
  }

  /**
   * Left join: joins all rows of this table, with null where the other table has no match.
   *
   * @example customers.leftJoin(totals, (customer, total) => ({ ...customer, total: total ?? 0 }))
   */
  leftJoin<W, R>(other: Table<K, W>, combine: (value: V, other: W | null, key: K) => R): Table<K, R> {
    return this.#join('left', other, combine as never)
  }

  /**
   * Outer join: joins all rows of either table, with null for the missing side.
   *
   * @example customers.outerJoin(totals, (customer, total) => ({ name: customer?.name, total }))
   */
  outerJoin<W, R>(other: Table<K, W>, combine: (value: V | null, other: W | null, key: K) => R): Table<K, R> {
    return this.#join('outer', other, combine as never)
  }

  /**
   * Foreign-key join: `select` extracts a key from each row, and the row is joined with the row of `other`
   * that has this key.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example customers.foreignJoin('taxed', taxRates, row => row.country, (row, rate) => ({ ...row, rate }))
   */
  foreignJoin<F, W, R>(
    name: string,
    other: Table<F, W>,
    select: (value: V, key: K) => F | null,
    combine: (value: V, other: W, key: K) => R,
  ): Table<K, R> {
    return this.#foreignJoin('inner', name, other, select, combine as never)
  }

  /**
   * Like `foreignJoin`, but also keeps rows without a match, with null for the other side.
   *
   * @throws {TypeError} If `name` is already in use, or is not valid as part of a topic name.
   * @example customers.leftForeignJoin('rates', taxRates, row => row.country, (_row, rate) => rate ?? 0)
   */
  leftForeignJoin<F, W, R>(
    name: string,
    other: Table<F, W>,
    select: (value: V, key: K) => F | null,
    combine: (value: V, other: W | null, key: K) => R,
  ): Table<K, R> {
    return this.#foreignJoin('left', name, other, select, combine as never)
  }

  /**
   * Returns the records that the versioned table `name` drops, because they are older than its history.
   *
   * @throws {TypeError} If no such step has been described yet.
   * @example customers.toStream().toTable('versions', { history: '1d' }).late('versions')
   */
  late(name: string): Stream<K, V | null> {
    return lateRecordsOf(this.flow, name)
  }

  #derive<W, D extends null>(operator: Operator, value: Format<unknown> | null): Table<K, W, D> {
    return new Table({ ...this.flow, value, node: this.flow.builder.add(operator, [this.flow.node]) }, null)
  }

  #join<W, R>(
    kind: JoinKind,
    other: Table<K, W>,
    combine: (a: unknown, b: unknown, key: unknown) => unknown,
  ): Table<K, R> {
    checkArguments(kind === 'inner' ? 'join' : `${kind}Join`, { table: other, combine })
    const { builder, node } = this.flow
    if (kind !== 'inner') enableSendingOldValues(node)
    if (kind === 'outer') enableSendingOldValues(other.flow.node)
    const joined = builder.add(joinTables(kind, combine), [node, other.flow.node])
    return new Table({ ...this.flow, value: null, node: joined }, null)
  }

  #foreignJoin<F, W, R>(
    kind: 'inner' | 'left',
    name: string,
    other: Table<F, W>,
    select: (value: V, key: K) => F | null,
    combine: (a: unknown, b: unknown, key: unknown) => unknown,
  ): Table<K, R> {
    checkArguments(kind === 'inner' ? 'foreignJoin' : 'leftForeignJoin', {
      name,
      table: other,
      select,
      combine,
    })
    const { builder, node } = this.flow
    const right = other.flow
    builder.claim(name)
    enableSendingOldValues(node)
    const requests = builder.internalTopic(name, 'subscription-registration-topic')
    const answers = builder.internalTopic(name, 'subscription-response-topic')
    const raw = bytes as Format<unknown>
    const leftKey = this.flow.key ?? plainText
    const spec = builder.store(name, 'key-value', leftKey, plainJson)
    const join: ForeignJoin = {
      kind,
      leftKey,
      // Stored subscriptions hold a digest of these bytes, so they must be the same in every release.
      leftValue: builder.formats.originalOf(valueFormat(this.flow, name)),
      rightKey: right.key ?? plainText,
      rightValue: valueFormat(right, name),
      requests,
      answers,
      subscriptions: builder.store(`${name}-subscription-store`, 'key-value', raw, raw),
      results: spec,
      select: select as (value: unknown, key: unknown) => unknown,
      combine,
    }
    builder.add(subscribe(join), [node], { name: `${name}-subscribe`, sink: requests })
    const asked = builder.add(source, [], { source: internalSource(requests, join.rightKey, raw, null) })
    builder.add(respondToSubscribers(join), [asked, right.node], { name: `${name}-lookup`, sink: answers })
    const answered = builder.add(source, [], { source: internalSource(answers, join.leftKey, raw, null) })
    const result = builder.add(handleResponses(join), [answered, node], { name: `${name}-answers` })
    const table = builder.add(tableStore(spec, 'foreign-key join'), [result], { name })
    return new Table({ ...this.flow, key: join.leftKey, value: spec.value, node: table }, spec)
  }
}

/** A table of which every instance holds all rows, so that any record can be joined with any row. */
export class GlobalTable<K, V> {
  readonly flow: Flow
  readonly store: StoreSpec
  declare readonly types: { key: K; value: V }

  constructor(flow: Flow, store: StoreSpec) {
    this.flow = flow
    this.store = store
  }
}

/** Whether a table is derived by a step, rather than read from a topic. */
function isComputed({ operator: { type, stores, keepsHistory }, inputs }: Node): boolean {
  if (keepsHistory) return false
  if (type === 'filter' || type === 'mapValues' || type === 'suppress') return isComputed(inputs[0]!)
  return stores === undefined || !stores.some(({ source }) => source !== undefined)
}
