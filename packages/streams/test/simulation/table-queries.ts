// Queries whose results depend on the order of the records. Their input keeps its disorder and its ties, so where
// the library promises no single result, the batch computation lists all results that it allows.
import {
  type Stream,
  session,
  type Table,
  type TableJoinOptions,
  type TableOptions,
} from '../../src/index.ts'
import { grace, none, type Query, type Row, type Trade } from './batch-queries.ts'

type Trades = Stream<string, Trade>
type KeyOf = (trade: Trade) => string

const expiryMs = 200
/** A join forgets a deletion when its stream has passed it by this much. */
const forgetsAfterMs = 60_000

const productOf: KeyOf = ({ product }) => product
/** A key whose records all come from one source partition. */
const stallOf: KeyOf = ({ product, partition }) => `${product} ${partition}`
/** The stall at which a sale looks up its price. */
const someStallOf: KeyOf = ({ product, id }) => `${product} ${id % 2}`
const isDeletion = ({ cents }: Trade) => cents <= 200

function tableOf(
  trades: Trades,
  keyOf: KeyOf,
  name: string,
  options: TableOptions = {},
): Table<string, Trade> {
  return trades
    .keyBy(keyOf)
    .mapValues(trade => (isDeletion(trade) ? null : trade))
    .toTable(name, options)
}

/** The final rows of such a table. */
function rowsOf(trades: readonly Trade[], keyOf: KeyOf): Map<string, Trade | null> {
  return new Map(trades.map(trade => [keyOf(trade), isDeletion(trade) ? null : trade]))
}

function updatesOf(table: Table<string, number>): Stream<string, number> {
  return table.toStream().mapValues(value => value ?? none)
}

interface Pricing {
  /** Whether the prices of a key come from all partitions. */
  readonly isMixed?: boolean
  readonly table?: { history?: '1h'; expireAfter?: number }
  readonly join?: TableJoinOptions
}

/** Each refund sets or deletes a price. A result is the id of the price that a sale gets. */
function pricing(name: string, how: Pricing): Query {
  const [saleKeyOf, priceKeyOf] = how.isMixed ? [productOf, productOf] : [someStallOf, stallOf]
  return {
    needsOrder: true,
    stream: (sales, refunds) =>
      sales
        .keyBy(saleKeyOf)
        .leftJoin(
          `with-${name}`,
          tableOf(refunds, priceKeyOf, name, how.table),
          (sale, price): [string, number] => [`${sale.product} ${sale.id}`, price?.id ?? none],
          how.join,
        )
        .map(row => row),
    batch: (sales, refunds) => {
      const prices = Map.groupBy(refunds, priceKeyOf)
      return sales.map(sale => [
        `${sale.product} ${sale.id}`,
        allowedPrices(sale, prices.get(saleKeyOf(sale)) ?? [], how),
      ])
    },
  }
}

/** Returns the ids of the prices that a sale may get. `prices` are in the order in which they were written. */
function allowedPrices(
  sale: Trade,
  prices: readonly Trade[],
  { isMixed, table = {}, join }: Pricing,
): number[] {
  const { history, expireAfter = Number.POSITIVE_INFINITY } = table
  const precedes = (a: Trade, b: Trade) => a.partition === b.partition && a.id < b.id
  const startOf = (price: Trade) =>
    history || isMixed
      ? price.timeMs
      : Math.max(price.timeMs, ...prices.filter(other => precedes(other, price)).map(({ timeMs }) => timeMs))
  // A price that is out of order can arrive after the watermark has released another partition's, or an expiry.
  const slackMs = !history && (isMixed || table.expireAfter) ? grace : 0
  const replaces = (later: Trade, price: Trade) =>
    history
      ? later.timeMs > price.timeMs || (later.timeMs === price.timeMs && precedes(price, later))
      : precedes(price, later) || later.timeMs > price.timeMs + grace
  const certain = prices.filter(price =>
    join?.latest
      ? price.round === 0
      : (price.round === 0 || price.round < sale.round) && startOf(price) + slackMs <= sale.timeMs,
  )
  const remaining = prices.filter(price => !certain.some(later => replaces(later, price)))
  const current = remaining.filter(price => join?.latest || startOf(price) <= sale.timeMs)
  // A sale that is older than the first price that the join knows gets that price.
  const getsFirst =
    !history &&
    (certain.every(isDeletion) || current.some(({ timeMs }) => timeMs + forgetsAfterMs < sale.timeMs))
  const ids = (getsFirst ? remaining : current).map(price =>
    isDeletion(price) || price.timeMs + expireAfter <= sale.timeMs ? none : price.id,
  )
  return certain.length === 0 ? [...ids, none] : ids
}

/** Each sale joins the count that it has raised, so each number of a product occurs once. */
function ownCounts(name: string, { isShared = false, min = 1, latest = false }): Query {
  return {
    needsOrder: true,
    stream: sales => {
      const keyed = isShared ? sales.keyBy(productOf).repartition(`${name}-shared`) : sales.keyBy(productOf)
      const counts = keyed.groupByKey().count(name)
      return keyed
        .join(`with-${name}`, min > 1 ? counts.filter(n => n >= min) : counts, (_, n) => n, { latest })
        .map((n, product) => [`${product} ${n}`, 1])
    },
    batch: sales =>
      [...Map.groupBy(sales, productOf)].flatMap(([product, trades]) =>
        trades.map((_, i): Row => [`${product} ${i + 1}`, 1]).slice(min - 1),
      ),
  }
}

const lastIdOf = (trades: readonly Trade[]) => (isDeletion(trades.at(-1)!) ? none : trades.at(-1)!.id)
const addToDigest = (digest: number, { id }: Trade) => (31 * digest + id) % 1e9

const pairOf = (left: Trade | null, right: Trade | null) =>
  1e4 * ((left?.id ?? -1) + 1) + (right?.id ?? -1) + 1

function joinedTables(kind: 'join' | 'leftJoin' | 'outerJoin'): Query {
  return {
    isTable: true,
    needsOrder: true,
    stream: (sales, refunds) =>
      updatesOf(
        tableOf(sales, stallOf, `${kind}-left`)[kind](tableOf(refunds, stallOf, `${kind}-right`), pairOf),
      ),
    batch: (sales, refunds) => {
      const [lefts, rights] = [rowsOf(sales, stallOf), rowsOf(refunds, stallOf)]
      return Array.from(new Set([...lefts.keys(), ...rights.keys()]), key => {
        const [left, right] = [lefts.get(key) ?? null, rights.get(key) ?? null]
        const exists = { join: left && right, leftJoin: left, outerJoin: left ?? right }[kind]
        return [key, exists ? pairOf(left, right) : none]
      })
    },
  }
}

/** Children change, move to other parents, lose their parent and are deleted, and so are the parents. */
function foreignKeys(kind: 'foreignJoin' | 'leftForeignJoin'): Query {
  const childOf: KeyOf = trade => `${stallOf(trade)} ${trade.id % 3}`
  const parentOf = ({ product, cents }: Trade) =>
    cents === 300 ? null : `${product} ${cents === 400 ? 1 : 0}`
  return {
    isTable: true,
    needsOrder: true,
    stream: (sales, refunds) => {
      const parents = tableOf(refunds, stallOf, `${kind}-parents`)
      return updatesOf(tableOf(sales, childOf, `${kind}-children`)[kind](kind, parents, parentOf, pairOf))
    },
    batch: (sales, refunds) => {
      const parents = rowsOf(refunds, stallOf)
      return Array.from(rowsOf(sales, childOf), ([key, child]) => {
        const parent = (child && parents.get(parentOf(child) ?? '')) ?? null
        return [key, child && (parent || kind === 'leftForeignJoin') ? pairOf(child, parent) : none]
      })
    },
  }
}

/**
 * Builds a table twice, and joins one of the two. The law needs no model: both must end with the same rows. `rowOf`
 * computes a final row of the plain table, because twins are also equal before they have processed their input.
 */
function twins(
  name: string,
  build: (trades: Trades, name: string, isJoined: boolean) => Table<string, number>,
  rowOf: (trades: readonly Trade[]) => number = lastIdOf,
): Query {
  return {
    hasTwins: true,
    isTable: true,
    needsOrder: true,
    stream: (sales, refunds) => {
      const [plain, joined] = [build(refunds, `${name}-plain`, false), build(refunds, `${name}-joined`, true)]
      sales.keyBy(someStallOf).join(`with-${name}`, joined, () => 0)
      return updatesOf(plain)
        .keyBy((_, key) => `${key} plain`)
        .merge(updatesOf(joined).keyBy((_, key) => `${key} joined`))
    },
    batch: (_, refunds) =>
      Array.from(Map.groupBy(refunds, stallOf), ([key, trades]) => [`${key} plain`, rowOf(trades)]),
  }
}

export const tableQueries: Readonly<Record<string, Query>> = {
  'prices of the time': pricing('prices', {}),
  'prices from all partitions': pricing('mixed', { isMixed: true }),
  'prices with a history': pricing('versions', { isMixed: true, table: { history: '1h' } }),
  'prices that expire': pricing('offers', { table: { expireAfter: expiryMs } }),
  'latest prices': pricing('latest', { join: { latest: true } }),
  'own counts': ownCounts('own', {}),
  'own counts above a limit': ownCounts('frequent', { isShared: true, min: 3 }),
  'own latest counts': ownCounts('own-latest', { isShared: true, latest: true }),
  'inner join of tables': joinedTables('join'),
  'left join of tables': joinedTables('leftJoin'),
  'outer join of tables': joinedTables('outerJoin'),
  'inner foreign keys': foreignKeys('foreignJoin'),
  'left foreign keys': foreignKeys('leftForeignJoin'),
  'twin tables': twins('twin', (trades, name) => tableOf(trades, stallOf, name).mapValues(({ id }) => id)),
  'twin tables with an expiry': twins('lasting', (trades, name, isJoined) =>
    tableOf(trades, stallOf, name, isJoined ? { expireAfter: '30d', idle: '1s' } : {}).mapValues(
      ({ id }) => id,
    ),
  ),
  'twin aggregates': twins(
    'digest',
    (trades, name) => trades.groupBy(stallOf).aggregate(name, { start: () => 0, add: addToDigest }),
    trades => trades.reduce(addToDigest, 0),
  ),
  'counts that expire': {
    needsOrder: true,
    stream: sales =>
      sales
        .groupBy(productOf)
        .aggregate(
          'bursts',
          { start: () => ({ id: none, count: 0 }), add: ({ count }, { id }) => ({ id, count: count + 1 }) },
          { expireAfter: expiryMs },
        )
        .toStream()
        .flatMap((row, product): Row[] => (row ? [[`${product} ${row.id}`, Math.min(row.count, 2)]] : [])),
    batch: sales =>
      sales.map(sale => {
        const { id, product, timeMs } = sale
        const ages = sales.flatMap(other =>
          other !== sale && other.product === product ? timeMs - other.timeMs : [],
        )
        const mustContinue = ages.some(ageMs => ageMs > grace && ageMs < expiryMs - grace)
        const mayContinue = ages.some(ageMs => ageMs >= -grace && ageMs < expiryMs)
        return [`${product} ${id}`, mustContinue ? [2] : mayContinue ? [1, 2] : [1]]
      }),
  },
  // The input pauses for longer than `idle`, but never for the gap. Only a record from the future ends a session.
  'idle sessions': {
    needsOrder: true,
    stream: sales =>
      sales
        .groupBy(productOf)
        .window(session('30m', { grace: 0, emit: 'close', idle: 200 }))
        .count('long-visits')
        .toStream()
        .map((count, { key }) => [key, count!]),
    batch: sales => Array.from(Map.groupBy(sales, productOf), ([key, { length }]) => [key, [length, none]]),
    mayOmit: true,
  },
}
