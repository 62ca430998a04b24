// Restarts all servers of the Kubernetes manifest as a StatefulSet does, knowing only SIGTERM and /ready.
// Prints the latencies of the writes. `ROUNDS=20 BEHIND_MB=1000 npm run interop -- rolling-restart` is the
// long run.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { Load } from '../../load/load.ts'
import { without } from '../../peers.ts'
import { deploy } from '../../site/deploy.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator() || without('apache-3.9', 'python')
const rounds = Number(process.env.ROUNDS ?? 2)
const behindMb = Number(process.env.BEHIND_MB ?? 100)

test('rolling restarts fail no write, and never go below min.insync.replicas', { skip }, async () => {
  await using site = await NamespaceSite.start()
  const deployment = await deploy(site, 'kubernetes', { start: ['zookeeper', 'broker'] })
  const brokers = deployment.all('broker')
  await using cluster = new Cluster(deployment.client)
  await new Admin(cluster).createTopics(
    ['orders', 'bulk'].map(name => ({ name, partitions: 12, replicationFactor: 3 })),
  )
  await using load = new Load(deployment.bootstrapServers, 'orders')
  await load.take(5)

  for (let round = 1; round <= rounds; round++) {
    for (const server of [...deployment.all('zookeeper'), ...brokers].toReversed()) {
      assert.equal(await server.stop(), 0)
      let unlimit = () => {}
      if (round === 2 && server === brokers[2]) {
        await using producer = new Producer(cluster)
        const value = Buffer.alloc(500_000, 'x')
        for (let i = 0; i < 2 * behindMb; i++)
          await producer.send([{ topic: 'bulk', partition: i % 12, value }])
        unlimit = site.hostOf(server).limitBandwidth(80)
      }
      await server.start().untilReady(600_000)
      unlimit()
    }
    if (round === rounds) await load.stop()
    console.log(`round ${round}: ${await load.take()}`)
  }

  // Brokers log each role with its ISR.
  for (const { log } of brokers) {
    assert.match(log, /ISR \[\d,\d\]/)
    assert.deepEqual(log.match(/^.*ISR \[\d\].*$/gm), null)
  }
  const beganMs = performance.now()
  assert.deepEqual(await Promise.all(brokers.map(broker => broker.stop())), [0, 0, 0])
  console.log(`all brokers stopped at once in ${Math.round(performance.now() - beganMs)} ms`)
})
