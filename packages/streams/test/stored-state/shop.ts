// An application with each kind of state that the first release had, and its input before and after an
// upgrade. Stored states depend on this file: add to a copy of it.
import { inspect, isDeepStrictEqual } from 'node:util'
import { type Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { until } from '../../../test-support/src/until.ts'
import * as present from '../../src/index.ts'

type Library = typeof present
type Input = readonly [topic: string, key: string, value: string, second: number]

/** Each application is stored once for each way to continue. */
export const applications = (['at-least-once', 'exactly-once'] as const).flatMap(guarantee =>
  [true, false].map(keepsFolder => ({
    id: `${guarantee}-${keepsFolder ? 'kept' : 'lost'}`,
    guarantee,
    keepsFolder,
  })),
)

export const inputTopics = ['orders', 'invoices', 'payments', 'customers', 'countries']

export const beforeUpgrade: readonly Input[] = [
  ['countries', 'de', 'Germany', 0],
  ['countries', 'fr', 'France', 0],
  ['customers', 'ann', 'de', 1],
  ['customers', 'bob', 'de', 1],
  ['customers', 'zoë', 'fr', 1],
  ['orders', 'ann', 'a', 2],
  ['orders', 'zoë', 'b', 3],
  ['orders', 'ann', 'c', 14],
  ['orders', 'ann', 'd', 21],
  ['orders', 'zoë', 'e', 22],
  ['invoices', 'ann', 'paid later', 23],
  ['invoices', 'zoë', 'never paid', 24],
]

/** The order in which the topics are read does not change the results. */
export const afterUpgrade: readonly Input[] = [
  ['orders', 'zoë', 'too late', 4],
  ['orders', 'ann', 'between two sessions', 18],
  ['orders', 'zoë', 'f', 25],
  ['payments', 'ann', 'cash', 26],
  ['customers', 'bob', 'fr', 27],
  ['countries', 'de', 'Deutschland', 28],
  ['orders', 'ann', 'closes all windows', 100],
  ['payments', 'ann', 'closes the join', 100],
]

/** Times are in the future, so that retention never deletes the stored changelogs. */
function timeOf(second: number): number {
  return Date.UTC(2200, 0, 1) + second * 1_000
}

export function resultsTopic(id: string): string {
  return `results-of-${id}`
}

export function shop(id: string, library: Library = present): present.App {
  const { app, hopping, session, sliding, store, text, topic, tumbling, within } = library
  const described = app(id)
  const results = topic(resultsTopic(id), { value: text })
  const write = <K, V>(name: string, stream: present.Stream<K, V>) =>
    stream.map((value, key) => [`${name} ${JSON.stringify(key)}`, JSON.stringify(value)]).to(results)
  const source = (name: string) => topic(name, { value: text })
  const concat = { start: () => '', add: (all: string, value: string) => `${all}+${value}` }
  const closing = { grace: '10s', emit: 'close' } as const

  const orders = described.stream(source('orders'))
  const byCustomer = orders.groupByKey()
  const counts = byCustomer.count('counts')
  write('count', counts.toStream())
  write('calm', counts.suppress('calm', '30s').toStream())
  write(
    'all',
    orders
      .groupBy(() => 'all')
      .aggregate('all', concat)
      .toStream(),
  )
  write('tumbling', byCustomer.window(tumbling('10s', closing)).aggregate('tumbling', concat).toStream())
  write(
    'hopping',
    byCustomer
      .window(hopping('10s', '5s', { grace: '10s' }))
      .count('hopping')
      .toStream(),
  )
  write('sliding', byCustomer.window(sliding('5s', closing)).aggregate('sliding', concat).toStream())
  const sessions = byCustomer.window(session('5s', closing))
  write('session', sessions.aggregate('sessions', { ...concat, merge: (a, b) => a + b }).toStream())
  const withPrevious = orders.process('previous', {
    stores: { last: store(text, text) },
    process: (order, customer, { stores }) => {
      const previous = stores.last.get(customer)
      stores.last.put(customer, order)
      return [[order, previous]] as const
    },
  })
  write('previous', withPrevious)

  const pair = (a: string, b: string | null) => `${a}|${b}`
  const payments = described.stream(source('payments'))
  const invoices = described.stream(source('invoices'))
  write('paid', invoices.leftJoin('paid', payments, within('10s', { grace: '5s' }), pair))
  const customers = described.table(source('customers'))
  write('lookup', payments.join('lookup', customers, pair))
  const perCountry = customers.groupBy((country, name) => [country, name]).count('per-country')
  write('per country', perCountry.toStream())
  const countries = described.table(source('countries'))
  write('lives in', customers.foreignJoin('lives-in', countries, country => country, pair).toStream())
  return described
}

export async function send(cluster: Cluster, inputs: readonly Input[]): Promise<void> {
  await using producer = new Producer(cluster)
  await producer.send(
    inputs.map(([topic, key, value, second]) => ({ topic, key, value, timestampMs: timeOf(second) })),
  )
}

/** Waits until an application has the results that these inputs give without an interruption. */
export async function untilWritten(cluster: Cluster, id: string, inputs: readonly Input[]): Promise<void> {
  const expected = expectedResults(inputs)
  let written = new Map<string, string | null>()
  await until(
    async () => {
      written = await writtenResults(cluster, id)
      return isDeepStrictEqual(written, expected)
    },
    () => {
      const keys = new Set([...written.keys(), ...expected.keys()])
      const wrong = [...keys].filter(key => written.get(key) !== expected.get(key))
      return inspect(wrong.map(key => `${key} is ${written.get(key)}, not ${expected.get(key)}`))
    },
  )
}

/** The last result of each key in a run without interruption. */
function expectedResults(inputs: readonly Input[]): Map<string, string | null> {
  const { testDriver, text, topic } = present
  const driver = testDriver(shop('expected'))
  for (const [name, key, value, second] of inputs)
    driver.send(topic(name, { value: text }), key, value, timeOf(second))
  const results = driver.read(topic(resultsTopic('expected'), { value: text }))
  return new Map(results.map(({ key, value }) => [key, value]))
}

/** The last result of each key that an application has committed. */
async function writtenResults(cluster: Cluster, id: string): Promise<Map<string, string | null>> {
  const found = new Map<string, string | null>()
  const options = { untilEnd: true, isReadCommitted: true }
  for await (const records of readTopics(cluster, [{ topic: resultsTopic(id), last: Infinity }], options))
    for (const { key, value } of records) found.set(`${key}`, value?.toString() ?? null)
  return found
}
