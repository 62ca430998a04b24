// A running reader gets every record that uses nothing new. The interop scenario `avro-resolution` compares with Java.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { z } from 'zod'
import { avro, schemasInMemory } from '../../src/formats/avro.ts'
import { AvroCodec } from '../../src/formats/avro-codec.ts'
import { jsonSchema } from '../../src/formats/json-schema.ts'

function converted(reader: unknown, writer: unknown, value: unknown): unknown {
  const bytes = new AvroCodec(writer as never).write(value)
  return structuredClone(new AvroCodec(reader as never).read(bytes, AvroCodec.ofWriter(writer)))
}

function order({
  symbols = ['PAID'],
  note = 'string' as unknown,
  namespace = 'shop',
  more = [] as object[],
}) {
  const fields = [
    { name: 'status', type: { type: 'enum', name: 'Status', symbols } },
    { name: 'note', type: note },
    { name: 'photo', type: ['null', 'string', 'bytes'] },
    { name: 'id', type: ['double', 'long'] },
    { name: 'next', type: ['null', 'Order'] },
  ]
  return { type: 'record', name: 'Order', namespace, fields: [...more, ...fields] }
}

const inner = {
  status: 'PAID',
  note: 'n',
  photo: Buffer.from([0xff, 0xd8]),
  id: { long: 2n ** 60n + 1n },
  next: null,
}
const value = { ...inner, next: inner }

for (const [change, writer] of Object.entries({
  'no change': order({}),
  'a new symbol': order({ symbols: ['REFUNDED', 'PAID'] }),
  'an optional field': order({ note: ['null', 'string'] }),
  'another namespace': order({ namespace: 'store' }),
  'a new field': order({ more: [{ name: 'count', type: 'int', default: 0 }] }),
}))
  test(`after ${change}, a record that uses nothing new is read unchanged`, () => {
    assert.deepEqual(converted(order({}), writer, value), structuredClone(value))
  })

test('a record that uses something new is refused, and the error says what', () => {
  const read = (writer: object, change: object) => () => converted(order({}), writer, { ...value, ...change })
  assert.throws(read(order({ symbols: ['PAID', 'LOST'] }), { status: 'LOST' }), /Status has no symbol LOST/)
  assert.throws(read(order({ note: ['null', 'string'] }), { note: null }), /null cannot be read as string/)
  const reader = order({ more: [{ name: 'count', type: 'int' }] })
  assert.throws(() => converted(reader, order({}), value), /without the field 'count'/)
})

test('a record is read as another one only through an alias', () => {
  const event = (name: string, aliases: string[] = []) => ({ type: 'record', name, aliases, fields: [] })
  assert.throws(() => converted(['null', event('Paid')], event('Refunded'), {}), /Refunded cannot be read/)
  assert.deepEqual(converted(['null', event('Paid', ['Settled'])], event('Settled'), {}), {})
})

test('a decimal may have as many digits as its precision, and no more', () => {
  const decimal = { logicalType: 'decimal', precision: 4, scale: 2 }
  const unscaled = (number: number) => Buffer.from([number >> 8, number])
  for (const type of [
    { type: 'bytes', ...decimal },
    { type: 'fixed', name: 'Money', size: 2, ...decimal },
  ])
    for (const [schema, around] of [
      [type, (bytes: Buffer) => bytes],
      [{ type: 'array', items: ['null', type] }, (bytes: Buffer) => [bytes]],
      [{ type: 'record', name: 'R', fields: [{ name: 'total', type }] }, (total: Buffer) => ({ total })],
    ] as const) {
      const write = (number: number) => new AvroCodec(schema as never).write(around(unscaled(number)))
      for (const number of [0, 9_999, -9_999]) write(number)
      for (const number of [10_000, -10_000])
        assert.throws(() => write(number), /5 digits, but its precision is 4/)
    }
})

test('jsonSchema converts a Zod schema, and refuses a validator that it cannot convert', t => {
  const registry = schemasInMemory()
  const register = t.mock.method(registry, 'register')
  const note = z.object({ text: z.string().min(1) })
  const notes = jsonSchema(registry, 'notes', note)
  const bytes = Buffer.from(notes.serialize({ text: 'hi' }))
  const { text }: { text: string } = notes.deserialize(bytes, 0, bytes.length)
  assert.equal(text, 'hi')
  assert.throws(() => notes.serialize({ text: '' }), /rejects 'text'/)
  jsonSchema<object>(registry, 'generated', z.toJSONSchema(note)).serialize({ text: 'hi' })
  assert.deepEqual(
    register.mock.calls.map(call => JSON.parse(call.arguments[1])),
    [z.toJSONSchema(note, { target: 'draft-7' }), z.toJSONSchema(note)],
  )
  assert.throws(() => jsonSchema(registry, 'times', z.date()), /the zod schema for times cannot be converted/)
  const other = { '~standard': { version: 1, vendor: 'valibot', validate: () => ({ value: 1 }) } }
  assert.throws(() => jsonSchema(registry, 'others', other), /does not implement Standard JSON Schema/)
  assert.throws(() => avro(registry, 'texts', z.string()), /is a zod schema; avro takes an Avro schema/)
})
