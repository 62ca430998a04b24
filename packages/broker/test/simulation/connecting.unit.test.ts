import assert from 'node:assert/strict'
import { test } from 'node:test'
import { apiVersions } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { brokerPort, clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'

test('the timeout for connecting to another broker doubles with each attempt, up to the maximum, until one succeeds', async () => {
  const world = new World(1)
  const settings = {
    'socket.connection.setup.timeout.ms': 100,
    'socket.connection.setup.timeout.max.ms': 300,
  }
  const cluster = clusterOf(2, world, { settings })
  await start(cluster)
  const [here, there] = cluster.brokers.map(({ host }) => host) as [string, string]
  const { channels } = cluster.brokers[0]!.broker!
  const request = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
  const ask = () =>
    channels.requestTo({ host: there, port: brokerPort }, apiVersions, 3, request, {
      timeoutMs: 5_000,
      purpose: 'test',
    })
  /** The time after which an attempt fails. */
  const limitMs = async () => {
    const startMs = world.nowMs
    await assert.rejects(during(world, 'the attempt ends', ask()), /ETIMEDOUT/)
    return Math.round(world.nowMs - startMs)
  }
  world.partition([here], [there], false)
  assert.deepEqual([await limitMs(), await limitMs(), await limitMs(), await limitMs()], [100, 200, 300, 300])
  world.network.heal()
  await during(world, 'the broker answers', ask())
})
