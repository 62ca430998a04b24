import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, encodeRequest, produce } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { brokerPort, clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'

const pieceBytes = 4_000

test('a client that stops in the middle of a request does not prevent others from sending theirs', async () => {
  const world = new World(1)
  const cluster = clusterOf(1, world, {
    settings: { 'queued.max.request.bytes': 110_000, 'socket.request.max.bytes': 110_000 },
  })
  await start(cluster)
  const address = { host: cluster.brokers[0]!.host, port: brokerPort }
  const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(100_000), timestampMs: 1 }] })
  const topicData = [{ name: 'unknown', partitionData: [{ index: 0, records }] }]
  const request = encodeRequest(
    produce,
    9,
    { correlationId: 1, clientId: 'slow' },
    { acks: 1, timeoutMs: 1_000, topicData },
  )
  const { network, clock } = world.machine('10.0.9.1').start()
  /**
   * Sends the first `sizeBytes` of the request, piece by piece. Returns whether the broker has answered, or
   * closed.
   */
  const send = async (sizeBytes: number) => {
    const connection = await network.connect(address, { timeoutMs: 1_000 })
    const seen = { isAnswered: false, isClosed: false }
    connection.onData = () => {
      seen.isAnswered = true
    }
    connection.onClose = () => {
      seen.isClosed = true
    }
    for (let at = 0; at < sizeBytes; at += pieceBytes) {
      connection.write(request.subarray(at, Math.min(at + pieceBytes, sizeBytes)))
      await new Promise<void>(resolve => clock.after(1, resolve))
    }
    return seen
  }
  const stopped = await during(world, 'half a request is sent', send(50_000))
  const complete = await during(world, 'a whole one is sent', send(request.length))
  await world.pass(5_000)
  assert.deepEqual([stopped.isClosed, complete.isAnswered], [false, false])
  await world.until('the whole one is answered', 50_000, () => complete.isAnswered)
  await world.until('the other one is cut off', 1_000, () => stopped.isClosed)
})
