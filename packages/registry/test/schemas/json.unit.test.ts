import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSchema } from '../../src/schemas/parse.ts'

const parse = (schema: object | string, references: Record<string, object> = {}) =>
  parseSchema(
    'JSON',
    typeof schema === 'string' ? schema : JSON.stringify(schema),
    new Map(Object.entries(references).map(([name, one]) => [name, JSON.stringify(one)])),
  )
const verdict = (writer: object | string, reader: object | string) =>
  parse(reader).whyUnreadable(parse(writer))[0]?.type ?? 'compatible'

const $schema = 'https://json-schema.org/draft/2020-12/schema'
const [string, integer] = [{ type: 'string' }, { type: 'integer' }]

test('keywords next to $ref are taken into account from draft 2019-09 on', () => {
  const event = (total: object, draft = $schema) => ({
    $schema: draft,
    $ref: '#/$defs/event',
    properties: { total },
    $defs: { event: { type: 'object' } },
  })
  assert.equal(verdict(event(string), event(integer)), 'TYPE_CHANGED')
  const draft7 = 'https://json-schema.org/draft-07/schema#'
  assert.equal(verdict(event(string, draft7), event(integer, draft7)), 'compatible')
})

test('each keyword that restricts values is compared', () => {
  const conditional = JSON.parse('{"if": {"type": "string"}, "then": {"minLength": 1}}')
  const added = {
    CONDITION_CHANGED: conditional,
    CONTAINS_ADDED: { contains: string },
    MAX_LENGTH_ADDED: { propertyNames: { maxLength: 3 } },
    FORMAT_ADDED: { format: 'date' },
    REQUIRED_ATTRIBUTE_ADDED: { required: ['undeclared'] },
    DEPENDENCY_ARRAY_ADDED: { dependentRequired: { a: ['b'] } },
    TYPE_CHANGED: { patternProperties: { '^a': string } },
    ADDITIONAL_PROPERTIES_REMOVED: { unevaluatedProperties: false },
    NOT_TYPE_EXTENDED: { not: string },
  }
  for (const [type, keywords] of Object.entries(added)) {
    assert.equal(verdict({ $schema }, { $schema, ...keywords }), type)
    assert.equal(verdict({ $schema, ...keywords }, { $schema }), 'compatible', type)
  }
})

test('a keyword that the registry does not know may not change, but annotations may', () => {
  const [found] = parse({ ...string, nullable: false }).whyUnreadable(parse({ ...string, nullable: true }))
  assert.match(found!.description, /the keyword nullable changed, and the registry does not know its effect/)
  assert.equal(verdict({ ...string, nullable: true }, string), 'UNSUPPORTED_KEYWORD_CHANGED')
  assert.equal(
    verdict({ ...string, nullable: true, maxLength: 1 }, { ...string, nullable: true }),
    'compatible',
  )
  assert.equal(
    verdict({ prefixItems: [string] }, { $schema, prefixItems: [string] }),
    'ITEM_ADDED_TO_OPEN_CONTENT_MODEL',
  )
  assert.equal(
    verdict(string, { ...string, description: 'a', 'connect.index': 1, 'confluent:tags': ['PII'] }),
    'compatible',
  )
})

test('numbers are compared with all their digits', () => {
  assert.equal(verdict('{"maximum":9007199254740993}', '{"maximum":9007199254740992}'), 'MAXIMUM_DECREASED')
  assert.equal(verdict('{"const":9007199254740993}', '{"const":9007199254740992}'), 'ENUM_ARRAY_CHANGED')
  assert.equal(verdict('{"enum":[1.0,1e2]}', '{"enum":[100,1]}'), 'compatible')
  assert.equal(verdict('{"multipleOf":0.3}', '{"multipleOf":0.1}'), 'compatible')
})

test('oneOf may get a branch that no old value matches', () => {
  const event = (kind: string) => ({
    type: 'object',
    properties: { kind: { const: kind } },
    required: ['kind'],
  })
  assert.equal(
    verdict({ oneOf: [event('a'), event('b')] }, { oneOf: [event('c'), event('a'), event('b')] }),
    'compatible',
  )
  assert.equal(
    verdict({ oneOf: [event('a')] }, { oneOf: [event('a'), { type: 'object' }] }),
    'COMBINED_TYPE_SUBSCHEMAS_CHANGED',
  )
  assert.equal(verdict({ type: ['string', 'null'] }, { oneOf: [{ type: 'null' }, string] }), 'compatible')
})

test('an object that unevaluatedProperties closes may get optional properties', () => {
  const closed = (properties: object) => ({
    $schema,
    allOf: [{ properties: { id: string } }],
    properties,
    unevaluatedProperties: false,
  })
  assert.equal(verdict(closed({}), closed({ total: integer })), 'compatible')
  assert.equal(verdict(closed({ total: integer }), closed({})), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL')
})

test('references are followed by name, $id and anchor', () => {
  const order = (id: object) =>
    parse(
      { $id: 'https://shop.example/order.json', $ref: 'types.json#id' },
      { 'https://shop.example/types.json': { definitions: { id: { $id: '#id', ...id } } } },
    )
  assert.equal(order(integer).whyUnreadable(order(string))[0]?.type, 'TYPE_CHANGED')
  assert.ok(
    parse({ $ref: 'http://json-schema.org/draft-07/schema#', examples: [{ $ref: 'data, not a reference' }] }),
  )
})

test('a long chain of references is compatible with itself', () => {
  const links = Array.from({ length: 3_000 }, (_, at) => [
    at,
    { items: { $ref: `#/definitions/${(at + 1) % 3_000}` } },
  ])
  const chain = { $ref: '#/definitions/0', definitions: Object.fromEntries(links) }
  assert.equal(verdict(chain, { ...chain, title: 'Chain' }), 'compatible')
})

test('a definition that many properties share is compared once', () => {
  const shared = (count: number) => ({
    properties: Object.fromEntries(
      Array.from({ length: 1_200 }, (_, at) => [`p${at}`, { $ref: '#/definitions/code' }]),
    ),
    definitions: {
      code: { anyOf: Array.from({ length: count }, (_, at) => ({ const: at })), maximum: count },
    },
  })
  assert.equal(verdict(shared(1_000), shared(1_001)), 'compatible')
})

test('an invalid schema gets an error that names the cause', () => {
  const refused = {
    '{"$ref":"#/definitions/a","definitions":{"a":{"$ref":"#"}}}': /cycle of references/,
    '{"$ref":"#/definitions/100%"}': /neither in the schema nor the name of one of its references/,
    '{"properties":{"a":{"type":"text"}}}': /type must be the name of a type or a list of them, not "text"/,
    '{"required":true}': /required must be a list of strings/,
    [`{"default":${'['.repeat(2_000)}${']'.repeat(2_000)}}`]: /nested too deeply/,
    '[]': /neither an object nor a boolean/,
  }
  for (const [text, message] of Object.entries(refused))
    assert.throws(() => parse(text), { name: 'InvalidSchemaError', message })
})
