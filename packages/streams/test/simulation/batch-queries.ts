// Queries over two streams, each written twice: as steps of an application, and as a batch computation over
// all records that knows nothing of partitions, order or watermarks.
import {
  count,
  distinctCount,
  type GlobalTable,
  hopping,
  int64,
  max,
  min,
  type Stream,
  session,
  sliding,
  store,
  sum,
  summary,
  type Table,
  text,
  top,
  tumbling,
  type Windowed,
  within,
} from '../../src/index.ts'

export interface Trade {
  readonly id: number
  readonly product: string
  readonly cents: number
  readonly timeMs: number
  /** Its source partition, in which the ids ascend. */
  readonly partition: number
  /** It was written after the trades of earlier rounds. Round 0 is the backlog. */
  readonly round: number
  /** Makes a record large. */
  readonly padding?: string
}

/** Tables that are read from topics of their own. Each is described when it is first used. */
export interface Lookups {
  labels(): GlobalTable<string, string>
}

/** Records are at most this far out of order. */
export const grace = 60
const sizeMs = 200
const longMs = 3 * sizeMs
const gapMs = 40
const final = { grace, emit: 'close' } as const

/** The result for a row that is missing or deleted. */
export const none = -1

export type Row = readonly [key: string, value: number]
type Trades = Stream<string, Trade>

export interface Query {
  /** Whether the results are the updates of a table, so that only the last one of each key counts. */
  readonly isTable?: boolean
  /** Whether a record that at-least-once repeats can change or remove a result, rather than only raise it. */
  readonly needsOrder?: boolean
  /** Whether a result of `none` may also be missing. That always holds for a table. */
  readonly mayOmit?: boolean
  /** Whether there is no batch result, and the last results of `KEY plain` and `KEY joined` must be equal. */
  readonly hasTwins?: boolean
  stream(sales: Trades, refunds: Trades): Stream<string, number>
  /** A list of values allows any one of them. */
  batch(sales: readonly Trade[], refunds: readonly Trade[]): (readonly [string, number | readonly number[]])[]
}

const productOf = ({ product }: Trade) => product
const centsOf = ({ cents }: Trade) => cents
const startOf = (timeMs: number, size: number) => timeMs - (timeMs % size)
const isRefundOf = (sale: Trade, refund: Trade) =>
  sale.product === refund.product && refund.timeMs >= sale.timeMs && refund.timeMs <= sale.timeMs + gapMs
const soonAfter = within(gapMs, { before: 0, grace })

export const queries: Readonly<Record<string, Query>> = {
  'merged sums': {
    stream: (sales, refunds) =>
      rowsOf(
        sales
          .merge(refunds)
          .groupBy(productOf)
          .window(hopping(2 * sizeMs, sizeMs, final))
          .aggregate('sums', { start: () => 0, add: (sum, { cents }) => sum + cents }),
      ),
    batch: (sales, refunds) =>
      sums(
        [...sales, ...refunds].flatMap(({ product, timeMs, cents }) =>
          [0, sizeMs].map((backMs): Row => [`${product} ${startOf(timeMs, sizeMs) - backMs}`, cents]),
        ),
      ),
  },
  'chained windows': {
    stream: sales =>
      totalsOf('chained', rowsOf(sales.groupBy(productOf).window(tumbling(sizeMs, final)).count('short'))),
    batch: sales => totals(sales.map(({ timeMs }) => [timeMs, 1])),
  },
  sessions: {
    stream: sales =>
      totalsOf(
        'visits',
        rowsOf(sales.groupBy(productOf).window(session(gapMs, final)).count('sessions')).mapValues(
          n => n * n,
        ),
      ),
    batch: sales => totals(sessionsOf(sales).map(times => [times.at(-1)!, times.length ** 2])),
  },
  'sliding windows': {
    stream: sales => rowsOf(sales.groupBy(productOf).window(sliding(gapMs, final)).count('sliding')),
    batch: sales => {
      const windows = sales.flatMap(({ product, timeMs }) =>
        [timeMs - gapMs, timeMs + 1].map(
          (start): Row => [
            `${product} ${start}`,
            sales.filter(
              sale => sale.product === product && sale.timeMs >= start && sale.timeMs <= start + gapMs,
            ).length,
          ],
        ),
      )
      return [...new Map(windows)].filter(([, count]) => count > 0)
    },
  },
  'inner join': {
    stream: (sales, refunds) =>
      sales
        .keyBy(productOf)
        .join('inner', refunds.keyBy(productOf), soonAfter, (sale, refund) => `${sale.id} ${refund.id}`)
        .map(pair => [pair, 1]),
    batch: (sales, refunds) =>
      sales.flatMap(sale =>
        refunds.filter(refund => isRefundOf(sale, refund)).map(({ id }): Row => [`${sale.id} ${id}`, 1]),
      ),
  },
  'outer join': {
    stream: (sales, refunds) =>
      totalsOf(
        'unmatched',
        sales
          .keyBy(productOf)
          .outerJoin('outer', refunds.keyBy(productOf), soonAfter, (sale, refund) =>
            sale && refund ? 0 : (sale ?? refund)!.cents,
          )
          .filter(cents => cents > 0),
      ),
    batch: (sales, refunds) =>
      totals(
        [
          ...sales.filter(sale => !refunds.some(refund => isRefundOf(sale, refund))),
          ...refunds.filter(refund => !sales.some(sale => isRefundOf(sale, refund))),
        ].map(({ timeMs, cents }) => [timeMs, cents]),
      ),
  },
  'joined windows': {
    stream: (sales, refunds) => {
      const counts = (name: string, trades: Trades) =>
        trades.groupBy(productOf).window(tumbling(sizeMs, { grace })).count(name)
      const products = rowsOf(counts('sold', sales).join(counts('refunded', refunds), (a, b) => a * b))
      const highest = products
        .groupByKey()
        .window(tumbling(sizeMs, final))
        .reduce('highest', (a, b) => Math.max(a, b))
      return highest.toStream().keyBy((_, { key }) => key)
    },
    batch: (sales, refunds) => {
      const windowOf = ({ product, timeMs }: Trade) => `${product} ${startOf(timeMs, sizeMs)}`
      const refunded = Map.groupBy(refunds, windowOf)
      return sums(sales.map(windowOf).map(key => [key, refunded.get(key)?.length ?? 0])).filter(
        ([, pairs]) => pairs > 0,
      )
    },
  },
  suppression: {
    stream: sales =>
      totalsOf(
        'suppressed',
        sales
          .groupBy(({ id }) => `${id}`)
          .count('single')
          .suppress('held', sizeMs)
          .toStream(),
      ),
    batch: sales => totals(sales.map(({ timeMs }) => [timeMs, 1])),
  },
  statistics: {
    stream: sales =>
      rowsOf(
        sales
          .groupBy(productOf)
          .window(tumbling(sizeMs, final))
          .aggregate(
            'statistics',
            summary({
              trades: count(),
              total: sum(centsOf),
              lowest: min(centsOf),
              highest: max(centsOf),
              best: top(1, centsOf),
              prices: distinctCount(centsOf),
            }),
          )
          .mapValues(
            row => row.trades + row.total + row.lowest + row.highest + row.best[0]!.cents + row.prices,
          ),
      ),
    batch: sales =>
      Array.from(
        Map.groupBy(sales, ({ product, timeMs }) => `${product} ${startOf(timeMs, sizeMs)}`),
        ([key, trades]) => {
          const cents = trades.map(centsOf)
          const extremes = Math.min(...cents) + 2 * Math.max(...cents)
          return [key, cents.length + cents.reduce((a, b) => a + b) + extremes + new Set(cents).size]
        },
      ),
  },
  cogroup: {
    stream: (sales, refunds) =>
      rowsOf(
        sales
          .groupBy(productOf)
          .cogroup({ start: () => 0, add: (total, { cents }) => total + cents })
          .with(refunds.groupBy(productOf), total => total + 1)
          .window(tumbling(sizeMs, final))
          .aggregate('together'),
      ),
    batch: (sales, refunds) =>
      sums(
        [...sales, ...refunds.map(refund => ({ ...refund, cents: 1 }))].map(({ product, timeMs, cents }) => [
          `${product} ${startOf(timeMs, sizeMs)}`,
          cents,
        ]),
      ),
  },
  'regrouped table': {
    isTable: true,
    needsOrder: true,
    stream: sales =>
      sales
        .groupBy(({ product, cents }) => `${product} ${cents}`)
        .count('per-price')
        .filter(n => n > 1)
        .groupBy((n, key) => [key.split(' ')[0]!, n])
        .reduce('repeated', { add: (a, b) => a + b, subtract: (a, b) => a - b })
        .toStream(),
    batch: sales =>
      sums(
        sums(sales.map(({ product, cents }) => [`${product} ${cents}`, 1]))
          .filter(([, n]) => n > 1)
          .map(([key, n]) => [key.split(' ')[0]!, n]),
      ),
  },
  'foreign keys': {
    isTable: true,
    stream: (sales, refunds) =>
      sales
        .keyBy(({ id }) => `${id}`)
        .toTable('by-id')
        .leftForeignJoin(
          'disputed',
          refunds.groupBy(productOf).count('disputes'),
          productOf,
          (_, n) => n ?? 0,
        )
        .toStream()
        .mapValues(n => n!),
    batch: (sales, refunds) =>
      sales.map(({ id, product }) => [`${id}`, refunds.filter(refund => refund.product === product).length]),
  },
  timers: {
    stream: (_, refunds) =>
      refunds
        .keyBy(({ timeMs }) => `${startOf(timeMs, sizeMs)}`)
        .process('timed', {
          stores: { open: store(text, int64) },
          process: ({ cents }, start, { stores: { open } }) =>
            void open.put(start, (open.get(start) ?? 0) + cents),
          timers: [
            {
              every: sizeMs,
              by: 'stream-time',
              run: ({ stores: { open } }, nowMs) => {
                const due = [...open.entries()].filter(([start]) => Number(start) + sizeMs + grace <= nowMs)
                for (const [start] of due) open.delete(start)
                return due
              },
            },
          ],
        }),
    batch: (_, refunds) => sums(refunds.map(({ timeMs, cents }) => [`${startOf(timeMs, sizeMs)}`, cents])),
  },
}

/**
 * The query that deployments change. A join that nothing depends on adds an input to the tasks of its window, and
 * a window of another size cannot use the stored counts.
 */
export function changing({ hasJoin, isLonger }: { hasJoin: boolean; isLonger: boolean }): Query {
  return {
    stream: (sales, refunds) => {
      const table = hasJoin ? refunds.groupBy(productOf).count('side') : null
      const byProduct = sales.keyBy(productOf).repartition('by-product')
      if (table !== null) byProduct.join('beside', table, () => 0)
      const windows = tumbling(isLonger ? longMs : sizeMs, { ...final, keep: '1m' })
      const grouped = byProduct.groupByKey().window(windows)
      const counts = rowsOf(grouped.count('changing'))
      return counts.merge(grouped.late('changing').map(({ id }) => [`late ${id}`, 1]))
    },
    batch: sales => sums(sales.map(({ product, timeMs }) => [`${product} ${startOf(timeMs, sizeMs)}`, 1])),
  }
}

function rowsOf(table: Table<Windowed<string>, number>): Stream<string, number> {
  return table.toStream().map((value, { key, start }) => [`${key} ${start}`, value!])
}

/** Sums up results in windows without a grace period, so that a watermark that comes too early loses some. */
function totalsOf(name: string, results: Stream<string, number>): Stream<string, number> {
  return rowsOf(
    results
      .groupBy(() => 'all')
      .window(tumbling(longMs, { grace: 0, emit: 'close' }))
      .reduce(name, (a, b) => a + b),
  )
}

function totals(results: readonly (readonly [timeMs: number, value: number])[]): Row[] {
  return sums(results.map(([timeMs, value]) => [`all ${startOf(timeMs, longMs)}`, value]))
}

function sums(rows: readonly Row[]): Row[] {
  return Array.from(
    Map.groupBy(rows, ([key]) => key),
    ([key, group]) => [key, group.reduce((sum, [, value]) => sum + value, 0)],
  )
}

/** Returns the timestamps of each session. */
function sessionsOf(trades: readonly Trade[]): number[][] {
  const sessions: number[][] = []
  for (const group of Map.groupBy(trades, productOf).values()) {
    const times = group.map(({ timeMs }) => timeMs).sort((a, b) => a - b)
    for (const [i, timeMs] of times.entries()) {
      if (i === 0 || timeMs - times[i - 1]! > gapMs) sessions.push([])
      sessions.at(-1)!.push(timeMs)
    }
  }
  return sessions
}
