import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { startBrokers } from '../brokers.ts'
import hourly, { counts, hits } from '../hourly-app.ts'

test('two worker threads count the files of three hosts to the end, emit each window once, and exit', async () => {
  await using brokers = await startBrokers()
  const bootstrapServers = brokers.bootstrap
  await using cluster = new Cluster({ bootstrapServers })
  await new Admin(cluster).createTopics([hits, counts].map(({ name }) => ({ name, partitions: 3 })))
  await using producer = new Producer(cluster)
  const hours = Array.from({ length: 24 }, (_, hour) => hour * 3_600_000)
  for (const _host of [1, 2, 3])
    await producer.send(hours.map(timestampMs => ({ topic: hits, value: 'shop', timestampMs })))

  const workers = { count: 2, module: new URL('../hourly-app.ts', import.meta.url).href }
  const running = await hourly.start({ bootstrapServers, state: 'memory', untilEnd: true, workers })
  await running.done

  const results: string[] = []
  for await (const records of readTopics(cluster, [{ topic: counts }], { untilEnd: true }))
    for (const { key, value } of records) results.push(`${key} ${value}`)
  assert.deepEqual(results.sort(), hours.map(startMs => `${startMs} 3`).sort())
})
