// Steps that give back the records that they get, so that any sequence of them can precede a query.
import type { Stream } from '../../src/index.ts'
import type { Lookups, Trade } from './batch-queries.ts'

type Trades = Stream<string, Trade>

/** `spread` gives a number by which a detour may spread the trades over partitions. */
type Detour = (trades: Trades, name: string, parts: Lookups & { spread(trade: Trade): number }) => Trades

export const detours: Readonly<Record<string, Detour>> = {
  values: trades => trades.mapValues(trade => [trade]).flatMapValues(list => list),
  keys: (trades, _, { spread }) =>
    trades.flatMap(trade => [[String(spread(trade) % 5), trade] as const]).peek(() => {}),
  branches: trades => {
    const { even, odd } = trades.branch({ even: ({ id }) => id % 2 === 0, odd: () => true })
    return even.merge(odd)
  },
  repartition: (trades, name, { spread }) => trades.keyBy(trade => `${spread(trade) % 7}`).repartition(name),
  processor: (trades, name) => trades.process(name, { process: (trade, key) => [[key, trade] as const] }),
  'global table': (trades, name, lookups) =>
    trades.leftJoin(
      name,
      lookups.labels(),
      ({ product }) => product,
      trade => trade,
    ),
}
