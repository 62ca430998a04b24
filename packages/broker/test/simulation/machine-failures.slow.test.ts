import assert from 'node:assert/strict'
import { test } from 'node:test'
import { metadata } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { Cluster } from '../../../kafka-client/src/index.ts'
import { brokerPort, during } from '../../../test-support/src/simulation/cluster.ts'
import { MachineFailures, machineFailureCluster, machineFaults } from './machine-failures.ts'
import { clusterWithOrders } from './orders.ts'

for (const fault of machineFaults)
  test(`writes pause for at most 3 s after a ${fault} of the machine with the ZooKeeper leader and the controller`, async t => {
    const failures = new MachineFailures(machineFailureCluster(new World(1)))
    await failures.start()
    const victim = await failures.machineWithBothLeaders()
    await failures.suffer({ fault, victim, downMs: 4_000, staleMs: 8_000 })
    assert.deepEqual(await failures.finish(), [])
    t.diagnostic(`longest write: ${failures.clients.longestWriteMs.toFixed()} ms`)
  })

test('a client does not reuse an idle connection to a broker that has lost power and returned at a new address', async () => {
  const { world, cluster } = await clusterWithOrders(1, [[1, 2, 3]])
  const [witness, , victim] = cluster.brokers
  const { network, clock, random } = world.machine('10.0.5.1').start()
  const client = new Cluster({ bootstrapServers: `${witness!.host}:${brokerPort}`, network, clock, random })
  const askVictim = () => during(world, 'it answers', client.broker(victim!.id, metadata, { topics: [] }))
  await askVictim()
  victim!.losePower()
  world.network.moveAway(victim!.host)
  await world.pass(5_000)
  await during(world, 'the client sees the failure', client.refresh([]))
  victim!.boot()
  await world.pass(5_000)
  assert.equal((await askVictim()).brokers.length, 3)
})
