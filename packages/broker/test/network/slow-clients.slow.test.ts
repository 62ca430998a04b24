import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { buildBatch, createTopics, encodeRequest, errorCode, fetch, produce } from '@vivarium/kafka-protocol'
import type { Connection } from '@vivarium/platform'
import { nodeNetwork } from '@vivarium/platform/node'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'

const timeoutMs = 30_000
const topic = 'orders'
const clients = 1_000
const mb = 1024 * 1024
const requestLimitBytes = 32 * mb
/**
 * Memory for responses, 64 KB for each slow reader, memory for requests, and a little for each connection.
 */
const boundBytes = 64 * mb + clients * 64 * 1024 + requestLimitBytes + 2 * clients * 8 * 1024

setFlagsFromString('--expose-gc')
const collectGarbage: () => void = runInNewContext('gc')

function liveBufferBytes(): number {
  // Buffers are freed in the background after a collection; the next one waits for that.
  collectGarbage()
  collectGarbage()
  return process.memoryUsage().arrayBuffers
}

function production(valueBytes: number) {
  const records = [{ key: null, value: Buffer.alloc(valueBytes, 'v'), timestampMs: 1_000 }]
  const partitionData = [{ index: 0, records: buildBatch({ records }) }]
  return { acks: 1, timeoutMs, topicData: [{ name: topic, partitionData }] }
}

test('a thousand slow readers and a thousand slow writers hold bounded memory, and others are served', async () => {
  await using cluster = await InspectableCluster.start(1, [
    `queued.max.request.bytes=${requestLimitBytes}`,
    `socket.request.max.bytes=${requestLimitBytes}`,
  ])
  const address = cluster.address(0)
  const topics = [{ name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  await cluster.client.requestTo(address, createTopics, 5, { topics, timeoutMs }, { timeoutMs })
  await until(
    () => cluster.brokers.get(0)!.replicas.partition(topic, 0)?.isLeader === true,
    () => `${topic} has no leader:\n${cluster.log()}`,
  )
  const write = async (valueBytes: number) => {
    const { responses } = await cluster.client.requestTo(address, produce, 9, production(valueBytes), {
      timeoutMs,
    })
    assert.equal(responses[0]!.partitionResponses[0]!.errorCode, errorCode.NONE)
  }
  for (let i = 0; i < 40; i++) await write(50_000)

  const memoryBefore = liveBufferBytes()
  const grownBytes = () => liveBufferBytes() - memoryBefore
  const connections: Connection[] = []
  using _ = {
    [Symbol.dispose]: () => {
      for (const connection of connections) connection.destroy()
    },
  }
  const connect = async () => {
    const connection = await nodeNetwork.connect(address, { timeoutMs })
    connections.push(connection)
    return connection
  }
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: mb }]
  const read = { replicaId: -1, minBytes: 1, maxWaitMs: 0, topics: [{ topic, partitions }] }
  const readRequest = encodeRequest(fetch, 11, { correlationId: 1, clientId: 'slow' }, read)
  const halfOfRequest = encodeRequest(
    produce,
    9,
    { correlationId: 1, clientId: 'slow' },
    production(500_000),
  ).subarray(0, 250_000)
  for (let i = 0; i < clients; i++) {
    const reader = await connect()
    const begun = new Promise<void>(resolve => {
      reader.onData = () => {
        reader.pause()
        resolve()
      }
    })
    reader.write(readRequest)
    await begun
    const writer = await connect()
    writer.write(halfOfRequest)
  }
  await until(
    () => grownBytes() > requestLimitBytes + 32 * mb,
    () => `the clients hold only ${grownBytes()} bytes`,
  )
  for (let i = 0; i < 20; i++) await write(100)
  assert.ok(grownBytes() < boundBytes, `${grownBytes()} bytes are held; the bound is ${boundBytes}`)
})
