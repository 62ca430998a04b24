import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BatchCursor, errorCode } from '@vivarium/kafka-protocol'
import { healthyNetwork } from '@vivarium/simulator'
import { healNetwork } from '../../../test-support/src/simulation/faults.ts'
import { type Cluster, ConnectionError, Producer, type ProducerOptions } from '../../src/index.ts'
import type { ProduceRequest } from '../../src/producer/produce-request.ts'
import { type Scene, simulated } from '../simulated.ts'

test('a producer has one request in flight for each leader, and one for a partition whose leader changes', t =>
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 'orders', partitions: 2 }])
    const cluster = scene.connect()
    const producer = new Producer(cluster)
    const sendTo = (partition: number) => producer.send([{ topic: 'orders', partition, value: 'order' }])
    await sendTo(0)
    // Each request begins by asking for a connection, and stays in flight from then on.
    const requests = t.mock.method(cluster, 'connectionFor', () => new Promise(() => {}))
    void sendTo(0)
    await scene.sleep(100)
    t.mock.method(cluster, 'leaderOf', (_topic: string, partition: number) => (partition === 0 ? 2 : 1))
    for (const partition of [0, 1]) void sendTo(partition)
    await scene.sleep(100)
    assert.deepEqual(
      requests.mock.calls.map(call => call.arguments[1]),
      [1],
    )
  })())

/** Writes twenty full batches to one partition, and returns the largest number of requests that were in flight. */
async function mostInFlight(scene: Scene, options: ProducerOptions, recordBytes = 500_000): Promise<number> {
  await scene.topicWith('orders', 0)
  let [count, most] = [0, 0]
  const cluster = scene.connect({
    onRequest({ api, responseBytes }) {
      if (api !== 'Produce') return
      most = Math.max(most, ++count)
      void responseBytes.then(() => count--)
    },
  })
  const producer = new Producer(cluster, options)
  scene.world.network.faults = { ...healthyNetwork, latencyMs: [50, 50] }
  const keys = Array.from({ length: 20 }, (_, index) => `${index}`)
  const sent: Promise<void>[] = []
  for (const key of keys) {
    sent.push(producer.send({ topic: 'orders', key, value: Buffer.alloc(recordBytes) }))
    await scene.sleep(50)
  }
  await Promise.all(sent)
  assert.deepEqual(
    (await scene.read('orders')).map(({ key }) => `${key}`),
    keys,
  )
  return most
}

test(
  'an idempotent producer has five batches of a partition in flight',
  simulated(async scene => assert.equal(await mostInFlight(scene, {}), 5)),
)

test(
  'without idempotence, one batch is the limit',
  simulated(async scene => assert.equal(await mostInFlight(scene, { isIdempotent: false }), 1)),
)

test(
  'small records wait for the response, and then share a request',
  simulated(async scene => assert.equal(await mostInFlight(scene, {}, 100), 1)),
)

test(
  'the batches behind a throttled one do not time out',
  simulated(async scene => {
    await scene.topicWith('orders', 0)
    await scene.admin.alterClientQuotas({ 'client-id': 'limited' }, { producer_byte_rate: 5_000 })
    await scene.sleep(500)
    const apis: string[] = []
    const cluster = scene.connect({
      clientId: 'limited',
      requestTimeoutMs: 5_000,
      onRequest: ({ api }) => apis.push(api),
    })
    const producer = new Producer(cluster, { deliveryTimeoutMs: 500_000 })
    await producer.send({ topic: 'orders', value: 'small' })
    await producer.send(Array.from({ length: 3 }, () => ({ topic: 'orders', value: Buffer.alloc(270_000) })))
    assert.equal(apis.filter(api => api === 'Produce').length, 4)
  }),
)

/** Returns a producer that has just had an acknowledgement, so that its batches may follow each other. */
async function trustedProducer(scene: Scene, options: ProducerOptions = {}): Promise<Producer> {
  await scene.topicWith('orders', 0)
  const producer = new Producer(scene.connect({ requestTimeoutMs: 3_200, connectTimeoutMs: 100 }), options)
  await producer.send({ topic: 'orders', key: 'first', value: '' })
  return producer
}

const large = (key: string, bytes = 100_000) => ({ topic: 'orders', key, value: Buffer.alloc(bytes) })
const loseResponses = ({ world, brokers }: Scene) => world.partition([brokers[0]!.host], ['10.0.9.2'], true)
const keysIn = async (scene: Scene) => (await scene.read('orders')).map(({ key }) => `${key}`)

test(
  'a written batch behind an expired one is not written again',
  simulated(async scene => {
    const producer = await trustedProducer(scene, { deliveryTimeoutMs: 3_000 })
    loseResponses(scene)
    const expired = assert.rejects(producer.send(large('expired')), /may have stored them/)
    await scene.sleep(1_000)
    const behind = assert.rejects(producer.send(large('behind')), /may have stored them/)
    await scene.sleep(2_500)
    healNetwork(scene.world)
    await Promise.all([expired, behind])
    await producer.send(large('last'))
    assert.deepEqual(await keysIn(scene), ['first', 'expired', 'behind', 'last'])
  }),
)

test(
  'a batch behind a refused one is written once, also if the responses to both were lost',
  simulated(async scene => {
    const producer = await trustedProducer(scene)
    loseResponses(scene)
    const refused = assert.rejects(producer.send(large('refused', 2_000_000)), /MESSAGE_TOO_LARGE/)
    const behind = producer.send(large('behind'))
    await scene.sleep(3_500)
    healNetwork(scene.world)
    await Promise.all([refused, behind])
    assert.deepEqual(await keysIn(scene), ['first', 'behind'])
  }),
)

test(
  'the first batch of a producer is never followed, because a broker would accept the second without it',
  simulated(async scene => {
    await scene.topicWith('orders', 0)
    const apis: string[] = []
    const producer = new Producer(scene.connect({ onRequest: ({ api }) => apis.push(api) }))
    scene.world.network.faults = { ...healthyNetwork, latencyMs: [50, 50] }
    const sent = producer.send([large('a', 400_000), large('b', 400_000)])
    await scene.waitFor(() => apis.includes('Produce'))
    await scene.sleep(50)
    assert.equal(apis.filter(api => api === 'Produce').length, 1)
    await sent
  }),
)

/**
 * Makes a client's broker behave like Apache's after a restart, which knows only the producer's batch with the sequence
 * number `last`. With −1, it knows none of the batches in doubt.
 */
function forgetBatchesBefore(cluster: Cluster, last: number): void {
  const broker = cluster.broker.bind(cluster)
  cluster.broker = (async (id, api, body, options) => {
    if (api.name !== 'Produce') return broker(id, api, body, options)
    const batch = new BatchCursor((body as ProduceRequest['body']).topicData[0]!.partitionData[0]!.records)
    batch.next()
    if (batch.producerEpoch > 0 || (last >= 0 && batch.baseSequence >= last))
      return broker(id, api, body, options)
    const refusal = { index: 0, errorCode: errorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, errorMessage: null }
    return { responses: [{ name: 'orders', partitionResponses: [refusal] }] }
  }) as Cluster['broker']
}

for (const written of [0, 1, 2, 3, 4])
  test(
    `if a restarted broker knows only the last batch, and ${written} of four in flight are written, none is written twice`,
    simulated(async scene => {
      await scene.topicWith('orders', 0)
      const cluster = scene.connect({ requestTimeoutMs: 3_200 })
      const producer = new Producer(cluster)
      await producer.send({ topic: 'orders', key: 'first', value: '' })
      // The requests after the written ones never reach the broker.
      const broker = cluster.broker.bind(cluster)
      let count = 0
      cluster.broker = (async (id, api, body, options) => {
        if (api.name !== 'Produce') return broker(id, api, body, options)
        if (++count <= written) await broker(id, api, body, options)
        await scene.sleep(1_000)
        throw new ConnectionError('the response was lost')
      }) as Cluster['broker']
      const sent: Promise<void>[] = []
      for (const key of 'abcd') {
        sent.push(producer.send(large(key)))
        await scene.sleep(50)
      }
      assert.equal(count, 4)
      cluster.broker = broker
      forgetBatchesBefore(cluster, written === 0 ? -1 : written)
      await Promise.all([...sent, producer.send(large('last'))])
      assert.deepEqual(await keysIn(scene), ['first', ...'abcd', 'last'])
    }),
  )
