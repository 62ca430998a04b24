import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroCodec } from '../src/codecs/avro.ts'

const recordOf = (name: string, type: unknown) => ({ type: 'record', name, fields: [{ name: 'a', type }] })

function readBack(type: unknown, json: string): string {
  const codec = avroCodec(JSON.stringify(recordOf('Outer', type)), [])
  return codec.read(codec.write(`{"a":${json}}`))
}

test('an optional value may be written with or without its type, at any depth', () => {
  const text = ['null', 'string']
  const cases: [type: unknown, plain: string, wrapped: string][] = [
    [text, '"x"', '{"string":"x"}'],
    [['null', 'long'], '9007199254740993', '{"long":9007199254740993}'],
    [{ type: 'array', items: text }, '["x",null]', '[{"string":"x"},null]'],
    [['null', { type: 'map', values: text }], '{"k":"x"}', '{"map":{"k":{"string":"x"}}}'],
    [['null', recordOf('shop.Inner', text)], '{"a":"x"}', '{"shop.Inner":{"a":{"string":"x"}}}'],
  ]
  for (const [type, plain, wrapped] of cases)
    for (const json of [plain, wrapped]) assert.equal(readBack(type, json), `{"a":${wrapped}}`)
})

test('the type of a value is never guessed', () => {
  assert.throws(() => readBack(['null', 'int', 'double'], '1'), /a: .*\{"int": …\} or \{"double": …\}/)
  assert.throws(() => readBack(['null', 'string'], '1'), /a: invalid "string": 1/)
})

test('a decimal is written and shown as a number, and never rounded', () => {
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 21, scale: 2 }
  for (const json of ['19.99', '"19.99"', '19.990', '1999e-2'])
    assert.deepEqual(avroCodec(JSON.stringify(decimal), []).write(json), Buffer.of(0x07, 0xcf))
  for (const type of [decimal, { ...decimal, type: 'fixed', name: 'Money', size: 10 }])
    for (const json of ['-0.05', '1.28', '-1.28', '0.00', '1234567890123456789.01'])
      assert.equal(readBack(type, json), `{"a":${json}}`)
  for (const json of ['19.999', '"tea"', '1e19', 'null'])
    assert.throws(
      () => readBack(decimal, json),
      /a: the schema does not allow .* 21 digits, 2 after the point/,
    )
})

test('a default applies when its field is left out, and never keeps a record from being read', () => {
  const withDefault = (type: string, value: string) =>
    avroCodec(`{"type":"record","name":"R","fields":[{"name":"a","type":${type},"default":${value}}]}`, [])
  for (const value of ['0', '9223372036854775807']) {
    const codec = withDefault('"long"', value)
    assert.equal(codec.read(codec.write('{}')), `{"a":${value}}`)
  }
  const invalid = withDefault('"long"', 'null')
  assert.equal(invalid.read(invalid.write('{"a":1}')), '{"a":1}')
  assert.throws(() => invalid.write('{}'), /the default of a: invalid "long": null/)
})

test('values that would change are refused', () => {
  const cases = [
    ['bytes', '"€"'],
    ['float', '1e39'],
    ['long', '1.5'],
    ['long', '9223372036854775808'],
    ['string', '12345678901234567890'],
  ]
  for (const [type, json] of cases) assert.throws(() => readBack(type, json!), /a: invalid/)
})
