import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from 'vivarium/kafka'
import { testDriver } from 'vivarium/streams'
import { startCluster } from 'vivarium/testing'
import { boughtTogether, histories, purchases, recommend, shop } from './recommendation.ts'

const bought = [
  ['ann', 'tea'],
  ['ann', 'cup'],
  ['ann', 'honey'],
  ['bob', 'tea'],
  ['bob', 'cup'],
  ['cat', 'tent'],
  ['dan', 'tea'],
].map(([customer, item]) => ({ customer: customer!, item: item! }))

test('items that the same customers bought are counted together', () => {
  const driver = testDriver(shop)
  for (const purchase of bought) driver.send(purchases, null, purchase)
  assert.deepEqual(driver.table(boughtTogether).get('tea'), { cup: 2, honey: 1 })
  assert.equal(driver.table(boughtTogether).get('tent'), null)
})

test('queries return recommendations while purchases arrive', async () => {
  await using servers = await startCluster()
  const { bootstrapServers } = servers
  await using cluster = new Cluster({ bootstrapServers })
  await new Admin(cluster).createTopics([{ name: purchases.name, partitions: 2 }])
  await using running = await shop.start({ bootstrapServers, state: 'memory', queries: {} })
  const producer = new Producer(cluster)
  await producer.send(
    bought.map(one => ({ topic: purchases.name, key: one.customer, value: JSON.stringify(one) })),
  )
  await producer.close()
  const tables = { histories: running.table(histories), boughtTogether: running.table(boughtTogether) }
  while ((await recommend(tables, 'dan')).length < 2);
  assert.deepEqual(await recommend(tables, 'dan'), ['cup', 'honey'])
  assert.deepEqual(await recommend(tables, 'nobody'), [])
})
