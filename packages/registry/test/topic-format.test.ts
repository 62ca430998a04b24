import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { ask, startRegistry } from './registries.ts'

const schema = '{"type":"record","name":"Order","fields":[]}'

/** Records as several versions of Confluent's registry have written them. */
const written: readonly (readonly [key: string, value: string | null])[] = [
  ['{"keytype":"NOOP","magic":0}', null],
  ['{"keytype":"CONFIG","subject":null,"magic":0}', '{"compatibilityLevel":"FULL"}'],
  [
    '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}',
    JSON.stringify({ subject: 'orders-value', version: 1, id: 7, schema, deleted: false }),
  ],
  [
    '{"keytype":"SCHEMA","subject":"notes-value","version":1,"magic":1}',
    '{"subject":"notes-value","version":1,"id":8,"md5":"x","schemaType":"JSON","references":[],"schema":"{}","deleted":false}',
  ],
  ['{"keytype":"DELETE_SUBJECT","subject":"notes-value","magic":0}', '{"subject":"notes-value","version":1}'],
  ['{"keytype":"MODE","subject":"orders-value","magic":0}', '{"subject":"orders-value","mode":"READONLY"}'],
  [
    '{"keytype":"CONTEXT","tenant":"default","context":".staging","magic":0}',
    '{"tenant":"default","context":".staging"}',
  ],
  ['{"keytype":"FUTURE","magic":9}', '{"unknown":true}'],
]

test('a topic written by Confluent’s registry can be read, and new records use the same format', async () => {
  await using cluster = await startCluster()
  await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  await new Admin(client).createTopics([
    { name: '_schemas', partitions: 1, configs: { 'cleanup.policy': 'compact' } },
  ])
  await using producer = new Producer(client)
  await producer.send(written.map(([key, value]) => ({ topic: '_schemas', key, value })))
  const { server, url } = await startRegistry(cluster)
  const get = async (path: string) => (await ask(url, 'GET', path)).body
  assert.deepEqual(await get('/subjects/orders-value/versions/1'), {
    subject: 'orders-value',
    version: 1,
    id: 7,
    schema,
  })
  assert.deepEqual(await get('/config'), { compatibilityLevel: 'FULL' })
  assert.deepEqual(await get('/mode/orders-value'), { mode: 'READONLY' })
  assert.deepEqual(await get('/contexts'), ['.', '.staging'])
  assert.deepEqual(
    [await get('/subjects'), await get('/subjects?deleted=true')],
    [['orders-value'], ['notes-value', 'orders-value']],
  )

  const made = await ask(url, 'POST', '/subjects/new-value/versions', { schema })
  assert.deepEqual(made.body, { id: 7 })
  await server.stop()
  const records: [string, unknown][] = []
  for await (const list of readTopics(client, [{ topic: '_schemas', last: 1 }], { untilEnd: true }))
    for (const { key, value } of list) records.push([String(key), JSON.parse(String(value))])
  assert.deepEqual(records, [
    [
      '{"keytype":"SCHEMA","subject":"new-value","version":1,"magic":1}',
      { subject: 'new-value', version: 1, id: 7, schemaType: 'AVRO', schema, deleted: false },
    ],
  ])
})

test('a permanent delete leaves the highest id in a record that Confluent’s registry skips', async () => {
  await using cluster = await startCluster()
  await using client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  const { server, url } = await startRegistry(cluster)
  await ask(url, 'POST', '/subjects/orders-value/versions', { schema })
  for (const query of ['', '?permanent=true']) await ask(url, 'DELETE', `/subjects/orders-value${query}`)
  await server.stop()
  const records: string[] = []
  for await (const list of readTopics(client, [{ topic: '_schemas', last: 2 }], { untilEnd: true }))
    records.push(...list.map(({ key, value }) => `${key} ${value}`))
  assert.deepEqual(records, [
    '{"keytype":"NOOP","highestIdOf":".","magic":0} {"id":1}',
    '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1} null',
  ])
})
