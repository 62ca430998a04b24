// Takes orders: gets the cost from `prices`, and produces the orders to Kafka.
import { randomUUID } from 'node:crypto'
import { json } from 'node:stream/consumers'
import { Producer } from '@vivarium/kafka-client'
import { ask, kafka, serve } from './connect.ts'

const producer = new Producer(kafka)

await serve('shop', async request => {
  const { item, count } = (await json(request)) as { item: string; count: number }
  const price = await ask<number | null>('prices', `/${item}`)
  if (price === null) return { error: `there is no ${item}` }
  const order = { id: randomUUID(), item, count, total: count * price }
  await producer.send([{ topic: 'orders', key: order.id, value: JSON.stringify(order) }])
  return order
})
