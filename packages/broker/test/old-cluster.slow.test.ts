import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import {
  Admin,
  Cluster,
  GroupConsumer,
  JobQueue,
  Producer,
  TransactionalProducer,
} from '@vivarium/kafka-client'
import { nodeClock } from '@vivarium/platform/node'
import { agedEnvironment, headroom } from '../../test-support/src/aged-processes.ts'
import { startServer } from '../../test-support/src/embedded-server.ts'
import { freePorts } from '../../test-support/src/free-ports.ts'
import { longTimeouts } from '../../test-support/src/long-timeouts.ts'
import { ServerProcess } from '../../test-support/src/server-process.ts'
import { until } from '../../test-support/src/until.ts'

/** Each round advances every counter at least once. */
const rounds = headroom + 5

async function startBrokers(t: TestContext, folder: string, zookeeperPort: number) {
  const ports = await freePorts(3)
  const brokers = await Promise.all(
    ports.map(async (port, index) => {
      const settings = {
        ...longTimeouts,
        'broker.id': index + 1,
        listeners: `PLAINTEXT://127.0.0.1:${port}`,
        'log.dirs': join(folder, `broker-${index + 1}`),
        'zookeeper.connect': `127.0.0.1:${zookeeperPort}`,
        'vivarium.fast.failover.enable': false,
        'default.replication.factor': 3,
        'min.insync.replicas': 3,
        'offsets.topic.num.partitions': 1,
        'transaction.state.log.num.partitions': 1,
        'share.coordinator.state.topic.num.partitions': 1,
        'group.initial.rebalance.delay.ms': 0,
      }
      const file = join(folder, `server-${index + 1}.properties`)
      await writeFile(
        file,
        Object.entries(settings)
          .map(entry => entry.join('='))
          .join('\n'),
      )
      const broker = ServerProcess.start('broker', file, agedEnvironment)
      t.after(() => broker.stop())
      return broker
    }),
  )
  const output = () => brokers.map(broker => broker.output).join('\n')
  await until(() => brokers.every(broker => /Kafka Server started/.test(broker.output)), output)
  return { bootstrapServers: ports.map(port => `127.0.0.1:${port}`), output }
}

/** Joins a group, reads its next record, and leaves. */
async function readOne(cluster: Cluster, protocol: 'classic' | 'consumer'): Promise<string> {
  const options = {
    groupId: protocol,
    topics: ['orders'],
    startAt: 'earliest',
    protocol,
  } as const
  const consumer = new GroupConsumer(cluster, options)
  const value = await new Promise<string>((resolve, reject) =>
    consumer.eachRecord(record => resolve(String(record.value))).catch(reject),
  )
  await consumer.close()
  return value
}

test('three broker processes and a client cross the limits of their counters, and no request fails', async t => {
  const zookeeper = await startServer({ config: { maxSessionTimeout: 600_000 } })
  const { bootstrapServers, output } = await startBrokers(t, zookeeper.folder, zookeeper.port)
  t.after(() => zookeeper[Symbol.asyncDispose]())
  const clock = { ...nodeClock, headroom }
  await using cluster = new Cluster({ bootstrapServers, clock })
  const admin = new Admin(cluster)
  await admin.createTopics(['orders', 'load'].map(name => ({ name, partitions: 1 })))
  await admin.alterConfigs({ type: 'group', name: 'jobs' }, { 'share.auto.offset.reset': 'earliest' })
  await using unacknowledged = new Producer(cluster, { acks: 0, isIdempotent: false })
  await using producer = new Producer(cluster)
  await using transactional = new TransactionalProducer(cluster, { transactionalId: 'orders' })
  await using queue = new JobQueue(cluster, { groupId: 'jobs', topics: ['orders'] })
  const jobs: string[] = []
  const working = queue.eachJob(job => jobs.push(String(job.value)))
  const load = Array.from({ length: 500 }, () => ({ topic: 'load', value: 'x'.repeat(200) }))

  for (let round = 0; round < rounds; round++) {
    const value = String(round)
    await Promise.all([
      producer.send(load),
      unacknowledged.send(load),
      transactional.transaction(transaction => transaction.send([{ topic: 'orders', value }])),
    ])
    assert.deepEqual(await Promise.all([readOne(cluster, 'classic'), readOne(cluster, 'consumer')]), [
      value,
      value,
    ])
    await until(() => jobs.includes(value), output)
  }
  await queue.close()
  await working
  assert.match(output(), /with generation 2147483647\b[\s\S]*with generation 1\b/)
  assert.doesNotMatch(output(), /ERROR|cannot fetch|Shrinking ISR/)
})
