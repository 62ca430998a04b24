import assert from 'node:assert/strict'
import { dirname } from 'node:path/posix'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

/** The znodes that brokers read at startup or in the background, and that no healthy partition depends on. */
const paths = [
  '/brokers/rebalance',
  '/brokers/suspicions/2',
  '/brokers/topics/other',
  '/admin/kept_topics/VnWTfG0AOxt8vQSvY11xzQ',
  '/admin/kept_topics/not-an-id',
  '/admin/reassign_partitions',
  '/admin/preferred_replica_election',
  '/config/topics/other',
  '/config/clients/other',
  '/config/changes/config_change_0000000099',
  '/isr_change_notification/isr_change_0000000099',
  '/log_dir_event_notification/log_dir_event_0000000099',
]

for (const content of [
  '',
  'null',
  '{"version":1}',
  '{"version":1,"state":7,"partitions":[null],"config":{"a":null},"drained":{}}',
])
  test(`brokers restart and accept writes although znodes hold '${content}'`, async () => {
    const { world, cluster, client } = await clusterWithOrders(1, [[1, 2, 3]], {
      'vivarium.deleted.topic.retention.ms': 60_000,
    })
    const { zookeeper } = cluster.brokers[0]!.broker!
    for (const path of paths) {
      await during(world, `${dirname(path)} exists`, zookeeper.ensure(dirname(path)))
      await during(world, `${path} is created`, zookeeper.create(path, content))
    }
    await world.pass(500)
    for (const broker of cluster.brokers) broker.kill()
    for (const broker of cluster.brokers) broker.boot()
    await world.pass(12_000)
    for (const { isServing, log } of cluster.brokers) {
      assert.ok(isServing, log)
      assert.doesNotMatch(log, /Error processing controller event/)
    }
    const { leader } = cluster.brokers[0]!.broker!.metadata.partition('orders', 0)!
    assert.equal(
      await during(world, 'a record is written', client.write(leader, 'orders', 0, 'x')),
      errorCode.NONE,
    )
  })
