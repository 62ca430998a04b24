// The client's guarantees hold across a graceful restart of Apache's broker, which then knows only a producer's last batch.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, ConnectionError, GroupConsumer, Producer } from '@vivarium/kafka-client'
import { until } from '../../brokers.ts'
import { LoneBroker } from '../../lone-broker.ts'
import { without } from '../../peers.ts'

const topic = 'orders'
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const recordsOf = (ids: number[]) => ids.map(id => ({ topic, key: `${id % 10}`, value: `${id}`.padEnd(200) }))

for (const kind of ['apache-3.9', 'apache-4.4'] as const)
  test(`with ${kind}, no record is written or processed twice`, { skip: without(kind) }, async () => {
    await using broker = await LoneBroker.start(kind)
    await using cluster = new Cluster({
      bootstrapServers: broker.address,
      retryForMs: 300_000,
      logger: false,
    })
    await new Admin(cluster).createTopics([{ name: topic, partitions: 1 }])
    await using producer = new Producer(cluster, { deliveryTimeoutMs: 600_000 })
    // Batches follow each other only after a quick acknowledgement, which a new broker may not give at first.
    for (const id of range(0, 10)) await producer.send(recordsOf([id]))

    // The broker writes four batches, and their responses are lost.
    const restarted = Promise.withResolvers<void>()
    const request = cluster.broker.bind(cluster)
    let [sentCount, writtenCount] = [0, 0]
    cluster.broker = (async (id, api, body, options) => {
      if (api.name !== 'Produce') return request(id, api, body, options)
      sentCount++
      await request(id, api, body, options)
      writtenCount++
      await restarted.promise
      throw new ConnectionError('the response was lost')
    }) as Cluster['broker']
    const sends: Promise<void>[] = []
    for (const batch of range(0, 4)) {
      sends.push(producer.send(recordsOf(range(10 + batch * 500, 510 + batch * 500))))
      while (sentCount <= batch) await cluster.pause(1)
    }
    await until(
      () => writtenCount === 4,
      () => `${writtenCount} batches are written`,
    )
    await broker.restart()
    cluster.broker = request
    restarted.resolve()
    await Promise.all([...sends, producer.send(recordsOf([2_010]))])
    assert.equal(producer.lastOffsetOf(topic, 0), 2_010)

    // The first member leaves one key unfinished, and the second repeats none of the others.
    const handled: number[] = []
    for (const [blocked, count] of [
      [3, 1_810],
      [-1, 2_011],
    ] as const) {
      const consumer = new GroupConsumer(cluster, { groupId: 'g', topics: [topic] })
      const loop = consumer.eachRecord(
        ({ value }) =>
          Number(value) === blocked ? Promise.reject(new Error('not yet')) : handled.push(Number(value)),
        { orderBy: 'key', retries: 100 },
      )
      await until(
        () => handled.length >= count,
        () => `${handled.length} records are handled`,
      )
      await Promise.all([consumer.close(), loop])
    }
    const byKey = (ids: number[]) => Map.groupBy(ids, id => id % 10)
    assert.deepEqual(byKey(handled), byKey(range(0, 2_011)))
  })
