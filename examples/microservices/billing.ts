// Writes an invoice for each order. Any number of instances may run: the elected leader is active, and the others are on
// standby.
import { Admin, Producer, readTopics } from 'vivarium/kafka'
import { leadershipOf } from 'vivarium/zookeeper/recipes'
import { connect, type Service } from './connect.ts'

export async function billing({ kafka, zk }: Service): Promise<void> {
  const admin = new Admin(kafka)
  const producer = new Producer(kafka)

  for await (const { signal } of leadershipOf(zk, '/elections/billing', `billing ${process.pid}`)) {
    console.log(`billing ${process.pid} is elected`)
    const done = await admin.listConsumerGroupOffsets('billing', null, { requireStable: true })
    const offsets = new Map(done.map(({ partition, offset }) => [partition, offset]))
    for await (const orders of readTopics(kafka, [{ topic: 'orders', last: Infinity, offsets }], {
      signal,
    })) {
      await producer.send(orders.map(({ key, value }) => ({ topic: 'invoices', key, value })))
      for (const { partition, offset } of orders) offsets.set(partition, offset + 1)
      const progress = [...offsets].map(([partition, offset]) => ({ topic: 'orders', partition, offset }))
      await admin.alterConsumerGroupOffsets('billing', progress)
      console.log(`billing ${process.pid} has written ${orders.length} invoices`)
    }
  }
}

if (import.meta.main) await billing(await connect())
