import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Schema, schema } from 'avsc'
import { avro, schemasInMemory } from '../../src/formats/avro.ts'
import type { Format } from '../../src/formats/formats.ts'
import { jsonSchema } from '../../src/formats/json-schema.ts'

function copy<T>(writer: Format<T>, value: NoInfer<T>, reader: Format<unknown> | Format<T> = writer): T {
  const bytes = Buffer.from(writer.serialize(value))
  return reader.deserialize(bytes, 0, bytes.length) as T
}

test('every Avro long keeps its digits, with or without attributes', () => {
  for (const type of [
    'long',
    { type: 'long', logicalType: 'timestamp-nanos' },
    ['null', { type: 'long', 'connect.version': 1 }],
  ]) {
    const longs = avro<number | bigint>(schemasInMemory(), 'longs', type as Schema)
    for (const value of [5, -(2 ** 52) - 2, -(2 ** 52) - 1, 2 ** 53 - 3, 1790000000123456789n, -(2n ** 63n)])
      assert.equal(copy(longs, value), value)
  }
})

test('a union of numbers is wrapped, whatever the size of the long', () => {
  const numbers = avro(schemasInMemory(), 'numbers', ['int', 'long', 'double'])
  for (const long of [1, 2n ** 60n]) assert.deepEqual({ ...copy(numbers, { long }) }, { long })
})

test('a default may be a large long, and a reader ignores the defaults of the writer', () => {
  const registry = schemasInMemory()
  const limits = (field: string) => `{"type":"record","name":"R","fields":[${field}]}`
  registry.register('limits', limits('{"name":"note","type":"string","default":null}'))
  registry.register('limits', limits('{"name":"max","type":"long","default":9223372036854775807}'))
  const bytes = Buffer.from([0, 0, 0, 0, 1, 0])
  assert.deepEqual({ ...avro<object>(registry, 'limits').deserialize(bytes, 0, 6) }, { max: 2n ** 63n - 1n })
})

test('plain bytes are converted for a reader of strings', () => {
  const registry = schemasInMemory()
  assert.equal(
    copy(avro(registry, 'raw', 'bytes'), Buffer.from('hi'), avro<unknown>(registry, 'raw', 'string')),
    'hi',
  )
})

test('a union of records has the type of its values', () => {
  const events = avro(schemasInMemory(), 'events', {
    type: 'record',
    name: 'com.shop.Event',
    fields: [
      {
        name: 'body',
        type: [
          'null',
          { type: 'record', name: 'Paid', fields: [{ name: 'total', type: 'int' }] },
          { type: 'record', name: 'Lost', namespace: 'post', fields: [] },
        ],
      },
      {
        name: 'payer',
        type: ['null', { type: 'record', name: 'Payer', fields: [{ name: 'id', type: 'int' }] }],
      },
    ],
  })
  const { body, payer } = copy(events, { body: { 'com.shop.Paid': { total: 5 } }, payer: { id: 1 } })
  assert.deepEqual(
    [body !== null && 'com.shop.Paid' in body && body['com.shop.Paid'].total, payer?.id],
    [5, 1],
  )
  assert.ok('post.Lost' in copy(events, { body: { 'post.Lost': {} }, payer: null }).body!)
  // @ts-expect-error: the value does not name its branch.
  assert.throws(() => events.serialize({ body: { total: 5 }, payer: null }), /invalid/)
})

test("a schema may be a variable of avsc's types", () => {
  interface Order {
    id: number
  }
  const order: schema.RecordType = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] }
  // Inside the function, assignment cannot narrow the types.
  const formatsOf = (wide: Schema, optional: Schema | undefined) => {
    const registry = schemasInMemory()
    const untyped = avro(registry, 'orders', wide)
    const inferred: Format<Order> = avro(registry, 'orders', wide)
    const ofRecord: Format<Order> = avro(registry, 'orders', order)
    const latest: Format<Order> = avro(registry, 'orders')
    return [
      copy(untyped, { id: 1 }),
      copy(avro(registry, 'orders', optional), { id: 1 }),
      copy(avro(registry, 'orders', order), { id: 1 }),
      ...[inferred, ofRecord, latest, avro<Order>(registry, 'orders', wide)].map(one => copy(one, { id: 1 })),
    ]
  }
  for (const value of formatsOf(order, order)) assert.deepEqual({ ...(value as Order) }, { id: 1 })
})

test('a schema may be a constant, or come from a JSON file', () => {
  const constant = {
    type: 'record',
    name: 'Order',
    fields: [{ name: 'note', type: ['null', 'string'] }],
  } as const
  const note: string | null = copy(avro(schemasInMemory(), 'orders', constant), { note: 'a' }).note
  assert.equal(note, 'a')

  // The strings of an imported file have the type `string`, so the type of the values must be named.
  const imported = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] }
  assert.equal(copy(avro<{ id: number }>(schemasInMemory(), 'orders', imported), { id: 1 }).id, 1)
  assert.deepEqual({ ...(copy(avro(schemasInMemory(), 'orders', imported), { id: 1 }) as object) }, { id: 1 })
})

test('JSON keeps 64-bit integers, and refuses what it cannot hold', () => {
  const values = jsonSchema<unknown>(schemasInMemory(), 'values', {})
  const value = { id: 9007199254740993n, small: 5, ratio: 0.12345678901234566, text: '12345678901234567890' }
  assert.deepEqual(copy(values, value), value)
  for (const lost of [{ a: Number.NaN }, { a: new Map([[1, 2]]) }, undefined])
    assert.throws(() => values.serialize(lost), TypeError)
})

test('JSON Schema names a field as it is spelled', () => {
  const schema = { additionalProperties: { type: 'number' } }
  const speeds = jsonSchema<unknown>(schemasInMemory(), 'speeds', schema)
  assert.throws(() => speeds.serialize({ '~1 km/h': 'slow' }), /rejects '~1 km\/h'/)
})
