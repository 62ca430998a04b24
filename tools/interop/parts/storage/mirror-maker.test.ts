import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Cluster, Producer, readTopics, TransactionalProducer } from '@vivarium/kafka-client'
import { temporaryFolder } from '../../../../packages/test-support/src/embedded-server.ts'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { ServerProcess } from '../../../../packages/test-support/src/server-process.ts'
import { until } from '../../brokers.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { classpath, without } from '../../peers.ts'

// Runs MirrorMaker with the configuration that the manual gives. It keeps the state of Kafka Connect in the
// new cluster.

const manual = readFileSync('docs/guides/leaving.md', 'utf8')
const documented = /^ *clusters=[^`]*/m.exec(manual)![0]
const forOneBroker = [
  ...['', 'checkpoints.topic.', 'heartbeats.topic.', 'offset-syncs.topic.'],
  ...['config.storage.', 'offset.storage.', 'status.storage.'],
].map(prefix => `${prefix}replication.factor=1`)
const withoutWaiting = ['refresh.topics', 'refresh.groups', 'emit.checkpoints', 'sync.group.offsets'].map(
  name => `${name}.interval.seconds=1`,
)

const orders = (from: number, count: number) =>
  Array.from({ length: count }, (_, i) => ({
    topic: 'orders',
    partition: i % 2,
    key: `customer-${i % 7}`,
    value: i % 50 === 49 ? null : `order ${from + i}`,
    headers: [['source', 'shop']] as [string, string][],
  }))

/** The committed records of the topic, with all that a copy must keep. */
async function recordsIn(cluster: Cluster): Promise<string[]> {
  const found: { partition: number; text: string }[] = []
  const options = { untilEnd: true, isReadCommitted: true }
  for await (const records of readTopics(cluster, [{ topic: 'orders', last: Infinity }], options))
    for (const { partition, key, value, timestampMs, headers } of records)
      found.push({ partition, text: `${partition} ${key} ${value} ${timestampMs} ${headers}` })
  return found.sort((a, b) => a.partition - b.partition).map(({ text }) => text)
}

for (const [from, to] of [
  ['ours', 'apache-4.4'],
  ['apache-4.4', 'ours'],
] as const)
  test(`MirrorMaker copies records, topic configuration and committed offsets from ${from} to ${to}`, {
    skip: without('apache-4.4', 'mirror-maker'),
  }, async () => {
    await using oldBroker = await LoneBroker.start(from)
    await using newBroker = await LoneBroker.start(to)
    await using source = new Cluster({ bootstrapServers: oldBroker.address })
    await using target = new Cluster({ bootstrapServers: newBroker.address })
    const [oldAdmin, newAdmin] = [new Admin(source), new Admin(target)]
    await oldAdmin.createTopics([{ name: 'orders', partitions: 2, configs: { 'retention.ms': '86400000' } }])
    await using transactional = new TransactionalProducer(source, { transactionalId: 'shop' })
    await transactional.transaction(tx => tx.send(orders(0, 200)))

    await using folder = await temporaryFolder()
    const file = join(folder.path, 'mirror.properties')
    const settings = documented
      .replace('host1:9092', oldBroker.address)
      .replace('host4:9092', newBroker.address)
    writeFileSync(
      file,
      [settings, ...forOneBroker, ...withoutWaiting, 'offset.flush.interval.ms=1000'].join('\n'),
    )
    const java = [...shortLived, '-Xmx384m', '-cp', classpath('mirror-maker')]
    await using running = new AsyncDisposableStack()
    const mirror = new ServerProcess('java', [...java, 'org.apache.kafka.connect.mirror.MirrorMaker', file])
    running.defer(() => mirror.stop())
    const untilMirrored = (what: string, isSo: () => Promise<boolean>) =>
      until(isSo, () => `${what} does not arrive:\n${mirror.output.slice(-10_000)}`)

    await untilMirrored('the topic', async () => (await newAdmin.listTopics()).includes('orders'))
    await using producer = new Producer(source)
    await producer.send(orders(200, 300))
    await untilMirrored('the last record', async () => (await recordsIn(target)).length >= 500)
    assert.deepEqual(await recordsIn(target), await recordsIn(source))
    const configs = await newAdmin.describeConfigs({ type: 'topic', name: 'orders' }, ['retention.ms'])
    assert.equal(configs[0]!.value, '86400000')

    // The transaction's marker takes an offset only in the old cluster, so MirrorMaker must translate the
    // offsets.
    const ends = (offset: number) => [0, 1].map(partition => ({ topic: 'orders', partition, offset }))
    await oldAdmin.alterConsumerGroupOffsets('billing', ends(251))
    await untilMirrored('the group', async () => {
      const committed = await newAdmin.listConsumerGroupOffsets('billing')
      return committed.length === 2 && committed.every(({ offset }) => offset === 250)
    })
  })
