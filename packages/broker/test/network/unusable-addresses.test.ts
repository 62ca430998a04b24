import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'

test('a broker that cannot listen names the listener, the reason and what to change', async () => {
  await using cluster = await InspectableCluster.start(1)
  const taken = cluster.address(0)
  for (const [address, reason] of [
    // No DNS is asked for a name with an empty part.
    ['no..name:0', /names a host that does not resolve\. Fix: correct listeners in/],
    [
      `127.0.0.1:${taken.port}`,
      /is used by another program\. Fix: check whether this broker is already running; otherwise stop that program/,
    ],
    ['192.0.2.1:0', /names an address that this machine does not have/],
  ] as const) {
    const started = cluster.startBroker(1, [`listeners=PLAINTEXT://${address}`])
    await assert.rejects(started, { name: 'ConfigError', message: reason })
    await assert.rejects(started, { message: new RegExp(`listeners=PLAINTEXT://${address}`) })
  }
})
