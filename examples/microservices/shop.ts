// Takes orders: gets the cost from `prices`, and produces the orders to Kafka.
import { randomUUID } from 'node:crypto'
import { Producer } from 'vivarium/kafka'
import { connect, type Service } from './connect.ts'

export async function shop({ ask, kafka, serve }: Service): Promise<void> {
  const producer = new Producer(kafka)

  await serve('shop', async (_, body) => {
    // A customer that retries sends the same id, so that the order is not invoiced as a new one.
    const { id = randomUUID(), item, count } = body as { id?: string; item: string; count: number }
    const price = await ask<number | null>('prices', `/${item}`)
    if (price === null) return { error: `there is no ${item}` }
    const order = { id, item, count, total: count * price }
    await producer.send([{ topic: 'orders', key: order.id, value: JSON.stringify(order) }])
    return order
  })
}

if (import.meta.main) await shop(await connect())
