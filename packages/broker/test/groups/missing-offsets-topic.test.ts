import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, findCoordinator } from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'

test('a broker names the setting that keeps consumer groups waiting', async () => {
  await using cluster = await InspectableCluster.start(1, ['offsets.topic.replication.factor=3'])
  const request = { key: 'readers', keyType: 0, coordinatorKeys: [] }
  const answer = await cluster.client.requestTo(cluster.address(0), findCoordinator, 3, request, {
    timeoutMs: 10_000,
  })
  assert.equal(answer.errorCode, errorCode.COORDINATOR_NOT_AVAILABLE)
  assert.match(
    answer.errorMessage!,
    /__consumer_offsets cannot be created: see the broker log for the reason/,
  )
  assert.match(
    cluster.log(),
    /Could not create topic __consumer_offsets: .*available brokers: 1\. Fix: start more brokers, or lower offsets\.topic\.replication\.factor/,
  )
})
