import { app, json, type RemoteTable, topic } from 'vivarium/streams'

export interface Purchase {
  customer: string
  item: string
}
export const purchases = topic('purchases', { value: json<Purchase>() })

const maxHistory = 20
const maxPartners = 50

/** With the default, at least once, a crash would count purchases twice. */
export const guarantee = 'exactly-once'

export const shop = app('recommendation')

/** The latest items that a customer bought, newest first. */
export const histories = shop
  .stream(purchases)
  .groupBy(purchase => purchase.customer)
  .aggregate('histories', {
    start: (): string[] => [],
    add: (items, { item }) => [item, ...items.filter(other => other !== item)].slice(0, maxHistory),
  })

/** For each item, the number of times that the same customers bought each other item. */
export const boughtTogether = histories
  .toStream()
  .flatMap(([newest, ...others]) =>
    others.flatMap(other => [[newest!, other] as const, [other, newest!] as const]),
  )
  .groupByKey()
  .aggregate('bought-together', {
    start: (): Record<string, number> => ({}),
    add: (counts, other) => mostFrequent({ ...counts, [other]: (counts[other] ?? 0) + 1 }),
  })

function mostFrequent(counts: Record<string, number>): Record<string, number> {
  const entries = Object.entries(counts)
  if (entries.length <= maxPartners) return counts
  return Object.fromEntries(entries.sort(([, a], [, b]) => b - a).slice(0, maxPartners))
}

type Reader = Pick<RemoteTable<string, string[]>, 'get'>
type Partners = Pick<RemoteTable<string, Record<string, number>>, 'get'>

/** Items that were often bought together with those of the customer, best first. */
export async function recommend(
  tables: { histories: Reader; boughtTogether: Partners },
  customer: string,
): Promise<string[]> {
  const owned = (await tables.histories.get(customer)) ?? []
  const scores = new Map<string, number>()
  for (const partners of await Promise.all(owned.map(item => tables.boughtTogether.get(item))))
    for (const [item, count] of Object.entries(partners ?? {}))
      if (!owned.includes(item)) scores.set(item, (scores.get(item) ?? 0) + count)
  return [...scores].sort(([, a], [, b]) => b - a).map(([item]) => item)
}
