// The right answers to the Nexmark queries, which SQLite computes from all events at once.
import { DatabaseSync } from 'node:sqlite'
import { type Cluster, readTopics } from '@vivarium/kafka-client'
import { kinds, type NexmarkEvent } from './events.ts'
import type { Query } from './queries.ts'

/** The result of a window has its `end`. */
export type ResultRow = Readonly<Record<string, unknown>>

const columns = {
  person: ['id', 'name', 'city', 'state', 'dateTime'],
  auction: ['id', 'seller', 'category', 'reserve', 'dateTime', 'expires'],
  bid: ['auction', 'bidder', 'price', 'dateTime'],
}

const views = `
  CREATE VIEW sale AS
    SELECT id, seller, category, expires, max(price) AS price FROM auction JOIN bid ON bid.auction = id
    WHERE bid.dateTime >= auction.dateTime AND bid.dateTime < expires AND price >= reserve GROUP BY id;
  -- A time belongs to two hopping windows, which end this long after the start of its five seconds.
  CREATE VIEW hop (ms) AS VALUES (5000), (10000)`

const sql: Record<Query, string> = {
  0: 'SELECT * FROM bid',
  1: 'SELECT auction, bidder, price * 89 / 100 AS price, dateTime FROM bid',
  2: 'SELECT auction, price FROM bid WHERE auction % 123 = 0',
  3: `SELECT name, city, state, auction.id FROM auction JOIN person ON seller = person.id
      WHERE category = 10 AND state IN ('OR', 'ID', 'CA')`,
  4: 'SELECT category, avg(price) AS price, expires / 5000 * 5000 + ms AS end FROM sale, hop GROUP BY 1, 3',
  5: `WITH counted AS (SELECT auction, count(*) AS count, dateTime / 5000 * 5000 + ms AS end FROM bid, hop GROUP BY 1, 3)
      SELECT * FROM counted WHERE (end, count) IN (SELECT end, max(count) FROM counted GROUP BY end)`,
  6: `WITH numbered AS (
        SELECT *, row_number() OVER (PARTITION BY seller ORDER BY expires DESC, CAST(id AS TEXT)) AS n FROM sale)
      SELECT seller, avg(price) AS price FROM numbered WHERE n <= 10 GROUP BY seller`,
  7: `WITH timed AS (SELECT *, dateTime / 10000 * 10000 + 10000 AS end FROM bid)
      SELECT * FROM timed WHERE (end, price) IN (SELECT end, max(price) FROM timed GROUP BY end)`,
  8: `SELECT person.id, name, reserve FROM auction JOIN person ON seller = person.id
      WHERE person.dateTime / 10000 = auction.dateTime / 10000`,
  11: `WITH gaps AS (SELECT *, dateTime - lag(dateTime) OVER (PARTITION BY bidder ORDER BY dateTime) AS gap FROM bid),
        sessions AS (SELECT *, total(gap > 10000) OVER (PARTITION BY bidder ORDER BY dateTime) AS session FROM gaps)
      SELECT bidder, count(*) AS count, min(dateTime) AS start, max(dateTime) AS end
      FROM sessions GROUP BY bidder, session`,
}

export function answersTo(
  wanted: readonly Query[],
  events: readonly NexmarkEvent[],
): Map<Query, ResultRow[]> {
  using database = new DatabaseSync(':memory:')
  for (const kind of kinds) {
    database.exec(`CREATE TABLE ${kind} (${columns[kind]})`)
    const insert = database.prepare(
      `INSERT INTO ${kind} VALUES (${columns[kind].map(name => `:value ->> '${name}'`)})`,
    )
    for (const { topic, value } of events) if (topic === kind) insert.run({ value })
  }
  database.exec(views)
  return new Map(wanted.map(query => [query, database.prepare(sql[query]).all()]))
}

/** Reads the committed results of a query. Of a table, it returns the latest row of each key. */
export async function resultsIn(cluster: Cluster, topic: string, query: Query): Promise<ResultRow[]> {
  const rows = new Map<string | number, ResultRow>()
  const options = { untilEnd: true, isReadCommitted: true }
  for await (const records of readTopics(cluster, [{ topic, last: Infinity }], options))
    for (const { key, value } of records) rows.set(query === 6 ? `${key}` : rows.size, JSON.parse(`${value}`))
  return [...rows.values()]
}

/** Compares two sets of rows, in which a row may occur several times. */
export function differences(
  expected: readonly ResultRow[],
  actual: readonly ResultRow[],
): { missing: string[]; surplus: string[] } {
  const balance = new Map<string, number>()
  const add = (row: ResultRow, change: number) => {
    const text = JSON.stringify(row, Object.keys(row).sort())
    balance.set(text, (balance.get(text) ?? 0) + change)
  }
  for (const row of expected) add(row, -1)
  for (const row of actual) add(row, 1)
  const rowsWith = (sign: number) =>
    [...balance].flatMap(([text, count]) => Array<string>(Math.max(0, sign * count)).fill(text))
  return { missing: rowsWith(-1), surplus: rowsWith(1) }
}

/** Leaves out the results of windows that end after `endMs`. */
export function closedBy(endMs: number, rows: readonly ResultRow[]): ResultRow[] {
  return rows.filter(({ end = 0 }) => (end as number) <= endMs)
}
