import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'

test('a second broker on the same log.dirs stops with an error before it reads them, and the first is not disturbed', async () => {
  await using cluster = await InspectableCluster.start(1)
  const first = cluster.brokers.get(0)!
  await assert.rejects(cluster.startBroker(0), {
    name: 'ConfigError',
    message:
      /^server-0\.properties:3: log\.dirs=.* is in use by another server \(.*\)\. Fix: stop that server/,
  })
  assert.equal(first.metadata.isAlive(0), true)
  await cluster.stopBroker(0)
  await cluster.startBroker(0)
})
