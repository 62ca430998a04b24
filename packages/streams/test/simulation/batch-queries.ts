// Queries over two streams, each written twice: as steps of an application, and as a batch computation over
// all records that knows nothing of partitions, order or watermarks.
import {
  hopping,
  int64,
  type Stream,
  session,
  sliding,
  store,
  type Table,
  text,
  tumbling,
  type Windowed,
  within,
} from '../../src/index.ts'

export interface Trade {
  readonly id: number
  readonly product: string
  readonly cents: number
  readonly timeMs: number
}

/** Records are at most this far out of order. */
export const grace = 60
const sizeMs = 200
const longMs = 3 * sizeMs
const gapMs = 40
const final = { grace, emit: 'close' } as const

export type Row = readonly [key: string, value: number]
type Trades = Stream<string, Trade>

interface Query {
  stream(sales: Trades, refunds: Trades): Stream<string, number>
  batch(sales: readonly Trade[], refunds: readonly Trade[]): Row[]
}

const productOf = ({ product }: Trade) => product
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

function rowsOf(table: Table<Windowed<string>, number>): Stream<string, number> {
  return table.toStream().map((value, { key, start }) => [`${key} ${start}`, value!])
}

/** Sums up results in windows without a grace period, so that a watermark that comes too early loses some. */
function totalsOf(name: string, results: Stream<string, number>): Stream<string, number> {
  return rowsOf(
    results
      .groupBy(() => 'all')
      .window(tumbling(longMs, { emit: 'close' }))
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
