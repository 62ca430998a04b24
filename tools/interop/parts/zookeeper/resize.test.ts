// Grows the cluster of the Kubernetes manifest from three brokers to six and shrinks it again, under load.
// Prints the figures.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { runCommand } from '../../../../packages/cli/test/run-command.ts'
import { Load } from '../../load/load.ts'
import { without } from '../../peers.ts'
import { deploy } from '../../site/deploy.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator() || without('apache-3.9', 'python')
const partitions = 1_000
const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0)

test('1,000 skewed partitions go from 3 to 6 brokers and back, with one command each', { skip }, async () => {
  await using site = await NamespaceSite.start()
  // Nine servers on a small machine can miss heartbeats.
  const settings = { broker: { 'vivarium.fast.failover.timeout.ms': 0 } }
  const deployment = await deploy(site, 'kubernetes', {
    start: ['zookeeper'],
    replicas: { broker: 6 },
    settings,
  })
  const brokers = deployment.all('broker')
  const start = (ids: number[]) => Promise.all(ids.map(id => brokers[id]!.start().untilReady()))
  await start([0, 1, 2])
  const bootstrapServers = deployment.bootstrapServers.split(',').slice(0, 3).join()
  await using cluster = new Cluster({ bootstrapServers, retryForMs: 300_000 })
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'orders', partitions, replicationFactor: 3 }])
  await start([3, 4, 5])
  await using producer = new Producer(cluster)
  // Zipf's law: from 40 MB down to 40 KB.
  const records = []
  for (let partition = 0; partition < partitions; partition++)
    for (let left = Math.round(40e6 / (partition + 1)); left > 0; left -= 500_000)
      records.push({ topic: 'orders', partition, value: Buffer.alloc(Math.min(left, 500_000)) })
  while (records.length > 0) await producer.send(records.splice(0, 30))

  const vivarium = async (name: string, ...args: string[]) => {
    const { exitCode, stdout, stderr } = await runCommand(name, [
      ...args,
      '--bootstrap-server',
      bootstrapServers,
    ])
    assert.equal(exitCode, 0, stdout + stderr)
    return stdout
  }
  const bytesOn = async (id: number) =>
    sum(
      (await admin.describeLogDirs(id)).flatMap(({ replicas }) => replicas.map(({ sizeBytes }) => sizeBytes)),
    )
  const copiedBytes = async () => {
    const name = 'kafka_server_brokertopicmetrics_reassignmentbytesin_total'
    let bytes = 0
    for (const { hostname } of brokers) {
      const page = await fetch(`http://${hostname}:8080/metrics?name[]=${name}`)
      bytes += Number(/^\w+ (\S+)$/m.exec(await page.text())![1])
    }
    return bytes
  }
  assert.equal(await copiedBytes(), 0)
  await using load = new Load(bootstrapServers, 'orders')
  await load.take(10)

  const step = async (ids: number[], necessaryBytes: number, ...command: [string, ...string[]]) => {
    console.log(`before: ${await load.take(20)}`)
    const [beganMs, copiedBefore] = [performance.now(), await copiedBytes()]
    await vivarium(...command)
    console.log(
      `${command.join(' ')}, ${Math.round((performance.now() - beganMs) / 1000)} s: ${await load.take()}`,
    )
    const ratio = ((await copiedBytes()) - copiedBefore) / necessaryBytes
    console.log(`copied ${ratio.toFixed(3)} times the necessary ${Math.round(necessaryBytes / 1e6)} MB`)
    assert.ok(ratio > 0.8 && ratio <= 1.2)
    const states = (await admin.describeTopics(['orders']))[0]!.partitions
    for (const [name, values] of Object.entries({
      bytes: await Promise.all(ids.map(bytesOn)),
      leaders: ids.map(id => states.filter(({ leader }) => leader === id).length),
      replicas: ids.map(id => states.filter(({ replicas }) => replicas.includes(id)).length),
    })) {
      const deviation = Math.max(...values.map(value => Math.abs((value * ids.length) / sum(values) - 1)))
      console.log(`${name} within ${(100 * deviation).toFixed(1)} % of the mean`)
      assert.ok(deviation <= 0.1, `${name}: ${values}`)
    }
    for (const { replicas } of states)
      assert.equal(new Set(replicas.map(id => cluster.brokers.get(id)!.rack)).size, 3)
    assert.match(await vivarium('rebalance'), /Nothing to reassign/)
  }
  await step([0, 1, 2, 3, 4, 5], sum(await Promise.all([0, 1, 2].map(bytesOn))) / 2, 'rebalance')
  await step([0, 1, 2], sum(await Promise.all([3, 4, 5].map(bytesOn))), 'drain', '3', '4', '5')
  await vivarium('ok-to-stop', '3', '4', '5')
  for (const broker of brokers.slice(3)) assert.equal(await broker.stop(), 0)
  await load.stop()
  await load.take()
})
