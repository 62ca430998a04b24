import assert from 'node:assert/strict'
import { test } from 'node:test'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

test('with a selector, a lone record reaches consumers at followers before the followers’ fetches time out', async () => {
  const { world, cluster, client } = await clusterWithOrders(1, [[1, 2, 3]], {
    'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
    'replica.fetch.wait.max.ms': 500,
  })
  for (let offset = 0; offset < 3; offset++) {
    await world.pass(1_000)
    await during(world, 'it is written', client.write(1, 'orders', 0, 'a'))
    for (const id of [2, 3]) {
      const fetched = await during(
        world,
        'it is read',
        client.fetch({ id, epoch: -1 }, 'orders', 0, offset, 20),
      )
      assert.equal(fetched!.highWatermark, offset + 1)
    }
  }
  const { totalFetchRequests } = cluster.brokers[0]!.broker!.replicas.partition('orders', 0)!.traffic
  assert.ok(totalFetchRequests <= 30, `the followers have fetched ${totalFetchRequests} times`)
})
