import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FrameDecoder } from '@vivarium/bytes'
import {
  type Api,
  buildBatch,
  createTopics,
  decodeResponse,
  encodeRequest,
  errorCode,
  listOffsets,
  type ProduceResponse,
  produce,
} from '@vivarium/kafka-protocol'
import { nodeNetwork } from '@vivarium/platform/node'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'

const timeoutMs = 10_000
const topic = 'orders'

async function clusterWithTopic(
  brokers: number,
  configs: { name: string; value: string }[] = [],
): Promise<InspectableCluster> {
  const cluster = await InspectableCluster.start(brokers)
  const topics = [{ name: topic, numPartitions: 1, replicationFactor: brokers, assignments: [], configs }]
  await cluster.client.requestTo(cluster.address(0), createTopics, 5, { topics, timeoutMs }, { timeoutMs })
  await until(
    () => leaderOf(cluster) !== undefined,
    () => `${topic} has no leader:\n${cluster.log()}`,
  )
  return cluster
}

function leaderOf(cluster: InspectableCluster): number | undefined {
  const leads = (id: number) => cluster.brokers.get(id)!.replicas.partition(topic, 0)?.isLeader === true
  return [...cluster.brokers.keys()].find(leads)
}

interface Sent {
  api: Api
  version: number
  body: unknown
}

function production(acks: number, keys: (string | null)[] = [null]): Sent {
  const records = keys.map(key => ({
    key: key === null ? null : Buffer.from(key),
    value: Buffer.from('v'),
    timestampMs: 1_000,
  }))
  const partitionData = [{ index: 0, records: buildBatch({ baseOffset: 0, records }) }]
  const body = { acks, timeoutMs, topicData: [{ name: topic, partitionData }] }
  return { api: produce, version: 9, body }
}

/** Sends all requests together on one connection. Returns the responses in arrival order. */
async function sendTogether(cluster: InspectableCluster, requests: readonly Sent[], count: number) {
  const connection = await nodeNetwork.connect(cluster.address(leaderOf(cluster)!), { timeoutMs })
  const decoder = new FrameDecoder(1_000_000)
  const frames: Buffer[] = []
  const done = new Promise<void>((resolve, reject) => {
    connection.onClose = () => reject(new Error(`closed after ${frames.length} responses`))
    connection.onData = chunk => {
      decoder.push(chunk, frame => frames.push(frame))
      if (frames.length === count) resolve()
    }
  })
  const sent = requests.map(({ api, version, body }, correlationId) =>
    encodeRequest(api, version, { correlationId, clientId: 'test' }, body as never),
  )
  connection.write(Buffer.concat(sent))
  await done
  connection.destroy()
  return frames.map(frame => {
    const { api, version } = requests[frame.readInt32BE(0)]!
    return decodeResponse(api, version, frame)
  })
}

function offsetIn(body: unknown): number {
  return (body as ProduceResponse).responses[0]!.partitionResponses[0]!.baseOffset
}

test('pipelined requests are processed and answered in order, and later ones see the earlier writes', async () => {
  await using cluster = await clusterWithTopic(2)
  const partitions = [{ partitionIndex: 0, timestamp: -1 }]
  const latest: Sent = {
    api: listOffsets,
    version: 1,
    body: { replicaId: -1, topics: [{ name: topic, partitions }] },
  }
  // acks=1 is ready before the acks=all that was sent ahead of it; acks=0 has no response.
  const requests = [production(-1), production(1), production(0), production(-1), latest, production(1)]
  const responses = await sendTogether(cluster, requests, 5)
  assert.deepEqual(
    responses.map(({ correlationId }) => correlationId),
    [0, 1, 3, 4, 5],
  )
  assert.deepEqual(
    [0, 1, 2, 4].map(index => offsetIn(responses[index]!.body)),
    [0, 1, 3, 4],
  )
  const [{ partitions: found }] = (responses[3]!.body as { topics: [{ partitions: { offset: number }[] }] })
    .topics
  assert.equal(found[0]!.offset, 4)
})

test('a compacted topic refuses records without a key, and names their indexes', async () => {
  await using cluster = await clusterWithTopic(1, [{ name: 'cleanup.policy', value: 'compact' }])
  const [response] = await sendTogether(cluster, [production(1, ['a', null, 'b', null])], 1)
  const refused = (response!.body as ProduceResponse).responses[0]!.partitionResponses[0]!
  assert.equal(refused.errorCode, errorCode.INVALID_RECORD)
  assert.deepEqual(
    refused.recordErrors.map(({ batchIndex }) => batchIndex),
    [1, 3],
  )
  assert.match(refused.errorMessage!, /compacted/)
  assert.equal(offsetIn((await sendTogether(cluster, [production(1, ['a'])], 1))[0]!.body), 0)
})
