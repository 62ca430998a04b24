// An application with a table of each origin. As a program, it runs an instance that a test can stop or kill.
import { app, int32, sum, topic } from '../src/index.ts'

export const sales = topic('sales', { value: int32 })
export const prices = topic('prices', { value: int32 })
export const shop = app('queried')
export const tables = [
  shop
    .stream(sales)
    .groupByKey()
    .aggregate(
      'totals',
      sum(amount => amount),
    ),
  shop.table(prices),
]
// The join puts both tables into the same tasks, so that each instance has a part of both.
tables[0]!.join(tables[1]!, (total, price) => total * price)

export function startInstance(bootstrapServers: string) {
  const options = { state: 'memory', guarantee: 'exactly-once', standbys: 1, queries: {} } as const
  return shop.start({ ...options, bootstrapServers, sessionTimeout: '5m' })
}

if (import.meta.main) await (await startInstance(process.argv[2]!)).done
