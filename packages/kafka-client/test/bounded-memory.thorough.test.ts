// The size of a backlog must not decide how much a program takes on at once. `npm run bench -- Memory` measures the result.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gunzipSync, gzipSync } from 'node:zlib'
import { type ClusterOptions, GroupConsumer, Producer, readTopics } from '../src/index.ts'
import { type Scene, simulated } from './simulated.ts'

const topic = 'backlog'
const group = { groupId: 'g', topics: [topic] }
const mebibyte = 1024 * 1024

async function write(
  scene: Scene,
  partitions: number,
  count: number,
  bytes: number,
  compression: 'none' | 'zstd' | 'gzip',
) {
  await scene.admin.createTopics([{ name: topic, partitions }])
  const value = Buffer.alloc(bytes)
  const records = Array.from({ length: count }, (_, i) => ({ topic, partition: i % partitions, value }))
  await new Producer(scene.cluster, { compression }).send(records)
}

/** Connects a client that counts the bytes of its fetch responses. */
function counting(scene: Scene, options: Partial<ClusterOptions> = {}) {
  const fetched = { bytes: 0 }
  const cluster = scene.connect({
    ...options,
    onRequest({ api, responseBytes }) {
      if (api === 'Fetch') void responseBytes.then(bytes => (fetched.bytes += bytes ?? 0))
    },
  })
  return { cluster, fetched }
}

test(
  'a slow program gets 2,000 records from each poll, and a fast one gets more',
  simulated(async scene => {
    await write(scene, 3, 50_000, 1, 'none')
    const consumer = new GroupConsumer(scene.cluster, group)
    const sizes: number[] = []
    for (const workMs of [6_000, 6_000, 10, 10, 20_000, 0]) {
      sizes.push((await consumer.poll(10_000)).length)
      await scene.sleep(workMs)
    }
    assert.deepEqual(sizes, [2_000, 2_000, 2_000, 4_000, 8_000, 2_000])
  }),
)

test(
  'every way of reading limits the bytes that it decompresses at once',
  simulated(async scene => {
    await write(scene, 2, 400, 100_000, 'zstd')
    const polling = new GroupConsumer(scene.cluster, group)
    assert.equal((await polling.poll(10_000)).length, 168)
    const sizes: number[] = []
    const batching = new GroupConsumer(scene.cluster, { ...group, groupId: 'batches' })
    void batching.eachBatch(({ length }) => sizes.push(length))
    await scene.waitFor(() => sizes.reduce((a, b) => a + b, 0) === 400)
    for await (const { length } of readTopics(scene.cluster, [{ topic }], { untilEnd: true }))
      sizes.push(length)
    assert.equal(Math.max(...sizes), 84)
  }),
)

test(
  'a record that is larger than every bound is read',
  simulated(async scene => {
    await write(scene, 1, 2, 40 * mebibyte, 'zstd')
    assert.equal((await new GroupConsumer(scene.cluster, group).poll(10_000)).length, 1)
    for (const orderBy of ['partition', 'key'] as const) {
      let count = 0
      void new GroupConsumer(scene.cluster, { ...group, groupId: orderBy }).eachRecord(() => count++, {
        orderBy,
      })
      await scene.waitFor(() => count === 2)
    }
  }),
)

test(
  'a slow handler does not make the consumer fetch far ahead',
  simulated(async scene => {
    await write(scene, 1, 100_000, 100, 'none')
    const { cluster, fetched } = counting(scene)
    let count = 0
    void new GroupConsumer(cluster, group).eachRecord(() => (++count % 100 === 0 ? scene.sleep(100) : null))
    await scene.waitFor(() => count > 15_000)
    assert.ok(fetched.bytes < 5 * mebibyte, `${fetched.bytes} bytes are fetched`)
  }),
)

test(
  'custom codecs do not decompress a whole fetch ahead',
  simulated(async scene => {
    await write(scene, 8, 1_000, 100_000, 'gzip')
    let bytes = 0
    const decompress = (compressed: Buffer) => {
      const records = gunzipSync(compressed)
      bytes += records.length
      return records
    }
    const cluster = scene.connect({ codecs: { gzip: { compress: gzipSync, decompress } } })
    const consumer = new GroupConsumer(cluster, { ...group, maxRecords: 10 })
    let count = (await consumer.poll(10_000)).length
    await scene.sleep(5_000)
    assert.ok(bytes < 40 * mebibyte, `${bytes} bytes are decompressed`)
    while (count < 1_000) count += (await consumer.poll(10_000)).length
    assert.ok(bytes < 100_100_000, 'no batch is decompressed twice')
  }),
)

test(
  'while all partitions fail, most wait without their records, and get them again',
  simulated(async scene => {
    await write(scene, 60, 600, 100_000, 'zstd')
    const consumer = new GroupConsumer(scene.cluster, group)
    const firstValues = new Map<number, unknown>()
    const done: string[] = []
    let keptCount = 0
    void consumer.eachRecord(({ partition, offset, value }, { failures }) => {
      if (offset === 0 && failures === 0) firstValues.set(partition, value)
      if (offset === 0 && failures < 2) throw new Error('the database is down')
      if (offset === 0 && firstValues.get(partition) === value) keptCount++
      done.push(`${partition} ${offset}`)
    })
    await scene.waitFor(() => done.length >= 600)
    assert.deepEqual([done.length, new Set(done).size], [600, 600])
    assert.ok(keptCount > 0 && keptCount < 30, `${keptCount} partitions have kept their records`)
  }),
)

for (const isKnown of [true, false])
  test(
    `ready counts the waiting calls for ${isKnown ? 'a known' : 'an unknown'} topic, and send refuses none`,
    simulated(async scene => {
      await scene.topicWith(topic, 0)
      const producer = new Producer(scene.connect(), { maxBufferedBytes: 10 * mebibyte })
      const send = () => producer.send({ topic, value: '0123456789' })
      if (isKnown) await send()
      scene.world.partition([scene.brokers[0]!.host], ['10.0.9.2'], false)
      let count = 0
      const errors: unknown[] = []
      const timeout = scene.sleep(1_000).then(() => 'full')
      while (count < 100_000 && (await Promise.race([producer.ready(), timeout])) !== 'full') {
        send().catch(error => errors.push(error))
        count++
      }
      assert.ok(count > 1_000 && count < (isKnown ? 70_000 : 5_000), `${count} calls wait`)
      send().catch(error => errors.push(error))
      await scene.sleep(100)
      assert.deepEqual(errors, [])
      producer.stop()
    }),
  )
