import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addOffsetsToTxn, addPartitionsToTxn, encodeRequest, endTxn } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { brokerPort, clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'

const header = { correlationId: 1, clientId: 'test' }
const producer = { transactionalId: 'payments', producerId: 1, producerEpoch: 0 }
const addOffsets = (version: number) =>
  encodeRequest(addOffsetsToTxn, version, header, { ...producer, groupId: 'billing' })
const addPartitions = encodeRequest(addPartitionsToTxn, 0, header, {
  v3AndBelowTransactionalId: producer.transactionalId,
  v3AndBelowProducerId: producer.producerId,
  v3AndBelowProducerEpoch: producer.producerEpoch,
  v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
})
const commit = encodeRequest(endTxn, 1, header, { ...producer, committed: true })

test('after a disruption, a broker wakes a producer of librdkafka that falls silent while it sends offsets', async () => {
  const world = new World(1)
  const cluster = clusterOf(2, world)
  await start(cluster)
  const { network } = world.machine('10.0.4.1').start()
  const isClosedAfter = async (...requests: Buffer[]) => {
    const address = { host: cluster.brokers[0]!.host, port: brokerPort }
    const connection = await during(world, 'it connects', network.connect(address, { timeoutMs: 1_000 }))
    let isClosed = false
    connection.onClose = () => (isClosed = true)
    for (const request of requests) connection.write(request)
    await world.pass(14_000)
    return isClosed
  }

  await world.pass(900_000)
  assert.equal(await isClosedAfter(addOffsets(0)), false)
  cluster.brokers[1]!.kill()
  assert.equal(await isClosedAfter(addOffsets(0)), true)
  // The client registers the partitions of its records in the background, so it may do that last.
  assert.equal(await isClosedAfter(addOffsets(0), addPartitions), true)
  assert.equal(await isClosedAfter(addPartitions), false)
  assert.equal(await isClosedAfter(addOffsets(0), addPartitions, commit), false)
  assert.equal(await isClosedAfter(addOffsets(0), commit), false)
  assert.equal(await isClosedAfter(addOffsets(3)), false)
})
