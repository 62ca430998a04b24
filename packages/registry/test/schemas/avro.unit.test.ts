import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseLeniently, parseSchema } from '../../src/schemas/parse.ts'

const withField = (type: unknown, value: string) =>
  `{"type":"record","name":"R","fields":[{"name":"a","type":${JSON.stringify(type)},"default":${value}}]}`
const point = { type: 'record', name: 'P', fields: [{ name: 'x', type: 'int' }] }
const state = { type: 'enum', name: 'E', symbols: ['A'] }

test('a default must be a value of its type', () => {
  const cases: [type: unknown, valid: string, invalid: string][] = [
    ['string', '""', 'null'],
    ['int', '2147483647', '2147483648'],
    ['long', '9223372036854775807', '9223372036854775808'],
    ['long', '1', '1.5'],
    ['double', '"NaN"', 'true'],
    [state, '"A"', '"B"'],
    [['null', 'int'], '1', '"x"'],
    [{ type: 'array', items: 'int' }, '[1]', '["x"]'],
    [{ type: 'map', values: point }, '{"a":{"x":1}}', '{"a":{}}'],
  ]
  for (const [type, valid, invalid] of cases) {
    assert.equal(parseSchema('AVRO', withField(type, valid)).text, withField(type, valid))
    assert.throws(
      () => parseSchema('AVRO', withField(type, invalid)),
      /the default .* of R\.a does not match its type/,
      invalid,
    )
  }
})

test('a reader field with an invalid default is incompatible with data that lacks the field', () => {
  const reader = parseLeniently('AVRO', withField('string', 'null'), new Map())
  const [found] = reader.whyUnreadable(parseSchema('AVRO', '{"type":"record","name":"R","fields":[]}'))
  assert.equal(found?.type, 'READER_FIELD_MISSING_DEFAULT_VALUE')
})

test('normalizing orders custom attributes', () => {
  assert.equal(
    parseSchema('AVRO', '{"z":{"b":1.0,"a":2},"type":"int","a":1}').meaning,
    '{"type":"int","a":1,"z":{"a":2,"b":1.0}}',
  )
})

test('a type that is used many times does not multiply the reported incompatibilities', () => {
  const nested = (leaf: string, depth = 60): unknown => {
    if (depth === 0) return { type: 'record', name: 'R0', fields: [{ name: 'a', type: leaf }] }
    return {
      type: 'record',
      name: `R${depth}`,
      fields: [
        { name: 'a', type: nested(leaf, depth - 1) },
        { name: 'b', type: `R${depth - 1}` },
      ],
    }
  }
  const [reader, writer] = ['int', 'string'].map(leaf => parseSchema('AVRO', JSON.stringify(nested(leaf))))
  assert.equal(reader!.whyUnreadable(writer!).length, 50)
})

test('comments in an Avro schema are ignored, but comment markers inside strings are preserved', () => {
  const plain = '{"type":"record","name":"R","doc":"a \\" // b /* c */","fields":[]}'
  for (const text of [
    `/* "licence"\n */${plain}`,
    `// it's "R\n${plain} // end`,
    plain.replace(':', ':/**/'),
  ])
    assert.equal(parseSchema('AVRO', text).text, plain)
  for (const text of [`${plain} /* open`, `${plain} /*/`, '// nothing'])
    assert.throws(() => parseSchema('AVRO', text), /not valid JSON/)
})
