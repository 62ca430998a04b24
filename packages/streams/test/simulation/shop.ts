// The simulated application. It has one step of each kind of state, and its correct results do not depend on
// the order of partitions.
import { type App, app, json, session, text, topic, tumbling, within } from '../../src/index.ts'

export interface Order {
  readonly id: number
  readonly product: string
}

export const windowMs = 500
/** The gap between two visits, and the time within which an order waits for a payment. */
export const shortMs = 400

/** The key of all three is a customer. */
export const orders = topic('orders', { value: json<Order>() })
export const payments = topic('payments', { value: json<{ order: number }>() })
export const homes = topic('homes', { value: text })

export const inputs = [orders.name, payments.name, homes.name]
export const outputs = ['checked', 'sold', 'busy', 'paid', 'unpaid', 'visits', 'inhabitants'] as const
export type OutputName = (typeof outputs)[number]

const output = (name: OutputName) => topic(name, { value: json<unknown>() })

/**
 * The shop calls `check` for each order, as it would call another service. With null, all steps are
 * synchronous.
 */
export function shop(check: (() => Promise<void>) | null, circuitBreaker = false): App {
  const application = app('shop')
  const placed = application.stream(orders)
  const checked =
    check === null
      ? placed
      : placed.mapValuesAsync(order => check().then(() => order), {
          concurrency: 8,
          retries: 0,
          timeout: 300,
          circuitBreaker,
        })
  checked.mapValues(({ id }) => id).to(output('checked'))
  checked
    .groupBy(({ product }) => product)
    .count('per-product')
    .toStream()
    .to(output('sold'))
  checked
    .groupByKey()
    .window(tumbling(windowMs, { grace: 0, emit: 'close' }))
    .count('per-window')
    .toStream()
    .map((count, { key, start }) => [`${key} ${start}`, count])
    .to(output('busy'))
  checked
    .groupByKey()
    .window(session(shortMs, { grace: 0, emit: 'close' }))
    .count('per-visit')
    .toStream()
    .map((count, { key, start, end }) => [`${key} ${start} ${end}`, count])
    .to(output('visits'))
  const paid = application.stream(payments)
  checked
    .leftJoin('unpaid-orders', paid, within(shortMs, { grace: 0 }), ({ id }, payment) =>
      payment === null ? id : -1,
    )
    .filter(id => id >= 0)
    .to(output('unpaid'))
  checked
    .join('paid-orders', paid, within('1h', { grace: 0 }), ({ id }, { order }) => (id === order ? id : -1))
    .filter(id => id >= 0)
    .to(output('paid'))
  application
    .table(homes)
    .groupBy((city, customer) => [city, customer])
    .count('per-city')
    .toStream()
    .to(output('inhabitants'))
  return application
}
