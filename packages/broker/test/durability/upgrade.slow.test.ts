// Real brokers of an earlier release are replaced one by one while records arrive, and then rolled back.
// `PREVIOUS` names a checkout of that release, with its dependencies installed.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { freePorts } from '../../../test-support/src/free-ports.ts'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { ServerProcess } from '../../../test-support/src/server-process.ts'
import { until } from '../../../test-support/src/until.ts'

const checkout = process.env.PREVIOUS
const skip = checkout === undefined && 'PREVIOUS names no checkout'
const topic = 'orders'
const partitions = 6

const releases = {
  present: (settings: string) => ServerProcess.start('broker', settings),
  previous: (settings: string) =>
    new ServerProcess(process.execPath, [
      // The packages of 0.7 export their sources only under this condition.
      '--conditions=source',
      join(checkout!, 'packages/broker/src/main.ts'),
      settings,
    ]),
}

test('a rolling upgrade and its rollback keep every record and offset, even after kill -9', {
  skip,
}, async () => {
  await using servers = await InspectableCluster.start(0)
  await using stack = new AsyncDisposableStack()
  const ports = await freePorts(3)
  const files = await Promise.all(
    ports.map((port, id) =>
      servers.writeSettings(id, [
        `listeners=PLAINTEXT://127.0.0.1:${port}`,
        'offsets.topic.replication.factor=3',
      ]),
    ),
  )
  const brokers = files.map(releases.previous)
  for (const id of brokers.keys()) stack.defer(() => brokers[id]!.stop())
  const outputs = () => brokers.map(({ output }) => output.slice(-3_000)).join('\n----\n')
  await until(() => brokers.every(({ output }) => /started/.test(output)), outputs)
  await using cluster = new Cluster({
    bootstrapServers: ports.map(port => `127.0.0.1:${port}`),
    logger: { warn: () => {} },
  })
  const admin = new Admin(cluster)
  await until(async () => (await admin.describeCluster()).brokers.length === 3, outputs)
  await admin.createTopics([
    { name: topic, partitions, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } },
  ])

  const producer = new Producer(cluster)
  let rounds = 0
  let isWriting = true
  const writing = (async () => {
    for (; isWriting; await cluster.pause(20)) {
      await producer.send(
        Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value: `${rounds}` })),
      )
      await admin.alterConsumerGroupOffsets('g', [{ topic, partition: 0, offset: ++rounds }])
    }
  })()
  const replace = async (id: number, signal: NodeJS.Signals, release: keyof typeof releases) => {
    await brokers[id]!.stop(signal)
    brokers[id] = releases[release](files[id]!)
    await until(() => /started/.test(brokers[id]!.output), outputs)
    const enough = rounds + 10
    await until(async () => {
      const topics = await admin.describeTopics([topic, '__consumer_offsets'])
      return rounds >= enough && topics.every(each => each.partitions.every(({ isr }) => isr.length === 3))
    }, outputs)
  }
  await until(() => rounds > 10, outputs)
  for (const id of [0, 1, 2]) await replace(id, 'SIGTERM', 'present')
  // Each release then starts on a journal that the other one has left behind.
  await replace(0, 'SIGKILL', 'previous')
  await replace(0, 'SIGKILL', 'present')
  assert.doesNotMatch(brokers[0]!.output, /journal of .* is discarded/)
  for (const id of [0, 1, 2]) await replace(id, 'SIGTERM', 'previous')
  isWriting = false
  await writing

  const values = Array.from({ length: partitions }, (): number[] => [])
  for await (const records of readTopics(cluster, [{ topic, last: Number.POSITIVE_INFINITY }], {
    untilEnd: true,
  }))
    for (const { partition, value } of records) values[partition]!.push(Number(`${value}`))
  for (const ofPartition of values) assert.deepEqual(ofPartition, [...Array(rounds).keys()])
  assert.equal((await admin.listConsumerGroupOffsets('g'))[0]!.offset, rounds)
})
