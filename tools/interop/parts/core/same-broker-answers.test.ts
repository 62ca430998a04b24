import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { Admin, Cluster, TransactionalProducer } from '@vivarium/kafka-client'
import { InspectableCluster } from '../../../../packages/test-support/src/inspectable-cluster.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { BrokerProcess } from '../../brokers.ts'
import { without } from '../../peers.ts'
import { TwinBrokers } from './twin-brokers.ts'

// Sends the same random requests to a Vivarium and an Apache broker and compares the responses. For a longer
// run: `SEED=7
// STEPS=100000 npm run interop -- same-broker-answers`.
const seed = Number(process.env.SEED ?? 1)
const steps = Number(process.env.STEPS ?? 3_000)

const settings = [
  // The defaults differ on purpose.
  'log.flush.interval.messages=9223372036854775807',
  // Apache's brokers have no others in a cluster with ZooKeeper.
  'group.coordinator.rebalance.protocols=classic',
  'auto.create.topics.enable=false',
  // An expired session would change the leader epochs of one broker for the rest of the test.
  'zookeeper.session.timeout.ms=600000',
  // The records have old timestamps.
  'log.retention.check.interval.ms=2000000000',
  'transaction.state.log.num.partitions=3',
  'transaction.state.log.replication.factor=1',
  'transaction.state.log.min.isr=1',
]

/** Searches by time in a topic with three transactions of old records, before and after a purge. */
async function searchesByTime(bootstrapServers: string) {
  await using cluster = new Cluster({ bootstrapServers })
  await using producer = new TransactionalProducer(cluster, { transactionalId: 'searched' })
  const admin = new Admin(cluster)
  const partition = { topic: 'searched', partition: 0 }
  const offsetAt = async (at: 'latest' | 'maxTimestamp' | number) =>
    (await admin.listOffsets([partition], at))[0]?.offset
  await admin.createTopics([{ name: partition.topic, partitions: 1, replicationFactor: 1 }])
  for (const [i, timestampMs] of [1_000, 2_000, 3_000].entries()) {
    await producer.transaction(() => producer.send({ ...partition, value: 'old', timestampMs }))
    await until(async () => (await offsetAt('latest')) === 2 * i + 2)
    // The markers must differ in their timestamps.
    await setTimeout(5)
  }
  // Apache's brokers find nothing from the time of a purged record, if that record was alone in its segment.
  const search = () =>
    Promise.all((['maxTimestamp', 1_500, 2_000, 3_000, 4_000, 2 * Date.now()] as const).map(offsetAt))
  const before = await search()
  await admin.deleteRecords([{ ...partition, offset: 2 }])
  return [before, await search()]
}

test('a broker responds to random requests as Apache’s does', { skip: without('apache-3.9') }, async () => {
  await using cluster = await InspectableCluster.start(1, settings)
  await using apache = await BrokerProcess.configure(0, `${cluster.zooKeeperConnect}/apache`, [
    ...settings,
    'offsets.topic.num.partitions=3',
  ])
  await apache.startApache()
  await using twins = new TwinBrokers([apache.address, ...cluster.bootstrap])
  await twins.prepare()
  const differences = await twins.compare(seed, steps)
  const lines = differences.map(({ what, count, example }) => `${count}× ${what}\n      ${example}`)
  assert.equal(differences.length, 0, `of seed ${seed}:\n${lines.join('\n')}`)
  assert.deepEqual(await searchesByTime(cluster.bootstrap[0]!), await searchesByTime(apache.address))
})
