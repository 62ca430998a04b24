import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Admin, Cluster } from '@vivarium/kafka-client'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { startCluster, type TestCluster } from '@vivarium/testing'
import type { SchemaDraft } from '../src/api/schemas.ts'
import { Subjects } from '../src/server/schemas/subjects.ts'

let cluster: TestCluster
let client: Cluster
let subjects: Subjects

before(async () => {
  cluster = await startCluster({ schemaRegistry: true })
  client = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  subjects = new Subjects(new RegistryClient(cluster.schemaRegistry), client)
})
after(async () => {
  await client.close()
  await cluster.stop()
})

const id = { name: 'id', type: 'string' }
const order = (...fields: object[]): SchemaDraft => {
  return { type: 'AVRO', text: JSON.stringify({ type: 'record', name: 'Order', fields }), references: [] }
}

test('a new version is checked against all consumers, whatever the level allows', async () => {
  await subjects.register('orders-value', order(id))
  await cluster.createTopic('orders')
  await new Admin(client).alterConsumerGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0 }])
  const fine = await subjects.check('orders-value', order(id, { name: 'note', type: 'string', default: '' }))
  assert.deepEqual(fine, { refusals: [], conflicts: [], groups: ['billing'] })
  // The level BACKWARD allows it, but those who read the topic now would fail.
  const removed = await subjects.check('orders-value', order())
  assert.deepEqual(removed.refusals, [])
  assert.match(removed.conflicts[0]!.oldReader[0]!, /the field id of Order is missing/)
  const refused = await subjects.check('orders-value', order(id, { name: 'total', type: 'int' }))
  assert.match(refused.refusals[0]!, /READER_FIELD_MISSING_DEFAULT_VALUE/)
  assert.match(refused.conflicts[0]!.newReader[0]!, /the field total of Order is missing/)
  await assert.rejects(
    subjects.check('orders-value', { ...order(), text: '{' }),
    /This is no valid schema: it is not valid JSON/,
  )
})

test('a subject is shown with its level and versions', async () => {
  await subjects.register('orders-value', order(id, { name: 'note', type: 'string', default: '' }))
  const { level, versions } = await subjects.describe('orders-value')
  assert.equal(level, 'BACKWARD')
  assert.deepEqual(
    versions.map(({ version, id }) => [version, id]),
    [
      [2, 2],
      [1, 1],
    ],
  )
  assert.match(versions[1]!.text, /^\{\n {2}"type": "record",\n/)
  assert.deepEqual(await subjects.list(), ['orders-value'])
  await assert.rejects(subjects.describe('none'), /no subject none/)
  await assert.rejects(async () => new Subjects(null, client).list(), /has no schema registry/)
})

test('a subject gets a level, is listed only for its users, and is deleted', async () => {
  await subjects.setCompatibility('orders-value', 'FULL')
  const query = { search: 'ORD', from: 0, count: 10 }
  const row = { subject: 'orders-value', type: 'AVRO', version: 2, id: 2, compatibility: 'FULL' }
  assert.deepEqual(await subjects.page(query, () => true), { total: 1, found: 1, rows: [row] })
  assert.deepEqual(await subjects.page(query, () => false), { total: 0, found: 0, rows: [] })
  assert.deepEqual(await subjects.delete('orders-value'), [1, 2])
  await assert.rejects(subjects.delete('orders-value'), /no subject orders-value/)
})

test('a new version is also checked against the versions that are too old to be shown', async () => {
  const note = { name: 'note', type: 'string', default: '' }
  await subjects.register('long-value', order(id))
  for (let count = 0; count < 50; count++)
    await subjects.register('long-value', order(id, { ...note, default: `${count}` }))
  assert.equal((await subjects.describe('long-value')).versions.at(-1)!.version, 2)
  const { refusals, conflicts } = await subjects.check(
    'long-value',
    order(id, { name: 'note', type: 'string' }),
  )
  assert.deepEqual([refusals, conflicts.map(({ version }) => version)], [[], [1]])
})

test('a draft does not replace a version that was registered since it was begun', async () => {
  const note = { name: 'note', type: 'string', default: '' }
  await subjects.register('carts-value', { ...order(id), basedOn: 0 })
  await assert.rejects(subjects.register('carts-value', { ...order(id, note), basedOn: 0 }), /already exists/)
  await subjects.register('carts-value', { ...order(id, note), basedOn: 1 })
  const late = order(id, { ...note, name: 'colour' })
  assert.equal((await subjects.check('carts-value', { ...late, basedOn: 1 })).newer?.version, 2)
  await assert.rejects(
    subjects.register('carts-value', { ...late, basedOn: 1 }),
    /registered version 2 meanwhile/,
  )
  assert.equal((await subjects.check('carts-value', { ...late, basedOn: 2 })).newer, undefined)
  await subjects.register('carts-value', { ...late, basedOn: 2 })
})

test('a change that the registry accepts is reported if consumers would get other values', async () => {
  const avro = (type: unknown) => order({ name: 'total', type })
  const decimal = (scale: number, precision = 9) => ({
    type: 'bytes',
    logicalType: 'decimal',
    precision,
    scale,
  })
  const time = (logicalType: string) => ({ type: 'long', logicalType })
  const list = (items: unknown) => ['null', { type: 'array', items }]
  const proto = (fields: string): SchemaDraft => ({
    type: 'PROTOBUF',
    text: `syntax = "proto3"; message M { ${fields} }`,
    references: [],
  })
  const changes: [SchemaDraft, SchemaDraft, RegExp][] = [
    [
      avro(decimal(2)),
      avro(decimal(4)),
      /^total changes from a decimal with scale 2 to a decimal with scale 4$/,
    ],
    [avro(list(decimal(2))), avro(list(decimal(0))), /scale 2 to a decimal with scale 0/],
    [avro(decimal(2)), avro('string'), /scale 2 to string/],
    [avro(time('timestamp-millis')), avro(['null', time('timestamp-micros')]), /millis to timestamp-micros/],
    [proto('int32 a = 1;'), proto('uint32 a = 1;'), /M.a changes from int32 to uint32/],
    [
      proto('int32 a = 1; int32 b = 2;'),
      proto('int32 b = 1; int32 a = 2;'),
      /M.a has the number 1, which now belongs to b/,
    ],
    [avro(decimal(2)), avro(decimal(2, 12)), /^$/],
    [avro('long'), avro(time('timestamp-millis')), /^$/],
    [proto('int32 a = 1;'), proto('int64 renamed = 1;'), /^$/],
  ]
  for (const [n, [before, after, expected]] of changes.entries()) {
    await subjects.register(`change-${n}`, before)
    const { refusals, conflicts } = await subjects.check(`change-${n}`, after)
    assert.deepEqual(refusals, [])
    assert.match(conflicts.flatMap(({ misreadings }) => misreadings).join(), expected)
  }
})
