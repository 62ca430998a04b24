import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import {
  apiVersions,
  buildBatch,
  describeLogDirs,
  describeProducerTraffic,
  errorCode,
  fetch,
  metadata,
  produce,
} from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import type { KafkaBroker } from '../../src/index.ts'
import { measured, metricOf } from '../measured.ts'
import { dashboardSeries, missingSeries } from './apache-dashboards.ts'

// One broker that has served a producer and a consumer, measured as Prometheus does it.

const timeoutMs = 15_000
let cluster: InspectableCluster
let broker: KafkaBroker

before(async () => {
  cluster = await InspectableCluster.start(1)
  broker = cluster.brokers.get(0)!
  await cluster.createTopic('orders')
  await send('orders')
  const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }
  const wanted = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: 'orders', partitions: [partition] }] }
  await cluster.client.requestTo(cluster.address(0), fetch, 11, wanted, { timeoutMs })
  await cluster.client.requestTo(cluster.address(0), metadata, 9, { topics: null }, { timeoutMs })
})

after(() => cluster?.[Symbol.asyncDispose]())

async function send(topic: string, values = ['a', 'b', 'c']): Promise<number> {
  const records = values.map(value => ({
    key: null,
    value: Buffer.from(value),
    timestampMs: 1_000,
    headers: [],
  }))
  const partitionData = [{ index: 0, records: buildBatch({ records }) }]
  const request = { transactionalId: null, acks: 1, timeoutMs, topicData: [{ name: topic, partitionData }] }
  const { responses } = await cluster.client.requestTo(cluster.address(0), produce, 9, request, { timeoutMs })
  return responses[0]!.partitionResponses[0]!.errorCode
}

test('every series that dashboards for Apache’s brokers use exists, or is listed with the reason', () => {
  const lines = measured(broker)
  const lacking = dashboardSeries.filter(series => {
    const [, name, labels = ''] = /^(\w+)(?:\{(.*)\})?$/.exec(series)!
    const wanted = labels.split(',').filter(label => label !== '')
    const isThere = lines.some(
      line =>
        /^\w+/.exec(line)?.[0] === name &&
        wanted.every(label => line.includes(label.includes('=') ? label : `${label}=`)),
    )
    return !isThere && !(name! in missingSeries)
  })
  assert.deepEqual(lacking, [])
  for (const name of Object.keys(missingSeries))
    assert.ok(
      !lines.some(line => line.startsWith(`${name}{`) || line.startsWith(`${name} `)),
      `${name} is there`,
    )
})

test('records, bytes and requests are counted by topic and in total', async () => {
  const read = (series: string) => metricOf(broker, series)
  const before = read('kafka_server_brokertopicmetrics_messagesin_total')
  assert.equal(await send('orders'), errorCode.NONE)
  assert.equal(read('kafka_server_brokertopicmetrics_messagesin_total'), before + 3)
  assert.equal(read('kafka_server_brokertopicmetrics_messagesin_total{topic="orders"}'), before + 3)
  assert.ok(read('kafka_server_brokertopicmetrics_bytesout_total{topic="orders"}') > 0)
  assert.equal(read('kafka_network_requestmetrics_requests_total{request="Produce",version="9"}'), 2)
  assert.equal(read('kafka_network_requestmetrics_totaltimems_count{request="FetchConsumer"}'), 1)

  const refused = 'kafka_server_brokertopicmetrics_bytesrejected_total'
  assert.equal(read(refused), 0)
  assert.equal(await send('orders', ['x'.repeat(2 ** 21)]), errorCode.MESSAGE_TOO_LARGE)
  assert.ok(read(refused) > 2 ** 21)
})

test('the broker reports who has written to a topic, and counts only acknowledged records', async () => {
  await cluster.createTopic('refunds')
  await send('refunds')
  await send('refunds', ['x'.repeat(2 ** 21)])
  const request = { topics: ['refunds', 'refunds', 'absent'] }
  const answer = await cluster.client.requestTo(cluster.address(0), describeProducerTraffic, 0, request, {
    timeoutMs,
  })
  assert.deepEqual(
    answer.producers.map(({ topic, principal, host, records, bytes }) => [
      topic,
      principal,
      host,
      records,
      bytes,
    ]),
    [
      [
        'refunds',
        'User:ANONYMOUS',
        '127.0.0.1',
        3,
        metricOf(broker, 'kafka_server_brokertopicmetrics_bytesin_total{topic="refunds"}'),
      ],
    ],
  )
  assert.equal(metricOf(broker, 'vivarium_topic_acknowledged_batches_total{topic="refunds"}'), 1)
  assert.ok(metricOf(broker, 'vivarium_topic_acknowledge_seconds_total{topic="refunds"}') > 0)
})

test('DescribeProducerTraffic is advertised only to Vivarium’s client', async () => {
  const isTold = async (clientSoftwareName: string) => {
    const request = { clientSoftwareName, clientSoftwareVersion: '1' }
    const { apiKeys } = await cluster.client.requestTo(cluster.address(0), apiVersions, 3, request, {
      timeoutMs,
    })
    return apiKeys.some(({ apiKey }) => apiKey === describeProducerTraffic.key)
  }
  assert.deepEqual([await isTold('vivarium'), await isTold('apache-kafka-java')], [true, false])
})

test('time that a fetch waits for new records does not count as processing time', async () => {
  const p99 = (name: string) =>
    metricOf(broker, `kafka_network_requestmetrics_${name}{request="FetchConsumer",quantile="0.99"}`)
  await cluster.createTopic('quiet')
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }]
  const waiting = { maxWaitMs: 1_000, minBytes: 1, topics: [{ topic: 'quiet', partitions }] }
  await cluster.client.requestTo(cluster.address(0), fetch, 11, waiting, { timeoutMs })
  assert.ok(p99('totaltimems') > 900)
  assert.ok(p99('localtimems') < p99('totaltimems'), `${p99('localtimems')} of ${p99('totaltimems')} ms`)
})

test('a broker reports the free space on its disks', async () => {
  const { results } = await cluster.client.requestTo(
    cluster.address(0),
    describeLogDirs,
    4,
    { topics: [] },
    { timeoutMs },
  )
  const { totalBytes, usableBytes } = results[0]!
  assert.ok(
    totalBytes > 2 ** 20 && usableBytes > 0 && usableBytes <= totalBytes,
    `${usableBytes} of ${totalBytes}`,
  )
})

test('a broker reports why it is not ready, and problems for the operator', async () => {
  assert.deepEqual([broker.notReadyBecause(), broker.problems()], [[], []])
  await cluster.killZooKeeper()
  await until(
    () => broker.notReadyBecause().length > 0,
    () => cluster.log(),
    // The broker stays ready for the minute that its session may last.
    120_000,
  )
  assert.match(broker.notReadyBecause()[0]!, /lost its connection to ZooKeeper/)
  assert.match(broker.problems()[0]!, /connection to ZooKeeper is lost/)
  await cluster.startZooKeeper()
  await until(
    () => broker.notReadyBecause().length === 0,
    () => cluster.log(),
  )
})
