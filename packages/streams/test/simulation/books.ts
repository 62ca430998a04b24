import { type OutgoingRecord, Producer } from '@vivarium/kafka-client'
import type { Program } from '../../../test-support/src/simulation/host.ts'
import {
  homes,
  inputs,
  type Order,
  type OutputName,
  orders,
  outputs,
  payments,
  shop,
  shortMs,
  windowMs,
} from './shop.ts'
import { type Demand, type Results, readingInto, senderOf, type Workload } from './workload.ts'

const customers = Array.from({ length: 40 }, (_, i) => `customer-${i}`)
const products = ['tea', 'jam', 'oil', 'rye', 'fig']
const cities = ['Oslo', 'Lima', 'Pune']

interface Placed extends Order {
  readonly customer: string
  readonly timeMs: number
}

/** The input and the results of the application, and their comparison. */
export class Books implements Workload {
  readonly topics = [
    ...inputs.map(name => ({ name, partitions: 2 })),
    ...outputs.map(name => ({ name, partitions: 1 })),
  ]
  readonly build = shop
  readonly #placed: Placed[] = []
  readonly #paid = new Set<number>()
  readonly #homes = new Map<string, string>()
  readonly #results: Results = new Map(outputs.map(name => [name, []]))
  /** Windows that begin at this time or later stay open. */
  #lastWindowMs = 0

  get acknowledged(): number {
    return this.#placed.length
  }

  /**
   * Writes the input in time order. Before it stops, it orders once more for each customer, which closes the
   * windows.
   */
  readonly writing: Program = async process => {
    const { world } = process.site
    const { chance } = world
    await using cluster = process.connect()
    await using producer = new Producer(cluster, { deliveryTimeoutMs: Number.POSITIVE_INFINITY })
    const order = (customer: string, timeMs: number): OutgoingRecord[] => {
      const value = { id: this.#placed.length, product: chance.pick(products) }
      this.#placed.push({ ...value, customer, timeMs })
      const records = [
        { topic: orders.name, key: customer, value: JSON.stringify(value), timestampMs: timeMs },
      ]
      if (chance.happens(0.5)) return records
      this.#paid.add(value.id)
      return [
        ...records,
        { ...records[0]!, topic: payments.name, value: JSON.stringify({ order: value.id }) },
      ]
    }
    const move = (customer: string): OutgoingRecord => {
      const city = chance.happens(0.2) ? null : chance.pick(cities)
      if (city === null) this.#homes.delete(customer)
      else this.#homes.set(customer, city)
      return { topic: homes.name, key: customer, value: city }
    }
    const send = senderOf(process, cluster, producer)
    while (!process.isStopping) {
      const timeMs = cluster.clock.wallMs()
      const some = Array.from({ length: chance.between(1, 4) }, () => chance.pick(customers))
      await send([...some.flatMap(customer => order(customer, timeMs)), move(chance.pick(customers))])
      await process.pause(chance.between(1, 200))
    }
    this.#lastWindowMs = windowOf(cluster.clock.wallMs()) + 2 * windowMs
    await send(customers.flatMap(customer => order(customer, this.#lastWindowMs)))
  }

  /** Reads the committed results. */
  readonly reading = readingInto(this.#results)

  /** Describes the results that violate the guarantee. */
  mistakes(demand: Demand): string[] {
    const isExactlyOnce = demand === 'exact'
    const placed = this.#placed
    const closed = placed.filter(({ timeMs }) => timeMs < this.#lastWindowMs)
    const windows = tally(closed.map(({ customer, timeMs }) => `${customer} ${windowOf(timeMs)}`))
    const compare = (what: string, expected: Tally, found: Tally) =>
      [...new Set([...expected.keys(), ...found.keys()])].flatMap(key => {
        const [right, is] = [expected.get(key) ?? 0, found.get(key) ?? 0]
        return is < right || (isExactlyOnce && is > right)
          ? [`${what} ${key}: ${is} instead of ${right}`]
          : []
      })
    const values = (name: OutputName) => tally(this.#results.get(name)!.map(({ value }) => `${value}`))
    const latest = (name: OutputName) =>
      new Map(this.#results.get(name)!.map(({ key, value }) => [key, value]))
    const highest = (name: OutputName) =>
      new Map(
        this.#results
          .get(name)!
          .toSorted((a, b) => a.value - b.value)
          .map(({ key, value }) => [key, value]),
      )
    // Without transactions, an instance that was cut off may write an old result after the latest one.
    const final = isExactlyOnce ? latest : highest
    const visited = new Map<string, number>()
    for (const [window, count] of final('visits')) {
      const customer = window.split(' ')[0]!
      visited.set(customer, (visited.get(customer) ?? 0) + count)
    }
    // An order whose payment is fetched late may count as unpaid, too.
    const paid = placed.filter(({ id }) => this.#paid.has(id))
    const unpaid = closed
      .filter(({ customer, timeMs }) =>
        paid.every(other => other.customer !== customer || Math.abs(other.timeMs - timeMs) > shortMs),
      )
      .map(({ id }) => `${id}`)
    const isUnpaid = new Set(unpaid)
    const reminded = this.#results.get('unpaid')!.map(({ value }) => `${value}`)
    return [
      ...compare('copies of order', tally(placed.map(({ id }) => `${id}`)), values('checked')),
      ...compare('payments of order', tally([...this.#paid].map(String)), values('paid')),
      ...compare('reminders of order', tally(unpaid), tally(reminded.filter(id => isUnpaid.has(id)))),
      ...compare('orders in visits of', tally(closed.map(({ customer }) => customer)), visited),
      ...compare('orders of', tally(placed.map(({ product }) => product)), final('sold')),
      ...compare('orders in window', windows, final('busy')),
      ...compare(
        'results of window',
        tally(windows.keys()),
        tally(this.#results.get('busy')!.map(({ key }) => key)),
      ),
      // A change that is processed twice is also subtracted twice.
      ...(isExactlyOnce ? compare('inhabitants of', tally(this.#homes.values()), latest('inhabitants')) : []),
    ]
  }
}

type Tally = ReadonlyMap<string, number>

function tally(keys: Iterable<string>): Tally {
  const counts = new Map<string, number>()
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1)
  return counts
}

function windowOf(timeMs: number): number {
  return timeMs - (timeMs % windowMs)
}
