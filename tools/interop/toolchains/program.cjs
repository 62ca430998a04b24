// Uses the clients and the test kit from CommonJS. REGISTRY is the URL of a schema registry in another process.
const assert = require('node:assert/strict')
const { Cluster, GroupConsumer, Producer } = require('vivarium/kafka')
const { avro, schemaRegistry } = require('vivarium/kafka/avro')
const { ZooKeeper } = require('vivarium/zookeeper')

/** Runs against a cluster of the test kit. */
async function useClients(cluster, compressions = ['gzip', 'snappy', 'lz4', 'zstd']) {
  const kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  await cluster.createTopic('orders')
  for (const compression of compressions)
    await new Producer(kafka, { compression }).send([{ topic: 'orders', value: compression }])
  const consumer = new GroupConsumer(kafka, { groupId: 'billing', topics: ['orders'], startAt: 'earliest' })
  const billing = consumer.eachRecord(({ value }) => cluster.produce('invoices', [value]))
  await cluster.untilCaughtUp('billing', { timeoutMs: 60_000 })
  await consumer.close()
  await billing
  await kafka.close()
  assert.equal((await cluster.consume('invoices')).map(({ value }) => value).join(), compressions.join())

  const zk = await ZooKeeper.connect(cluster.zookeeperConnect)
  await zk.create('/greeting', 'hello')
  await zk.close()
  assert.equal((await cluster.znodes('/greeting'))['/greeting'], 'hello')

  // A format that is called directly loads its schema in another thread.
  const format = avro(schemaRegistry(process.env.REGISTRY), 'greetings-value', 'string')
  const bytes = Buffer.from(format.serialize('hello'))
  assert.equal(format.deserialize(bytes, 0, bytes.length), 'hello')
}

module.exports = { useClients }
