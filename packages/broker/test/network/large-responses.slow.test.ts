import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import {
  BatchCursor,
  buildBatch,
  decodeResponse,
  encodeRequest,
  errorCode,
  fetch,
  produce,
} from '@vivarium/kafka-protocol'
import { nodeNetwork } from '@vivarium/platform/node'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'

const timeoutMs = 30_000
const mb = 1024 * 1024

/**
 * Sends requests without waiting, reads nothing until the broker can send no more, and returns the payload of
 * each response.
 */
async function readLate(
  address: { host: string; port: number },
  requests: readonly Buffer[],
): Promise<Buffer[]> {
  const connection = await nodeNetwork.connect(address, { timeoutMs })
  const frames: Buffer[] = []
  let received = Buffer.alloc(0)
  const done = new Promise<void>((resolve, reject) => {
    connection.onClose = () => reject(new Error(`closed after ${frames.length} responses`))
    connection.onData = chunk => {
      received = Buffer.concat([received, chunk])
      while (received.length >= 4 && received.length >= 4 + received.readInt32BE(0)) {
        const end = 4 + received.readInt32BE(0)
        frames.push(received.subarray(4, end))
        received = received.subarray(end)
      }
      if (frames.length === requests.length) resolve()
    }
  })
  connection.pause()
  for (const request of requests) connection.write(request)
  setImmediate(() => connection.resume())
  await done
  connection.destroy()
  return frames
}

/** Sizes of the records in each topic. */
const topics = { films: [900_000, 100, 900_000, 900_000], books: [50_000, 700_000, 3_000] }

test('a slow reader gets records of any size as they were written', async () => {
  await using cluster = await InspectableCluster.start(1)
  const address = cluster.address(0)
  const written = new Map<string, Buffer[]>()
  for (const [name, sizes] of Object.entries(topics)) {
    await cluster.createTopic(name)
    const batches = sizes.map(size =>
      buildBatch({ records: [{ key: null, value: randomBytes(size), timestampMs: 1_000 }] }),
    )
    for (const records of batches) {
      const topicData = [{ name, partitionData: [{ index: 0, records }] }]
      const request = { acks: 1, timeoutMs, topicData }
      const { responses } = await cluster.client.requestTo(address, produce, 9, request, { timeoutMs })
      assert.equal(responses[0]!.partitionResponses[0]!.errorCode, errorCode.NONE)
    }
    written.set(name, batches)
  }
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 4 * mb }]
  const asked = Object.keys(topics).map(topic => ({ topic, partitions }))
  // Version 11 ends with the records; in version 12 tagged fields follow them.
  for (const version of [11, 12]) {
    for (const isolationLevel of [0, 1]) {
      const body = {
        replicaId: -1,
        minBytes: 1,
        maxWaitMs: 0,
        maxBytes: 16 * mb,
        isolationLevel,
        topics: asked,
      }
      const requests = [1, 2, 3, 4].map(correlationId =>
        encodeRequest(fetch, version, { correlationId, clientId: 'late' }, body),
      )
      for (const [i, frame] of (await readLate(address, requests)).entries()) {
        const { correlationId, body } = decodeResponse(fetch, version, frame)
        assert.equal(correlationId, i + 1)
        for (const { topic, partitions } of body.responses)
          assert.ok(withoutOffsets(partitions[0]!.records!).equals(withoutOffsets(...written.get(topic)!)))
      }
    }
  }
})

/** The part of each batch that its CRC covers. Brokers change the offset and leader epoch before it. */
function withoutOffsets(...pieces: readonly Buffer[]): Buffer {
  const batch = new BatchCursor(Buffer.concat(pieces))
  const found: Buffer[] = []
  while (batch.next()) found.push(batch.buffer.subarray(batch.start + 17, batch.position))
  return Buffer.concat(found)
}
