import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JsonSchema } from '../../src/schemas/json/json-schema.ts'

const references = new Map([['money.json', '{"type":"integer"}']])
const whyInvalid = (schema: object, json: string) =>
  new JsonSchema(JSON.stringify(schema), references).whyInvalid(json)

test('a value is refused with the place and the rule that it breaks, and its valid neighbour is accepted', () => {
  const modern = { $schema: 'https://json-schema.org/draft/2020-12/schema' }
  const cases: [schema: object, valid: string, invalid: string, reason: RegExp][] = [
    [{ required: ['id'] }, '{"id":null}', '{"idd":1}', /^id: the schema requires/],
    [
      { properties: { a: { items: { $ref: 'money.json' } } } },
      '{"a":[1.0]}',
      '{"a":[1,"2"]}',
      /^a\.1: .*integer/,
    ],
    [{ maximum: 9007199254740992 }, '9007199254740992', '9007199254740993', /at most/],
    [{ multipleOf: 0.01 }, '0.07', '0.075', /multiple/],
    [{ pattern: '^\\u00e9+$', maxLength: 2 }, '"éé"', '"e"', /pattern/],
    [{ oneOf: [{ type: 'number' }, { type: 'integer' }] }, '1.5', '1', /several/],
    [
      { ...modern, allOf: [{ properties: { a: true } }], unevaluatedProperties: false },
      '{"a":1}',
      '{"b":1}',
      /^b: /,
    ],
  ]
  for (const [schema, valid, invalid, reason] of cases) {
    assert.equal(whyInvalid(schema, valid), null)
    assert.match(whyInvalid(schema, invalid)!, reason)
  }
})

test('a keyword that cannot be checked refuses no value, even where it is negated', () => {
  for (const unknown of [{ pattern: '^(?!x)' }, { format: 'email' }])
    for (const schema of [unknown, { not: unknown }, { oneOf: [unknown, { type: 'string' }] }])
      assert.equal(whyInvalid(schema, '"x"'), null)
})

test('a schema that refers to itself without end is an error instead of a hang', () => {
  assert.throws(() => whyInvalid({ anyOf: [{ $ref: '#' }, { $ref: '#' }] }, '1'), /too complex/)
})
