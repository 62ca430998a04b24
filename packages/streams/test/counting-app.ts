// The application of on-a-cluster/instances.slow.test.ts, in a separate module for worker threads.
import { app, int64, json, type Topic, topic } from '../src/index.ts'

export interface Order {
  customer: string
  total: number
}
export const orders: Topic<string, Order> = topic('orders', { value: json<Order>() })
export const counts: Topic<string, number> = topic('counts', { value: int64 })

export function counting(id: string) {
  const shop = app(id)
  const perCustomer = shop
    .stream(orders)
    .groupBy(order => order.customer)
    .count('per-customer')
  perCustomer.toStream().to(counts)
  return { shop, perCustomer }
}

export const threaded = counting('threaded')
export default threaded.shop
