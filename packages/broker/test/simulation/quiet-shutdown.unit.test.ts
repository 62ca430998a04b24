import assert from 'node:assert/strict'
import { test } from 'node:test'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

test('a follower that shuts down does not report its interrupted fetch as a failure', async () => {
  const settings = { 'controlled.shutdown.enable': 'false' }
  const { world, cluster } = await clusterWithOrders(1, [[1, 2]], settings)
  await world.pass(5_000)
  const follower = cluster.brokers[1]!
  await during(world, 'the follower has shut down', follower.shutDown())
  const sinceShutdown = follower.log.slice(follower.log.indexOf('shutting down'))
  assert.match(sinceShutdown, /shut down completed/)
  assert.doesNotMatch(sinceShutdown, / (warn|error) /)
})
