// Formats keep every digit and byte, or refuse the value.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { create } from '@bufbuild/protobuf'
import { TypeSchema } from '@bufbuild/protobuf/wkt'
import { z } from 'zod'
import { avro, schemasInMemory } from '../../src/formats/avro.ts'
import { type Format, json, text } from '../../src/formats/formats.ts'
import { jsonSchema } from '../../src/formats/json-schema.ts'
import { protobuf } from '../../src/formats/protobuf.ts'

function read<T>(format: Format<T>, source: string | Uint8Array): T {
  const bytes = Buffer.from(source)
  return format.deserialize(bytes, 0, bytes.length)
}

test('json keeps the digits of integers', () => {
  const source = '{"id":1790123456789012345,"low":[-9007199254740993],"small":12,"half":0.12345678901234568}'
  const value = { id: 1790123456789012345n, low: [-9007199254740993n], small: 12, half: 0.12345678901234568 }
  assert.deepEqual(read(json(), source), value)
  assert.equal(`${json().serialize(value)}`, source)
})

test('json refuses NaN and other encodings, but not null or a replacement character', () => {
  assert.throws(() => json().serialize({ lines: [{ total: Number.NaN }] }), /cannot hold NaN in 'total'/)
  assert.throws(() => read(json(), Buffer.from('"Köln"', 'latin1')), /not UTF-8/)
  assert.deepEqual(read(json(), json().serialize([null, '\ufffd'])), [null, '\ufffd'])
})

test('a schema gets each integer in the type that it asks for', () => {
  const schema = z.object({ id: z.bigint(), small: z.bigint(), mass: z.number(), name: z.coerce.string() })
  const long = '1790123456789012345'
  assert.deepEqual(read(json(schema), `{"id":${long},"small":5,"mass":${long},"name":${long}}`), {
    id: BigInt(long),
    small: 5n,
    mass: Number(long),
    name: long,
  })
  const either = z.union([z.object({ mass: z.number() }), z.string()])
  assert.deepEqual(read(json(either), `{"mass":${long}}`), { mass: Number(long) })
  assert.throws(() => read(json(z.object({ age: z.number().min(18) })), '{"age":5}'), /18 at age$/)

  const properties = { id: { type: 'integer' }, mass: { type: 'number' } }
  const registered = jsonSchema<unknown>(schemasInMemory(), 'stars-value', { type: 'object', properties })
  const star = { id: BigInt(long), mass: 1e18 }
  assert.deepEqual(read(registered, registered.serialize(star)), star)
})

test('text keeps bytes that are not UTF-8', () => {
  for (let number = 0; number < 2 ** 16; number += 7) {
    const bytes = Buffer.concat([
      Buffer.of(number >> 8, number & 0xff),
      Buffer.from('é💀\ufffd'),
      Buffer.of(0xe2),
    ])
    assert.deepEqual(text.serialize(read(text, bytes)), bytes)
  }
  assert.equal(read(text, 'é💀\ufffd'), 'é💀\ufffd')
})

test('Avro refuses a field that its schema lacks, at any depth', () => {
  const line = { type: 'record', name: 'Line', fields: [{ name: 'cents', type: 'int', default: 0 }] }
  const places: [type: unknown, around: (value: object) => unknown][] = [
    [line, value => value],
    [['null', { type: 'array', items: line }], value => [value]],
    [['null', { type: 'map', values: line }], value => ({ pen: value })],
    [['int', 'long', line], value => ({ Line: value })],
  ]
  for (const [type, around] of places) {
    const format = avro<unknown>(schemasInMemory(), 'lines-value', type as never)
    assert.throws(() => format.serialize(around({ Cents: 500 })), /Line has no field 'Cents'/)
    assert.match(JSON.stringify(read(format, format.serialize(around({ cents: 500 })))), /"cents":500/)
  }
})

test('Avro refuses a Map or a Set, instead of writing it without its entries', () => {
  const map = { type: 'map', values: 'int' }
  for (const type of [map, ['null', map]]) {
    const schema = { type: 'record', name: 'Cart', fields: [{ name: 'items', type }] }
    const format = avro<unknown>(schemasInMemory(), 'carts-value', schema as never)
    assert.throws(() => format.serialize({ items: new Map([['tea', 2]]) }), /entries of the Map in 'items'/)
    assert.throws(() => format.serialize({ items: new Set(['tea']) }), /entries of the Set in 'items'/)
    assert.equal(JSON.stringify(read(format, format.serialize({ items: { tea: 2 } }))), '{"items":{"tea":2}}')
  }
})

test('Avro does not store the text of a decimal as its bytes', () => {
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 2 }
  const format = avro<unknown>(schemasInMemory(), 'amounts-value', decimal as never)
  assert.throws(() => format.serialize('19.99'), /takes a Buffer/)
  assert.deepEqual(read(format, format.serialize(Buffer.of(7, 0xcf))), Buffer.of(7, 0xcf))
})

test('json(schema) writes only what its readers accept', () => {
  const orders = json(z.object({ at: z.coerce.date(), lines: z.array(z.object({ count: z.int().min(1) })) }))
  const order = { at: new Date(5), lines: [{ count: 2 }] }
  assert.deepEqual(read(orders, orders.serialize(order)), order)
  assert.throws(() => orders.serialize({ ...order, lines: [{ count: 0 }] }), /at lines\.0\.count$/)
  // A Date is valid for this schema, but readers get a string.
  assert.throws(() => json(z.object({ at: z.date() })).serialize(order), /received string at at$/)
})

test('JSON Schema is checked on writing, in every draft', () => {
  const properties = {
    sku: { type: 'string', pattern: '^a\\-', format: 'sku' },
    lines: { type: 'array', items: { type: 'object', properties: { count: { type: 'integer' } } } },
  }
  const dialects = ['draft-04/schema#', 'draft-06/schema#', 'draft-07/schema', 'draft/2020-12/schema']
  for (const dialect of [{}, ...dialects.map(name => ({ $schema: `http://json-schema.org/${name}` }))]) {
    const schema = { ...dialect, properties, required: ['sku'], additionalProperties: false }
    const orders = jsonSchema<unknown>(schemasInMemory(), 'orders-value', schema)
    const order = { sku: 'a-1', lines: [{ count: 2n ** 60n }] }
    assert.deepEqual(read(orders, orders.serialize(order)), order)
    assert.throws(() => orders.serialize({ ...order, lines: [{ count: 0.5 }] }), /rejects 'lines\.0\.count'/)
    assert.throws(() => orders.serialize({ sku: 'b' }), /rejects 'sku'/)
    assert.throws(() => orders.serialize({ sku: undefined }), /required property "sku"/)
    assert.throws(() => orders.serialize({ ...order, note: '' }), /"note"/)
  }
})

test('Avro names the invalid field', () => {
  const line = { type: 'record', name: 'Line', fields: [{ name: 'cents', type: 'long' }] }
  const fields = [
    { name: 'note', type: 'string', default: '' },
    { name: 'lines', type: ['null', { type: 'array', items: line }] },
  ]
  const orders = avro<unknown>(schemasInMemory(), 'orders-value', {
    type: 'record',
    name: 'Order',
    fields,
  } as never)
  assert.throws(() => orders.serialize({ lines: [{ cents: Number.NaN }] }), /in 'lines\.0\.cents': NaN/)
  assert.throws(() => orders.serialize({ note: 5, lines: null }), /invalid "string" in 'note': 5/)
  const large = read(orders, orders.serialize({ lines: [{ cents: 2n ** 60n }] })) as { note: string }
  assert.equal(large.note, '')
})

test('Protobuf refuses a value of the wrong type, at any depth', () => {
  const types = protobuf(schemasInMemory(), 'types-value', TypeSchema)
  const type = create(TypeSchema, { name: 'a', oneofs: ['b'], fields: [{ number: 1, packed: true }] })
  assert.deepEqual(read(types, types.serialize(type)), type)
  const wrong = (fields: object) => () => types.serialize({ ...type, ...fields })
  assert.throws(wrong({ name: 5 }), /Type\.name: expected string, got 5/)
  assert.throws(wrong({ oneofs: [null] }), /Type\.oneofs/)
  assert.throws(wrong({ fields: [{ ...type.fields[0], packed: 'no' }] }), /Field\.packed/)
})
