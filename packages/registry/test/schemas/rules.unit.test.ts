// Every rule in both directions. `explanations/` has the texts that users get; `--test-update-snapshots`
// rewrites them.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseLeniently } from '../../src/schemas/parse.ts'
import type { SchemaType } from '../../src/schemas/schema.ts'

/**
 * Two schemas, the rules that the second breaks as the reader of the first, and those that the first breaks
 * as the reader.
 */
type Change = readonly [a: unknown, b: unknown, backward: string, forward?: string]

function check(name: string, type: SchemaType, changes: readonly Change[], isLenient = false): void {
  const parse = (schema: unknown) => {
    const draft = type === 'JSON' && { $schema: 'https://json-schema.org/draft/2020-12/schema' }
    const text =
      typeof schema === 'string'
        ? schema
        : JSON.stringify(draft ? { ...draft, ...(schema as object) } : schema)
    return parseLeniently(type, text, new Map())
  }
  test(`${name}: each schema change gets the expected backward and forward compatibility errors`, t => {
    const lines = new Set<string>()
    const verdictOf = (writer: unknown, reader: unknown) => {
      const found = parse(reader).whyUnreadable(parse(writer), isLenient)
      for (const { type, description } of found) lines.add(`${type} ${description}\n`)
      return found.map(({ type }) => type).join(' ')
    }
    const wrong = changes.flatMap(([a, b, backward, forward = '']) => {
      const actual = `${verdictOf(a, b)} / ${verdictOf(b, a)}`
      return actual === `${backward} / ${forward}` ? [] : `${JSON.stringify([a, b])}: ${actual}`
    })
    assert.equal(wrong.join('\n'), '')
    const path = join(import.meta.dirname, 'explanations', `${name.toLowerCase().replaceAll(' ', '-')}.txt`)
    t.assert.fileSnapshot([...lines].join(''), path, { serializers: [String] })
  })
}

const [string, number, integer, boolean, nil] = ['string', 'number', 'integer', 'boolean', 'null'].map(
  type => ({ type }),
)
const short = { ...string, maxLength: 3 }
const closed = { additionalProperties: false }
const withA = (a: unknown, more = {}) => ({ properties: { a }, ...more })
const tagged = (kind: unknown, more = {}) => ({
  type: 'object',
  properties: { kind: { const: kind } },
  required: ['kind'],
  ...more,
})
const conditional = (...parts: unknown[]) =>
  Object.fromEntries(parts.map((part, at) => [['if', 'then', 'else'][at], part]))
const noBranch = 'COMBINED_TYPE_SUBSCHEMAS_CHANGED'
const unsupported = 'UNSUPPORTED_KEYWORD_CHANGED'
const uncovered = (what: string) => `${what}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`

const limits = ['maxLength', 'maxItems', 'maxProperties', 'maximum', 'exclusiveMaximum'].flatMap(
  (max): Change[] => {
    const min = max.replace('ax', 'in')
    const [maxRule, minRule] = [max, min].map(name => name.replace(/[A-Z]/g, '_$&').toUpperCase())
    return [
      [{}, { [max]: 0 }, `${maxRule}_ADDED`],
      [{}, { [min]: 1 }, `${minRule}_ADDED`],
      [{ [max]: 2, [min]: 1 }, { [max]: 1, [min]: 1 }, `${maxRule}_DECREASED`],
      [{ [max]: 2, [min]: 1 }, { [max]: 2, [min]: 2 }, `${minRule}_INCREASED`],
      [boolean, { ...boolean, [max]: 1 }, ''],
    ]
  },
)

// biome-ignore format: a table
check('JSON scalars', 'JSON', [
  ...limits,
  [{}, { minLength: 0 }, ''],
  [{}, { minimum: 0 }, 'MINIMUM_ADDED'],
  [{ maximum: 5 }, { exclusiveMaximum: 5 }, 'EXCLUSIVE_MAXIMUM_ADDED'],
  [{ exclusiveMinimum: 4 }, { minimum: 5 }, 'MINIMUM_ADDED'],
  ['{"maximum":9007199254740993}', '{"maximum":9007199254740992}', 'MAXIMUM_DECREASED'],
  ['{"minimum":-0.10000000000000000001}', '{"minimum":-1e-1}', 'MINIMUM_INCREASED'],
  ['{"maximum":1e2000}', '{"maximum":1}', 'MAXIMUM_DECREASED'],
  ['{"multipleOf":1e2000}', '{"multipleOf":1}', 'MULTIPLE_OF_CHANGED', 'MULTIPLE_OF_CHANGED'],
  ['{"enum":[1.0,100,0.005,-0.0,{"a":1,"b":[2]}]}', '{"enum":[1,1E+2,5e-3,0,{"b":[2.0],"a":1}]}', ''],
  [{}, { multipleOf: 2 }, 'MULTIPLE_OF_ADDED'],
  [{ multipleOf: 0.1 }, { multipleOf: 0.3 }, 'MULTIPLE_OF_EXPANDED'],
  [{ multipleOf: 2 }, { multipleOf: 3 }, 'MULTIPLE_OF_CHANGED', 'MULTIPLE_OF_CHANGED'],
  [string, { ...string, pattern: 'a' }, 'PATTERN_ADDED'],
  [{ pattern: 'a' }, { pattern: 'b' }, 'PATTERN_CHANGED', 'PATTERN_CHANGED'],
  [integer, { ...integer, format: 'int32', maximum: 1 }, 'MAXIMUM_ADDED FORMAT_ADDED'],
  [{ const: 1.5 }, { const: 1.5, maximum: 1 }, 'MAXIMUM_ADDED'],
  [string, { ...string, format: 'date' }, 'FORMAT_ADDED'],
  [boolean, { ...boolean, format: 'flag' }, ''],
  [{ allOf: [{ pattern: 'a' }, { multipleOf: 2 }, { maximum: 4 }] }, { pattern: 'a', multipleOf: 2, maximum: 4 }, ''],
  [{}, number, 'TYPE_CHANGED'],
  [number, integer, 'TYPE_NARROWED'],
  [{ type: ['number', 'null'] }, integer, 'TYPE_CHANGED'],
  [{ type: ['number', 'null'] }, number, 'TYPE_CHANGED'],
  [{ type: ['integer', 'null'] }, integer, 'TYPE_CHANGED'],
  [{ const: 1.5 }, string, 'TYPE_CHANGED', 'TYPE_CHANGED'],
  [{ type: ['integer', 'array', 'null', 'object'] }, { enum: [1, [], null, {}] }, 'TYPE_CHANGED'],
  [{ type: 'array' }, { const: [] }, 'TYPE_CHANGED'],
  [{ type: ['boolean', 'null'] }, { enum: [true, false, null] }, ''],
  ...[[true, null], [false, null], [true, false]].map((list): Change => [{ type: ['boolean', 'null'] }, { enum: list }, 'ENUM_ARRAY_NARROWED']),
  ...[[1, -1], [1, 10], [[1], [2]], [{ a: 1 }, { a: 2 }]].map(([a, b]): Change => [{ enum: [0, a] }, { enum: [0, b] }, 'ENUM_ARRAY_CHANGED', 'ENUM_ARRAY_CHANGED']),
  [{ ...string, enum: ['a', 1] }, { enum: ['a'] }, ''],
  [{ allOf: [{ enum: [1, 2] }, { enum: [1] }] }, { const: 1 }, ''],
  [string, 'false', 'TYPE_CHANGED'],
])

// biome-ignore format: a table
check('JSON objects', 'JSON', [
  [withA(string), withA(short), 'MAX_LENGTH_ADDED'],
  [{}, withA(string), 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL'],
  [{}, withA({ ...string, default: '' }), 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL'],
  [{}, withA(string, { required: ['a'] }), 'REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL'],
  [{}, withA({ ...string, default: '' }, { required: ['a'] }), 'REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL'],
  [{ allOf: [{ minProperties: 0 }, withA(string)] }, withA(short, { required: ['a'] }), 'MAX_LENGTH_ADDED REQUIRED_ATTRIBUTE_ADDED'],
  [{}, { required: ['a'] }, 'REQUIRED_ATTRIBUTE_ADDED'],
  [withA(true, closed), closed, 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL'],
  [withA(string, closed), withA(short, closed), 'MAX_LENGTH_ADDED'],
  [{ additionalProperties: string }, withA(short, { additionalProperties: string }), `MAX_LENGTH_ADDED ${uncovered('PROPERTY_ADDED')}`],
  [{ additionalProperties: string }, withA(false, { additionalProperties: string }), `TYPE_CHANGED ${uncovered('PROPERTY_ADDED')}`],
  [withA(string, { additionalProperties: short }), { additionalProperties: short }, `MAX_LENGTH_ADDED ${uncovered('PROPERTY_REMOVED')}`],
  [{}, closed, 'ADDITIONAL_PROPERTIES_REMOVED'],
  [{}, { additionalProperties: string }, 'ADDITIONAL_PROPERTIES_NARROWED'],
  [{ additionalProperties: string }, { additionalProperties: short }, 'MAX_LENGTH_ADDED'],
  [{ patternProperties: { '^a': string } }, { patternProperties: { '^a': short } }, 'MAX_LENGTH_ADDED'],
  [{ patternProperties: { '^a': string }, ...closed }, withA(string, closed), 'TYPE_CHANGED'],
  [{ patternProperties: { a: string }, ...closed }, { patternProperties: { a: string, b: short }, ...closed }, 'MAX_LENGTH_ADDED', 'TYPE_CHANGED'],
  [withA(string, closed), withA(string, { patternProperties: { b: number }, ...closed }), '', 'TYPE_CHANGED'],
  // RE2 has no lookahead, so the pattern may or may not match.
  [withA(string, closed), withA(string, { patternProperties: { '(?=b)': number }, ...closed }), 'TYPE_CHANGED', 'TYPE_CHANGED'],
  [{ patternProperties: { '(?=a)': string }, ...closed }, withA(string), 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL', 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL TYPE_CHANGED ADDITIONAL_PROPERTIES_REMOVED'],
  [{ propertyNames: string }, { propertyNames: short }, 'MAX_LENGTH_ADDED'],
  [{}, { dependentRequired: { a: ['b'] } }, 'DEPENDENCY_ARRAY_ADDED'],
  [{ dependentRequired: { a: ['b'] } }, { dependentRequired: { a: ['b', 'c'] } }, 'DEPENDENCY_ARRAY_EXTENDED'],
  [{ dependentRequired: { a: ['b'] } }, { dependentRequired: { a: ['c'] } }, 'DEPENDENCY_ARRAY_CHANGED', 'DEPENDENCY_ARRAY_CHANGED'],
  [{ required: ['b'] }, { required: ['b'], dependentRequired: { a: ['b'] } }, ''],
  [{}, { dependentSchemas: { a: { required: ['b'] } } }, 'DEPENDENCY_SCHEMA_ADDED'],
  [{}, { dependentSchemas: { a: true } }, ''],
  [{ dependentSchemas: { a: { minProperties: 2 } } }, { dependentSchemas: { a: { minProperties: 3 } } }, 'MIN_PROPERTIES_INCREASED'],
  [{ allOf: [closed, { minProperties: 0 }] }, { ...closed, dependentRequired: { a: ['b'] }, dependentSchemas: { a: false } }, ''],
  [withA(string, { patternProperties: { a: true }, ...closed }), { allOf: [withA(string, { patternProperties: { a: true } })], unevaluatedProperties: false }, ''],
  [withA(string, closed), { allOf: [withA(string)], unevaluatedProperties: false }, ''],
  [{}, { allOf: [{ additionalProperties: true }], unevaluatedProperties: false }, ''],
  [{}, { allOf: [{ unevaluatedProperties: true }], unevaluatedProperties: false }, ''],
  [{ anyOf: [withA(string)] }, { anyOf: [withA(string)], unevaluatedProperties: true }, ''],
  ...[{ anyOf: [withA(string)] }, { oneOf: [withA(string)] }, { if: withA(string) }, { dependentSchemas: { a: true } }].map((part): Change => [part, { ...part, unevaluatedProperties: false }, unsupported]),
])

// biome-ignore format: a table
check('JSON with the lenient policy', 'JSON', [
  [{}, withA(string), ''],
  [withA(string, closed), closed, ''],
  [{ additionalProperties: string }, closed, ''],
  [{}, { additionalProperties: string }, ''],
  [{ additionalProperties: string }, { additionalProperties: short }, 'MAX_LENGTH_ADDED'],
  [withA(string), withA(short), 'MAX_LENGTH_ADDED'],
  [{}, { prefixItems: [string], items: false }, 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL ADDITIONAL_ITEMS_REMOVED'],
], true)

// biome-ignore format: a table
check('JSON arrays', 'JSON', [
  [{ uniqueItems: false }, { uniqueItems: true }, 'UNIQUE_ITEMS_ADDED'],
  [{ allOf: [{ uniqueItems: true }, { items: string }] }, { uniqueItems: true, items: short }, 'ITEMS_NARROWED'],
  [{ prefixItems: [nil, string] }, { prefixItems: [nil, short] }, 'MAX_LENGTH_ADDED'],
  [{ prefixItems: [nil] }, { prefixItems: [nil, string] }, 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL'],
  [{ prefixItems: [nil, nil], items: false }, { prefixItems: [nil], items: false }, 'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL'],
  // These two are equal, but the rules for items are not combined across `allOf`, so only one direction is
  // proved.
  [{ prefixItems: [nil], items: false }, { allOf: [{ prefixItems: [nil] }], unevaluatedItems: false }, '', 'TYPE_CHANGED'],
  [{ contains: nil }, { contains: nil, unevaluatedItems: false }, unsupported],
  [{}, { contains: string }, 'CONTAINS_ADDED'],
  [{ contains: string }, { contains: short }, 'MAX_LENGTH_ADDED'],
  [{ contains: string }, { contains: string, minContains: 2 }, 'MIN_CONTAINS_INCREASED'],
  [{ contains: string }, { contains: string, maxContains: 2 }, 'MAX_CONTAINS_ADDED'],
  [{ contains: string, maxContains: 2 }, { contains: short, maxContains: 2 }, 'CONTAINS_CHANGED', 'CONTAINS_CHANGED'],
])

const list = (value: unknown) => ({
  $defs: { node: { properties: { next: withA({ $ref: '#/$defs/node' }), value } } },
})
const overlappingRefs = {
  ...list(string),
  anyOf: [{ $ref: '#/$defs/node' }, { $ref: '#/$defs/node/properties/next' }],
}
const twice = (value: unknown) => ({
  ...list(value),
  properties: { x: { $ref: '#/$defs/node' }, y: { $ref: '#/$defs/node/properties/next' } },
})

// biome-ignore format: a table
check('JSON combinations', 'JSON', [
  [{ not: short }, { not: string }, 'NOT_TYPE_EXTENDED'],
  [{ allOf: [{ not: nil }, { not: short }] }, { allOf: [{ not: nil }, { not: string }] }, 'NOT_TYPE_EXTENDED'],
  [number, { ...number, not: string }, ''],
  [{}, conditional(string), ''],
  [{}, conditional(string, undefined, nil), 'CONDITION_CHANGED'],
  [conditional(nil, string), conditional(nil, short), 'CONDITION_CHANGED'],
  [conditional(nil, nil, string), conditional(nil, nil, short), 'CONDITION_CHANGED'],
  [conditional(string, nil), conditional(short, nil), 'CONDITION_CHANGED', 'CONDITION_CHANGED'],
  [string, { ...string, nullable: true }, unsupported, unsupported],
  [{ nullable: false }, { nullable: true }, unsupported, unsupported],
  [{}, { nullable: true }, unsupported],
  [{ ...string, nullable: true }, { ...short, nullable: true }, 'MAX_LENGTH_ADDED'],
  [{ anyOf: [nil, string] }, { type: ['null', 'string'] }, ''],
  [{ anyOf: [nil, string] }, string, 'TYPE_CHANGED'],
  [{ anyOf: [nil, string] }, { anyOf: [short, nil] }, `${noBranch} MAX_LENGTH_ADDED`],
  [{ anyOf: [nil, string, number] }, { anyOf: [nil, string] }, 'SUM_TYPE_NARROWED'],
  [{ type: ['null', 'string'] }, { anyOf: [nil, short] }, `${noBranch} TYPE_CHANGED`],
  [{ anyOf: [{ type: ['null', 'string'] }, number] }, { anyOf: [nil, { anyOf: [string, number] }] }, ''],
  [{ ...string, anyOf: [nil, short] }, { anyOf: [short] }, ''],
  [{ anyOf: [string, short] }, { oneOf: [string, short] }, noBranch],
  [{ oneOf: [nil, short, string] }, { oneOf: [string, short] }, 'SUM_TYPE_NARROWED'],
  [{ oneOf: [short, short] }, { oneOf: [short] }, '', noBranch],
  [{ anyOf: [tagged(1), tagged(2)] }, { oneOf: [tagged(1), tagged(2)] }, ''],
  ...[
    [tagged(1, { required: [] }), tagged(2, { required: [] })],
    [tagged(1, { type: ['object', 'null'] }), tagged(2, { type: ['object', 'null'] })],
    [tagged(1, nil), tagged(2, nil)],
    [{ enum: [1, 2] }, { enum: [2, 3, 4] }],
    [{ enum: [1] }, integer],
    [string, { anyOf: [nil, short] }],
  ].map((overlapping): Change => [{ anyOf: overlapping }, { oneOf: overlapping }, noBranch]),
  ...[
    [tagged(1, { required: ['id', 'kind'] }), { allOf: [{ minProperties: 1 }, tagged(2, { required: [] })] }],
    [string, { anyOf: [nil, number] }],
  ].map((disjoint): Change => [{ anyOf: disjoint }, { oneOf: disjoint }, '']),
  // Apicurio Registry got these wrong (#1367, #1406, #1443).
  [{ allOf: [{ maximum: 9 }, { multipleOf: 2 }] }, { anyOf: [{ maximum: 9 }, { multipleOf: 2 }] }, '', 'MAXIMUM_ADDED MULTIPLE_OF_ADDED'],
  [{}, { $schema: 'http://json-schema.org/draft-07/schema#', dependencies: { b: withA(string) } }, 'DEPENDENCY_SCHEMA_ADDED'],
  [overlappingRefs, overlappingRefs, ''],
  [twice(string), twice(short), 'MAX_LENGTH_ADDED MAX_LENGTH_ADDED'],
])

const record = (fields: object[], more = {}) => ({ type: 'record', name: 'R', fields, ...more })
const a = { name: 'a', type: 'int' }
const [mismatch, noDefault] = ['TYPE_MISMATCH', 'READER_FIELD_MISSING_DEFAULT_VALUE']
const numbers = ['"int"', '"long"', '"float"', '"double"']
const many = Array.from({ length: 51 }, (_, at) => at + 1)
const capped = (rule: string) => Array(50).fill(rule).join(' ')

// biome-ignore format: a table
check('Avro', 'AVRO', [
  ...numbers.flatMap((wide, at) => numbers.slice(0, at).map((narrow): Change => [wide, narrow, mismatch])),
  ['"string"', '"bytes"', ''],
  [{ type: 'array', items: 'long' }, { type: 'array', items: 'int' }, mismatch],
  [{ type: 'map', values: 'long' }, { type: 'map', values: 'int' }, mismatch],
  [['null', 'long'], ['int', 'null'], 'MISSING_UNION_BRANCH'],
  [['null', record([])], record([]), mismatch],
  // Confluent's registry overlooked a new field inside a union (#391).
  [[record([])], [record([a])], 'MISSING_UNION_BRANCH'],
  [[record([], { namespace: 'x' })], [record([], { namespace: 'y' })], ''],
  [[record([], { name: 'S', aliases: ['R'] })], [record([])], 'MISSING_UNION_BRANCH'],
  [record([], { name: 'S', aliases: ['R'] }), record([]), 'NAME_MISMATCH'],
  [record([{ ...a, type: 'long' }]), record([a]), mismatch],
  [record([{ ...a, name: 'b', aliases: ['c', 'a'] }]), record([a]), noDefault],
  [record([]), record([{ ...a, default: 'no int' }]), noDefault],
  [record([]), record(many.map(n => ({ ...a, name: `a${n}` }))), capped(noDefault)],
  [{ type: 'fixed', name: 'F', size: 1 }, { type: 'fixed', name: 'F', size: 1, doc: '' }, ''],
  [{ type: 'fixed', name: 'F', size: 1 }, { type: 'fixed', name: 'F', size: 2 }, 'FIXED_SIZE_MISMATCH', 'FIXED_SIZE_MISMATCH'],
  [{ type: 'enum', name: 'E', symbols: ['A', 'B', 'C'] }, { type: 'enum', name: 'E', symbols: ['A'] }, 'MISSING_ENUM_SYMBOLS'],
])

const proto3 = (fields: string, head = 'syntax = "proto3";') => `${head} message M { ${fields} } message N {}`
const proto2 = (fields: string, head = '') => proto3(fields, `syntax = "proto2"; ${head}`)
const edition = (fields: string, head = '') => proto3(fields, `edition = "2023"; ${head}`)
const retyped = (from: string, to: string, rule: string): Change => [
  proto3(`${from} a = 1;`),
  proto3(`${to} a = 1;`),
  rule,
  rule,
]
const [scalar, kind] = ['FIELD_SCALAR_KIND_CHANGED', 'FIELD_KIND_CHANGED']

// biome-ignore format: a table
check('Protocol Buffers', 'PROTOBUF', [
  ...['int32 bool', 'sint32 sint64', 'string bytes', 'fixed32 sfixed32', 'fixed64 sfixed64'].map(pair => retyped(...(pair.split(' ') as [string, string]), '')),
  retyped('float', 'double', scalar),
  retyped('map<string, int32>', 'map<string, float>', scalar),
  retyped('map<string, int32>', 'N', kind),
  retyped('M', 'N', 'FIELD_NAMED_TYPE_CHANGED'),
  retyped('int32', 'repeated int32', 'FIELD_NUMERIC_LABEL_CHANGED'),
  retyped('repeated int32', 'repeated int64', ''),
  retyped('bytes', 'repeated string', ''),
  [proto2('optional N a = 1;'), proto2('optional N a = 1;', 'package shop;'), 'PACKAGE_CHANGED', 'PACKAGE_CHANGED'],
  [proto2('message Inner {}', 'package shop;'), proto2('', 'package shop;'), 'MESSAGE_REMOVED'],
  [proto2(''), proto2('required int32 a = 1;'), 'REQUIRED_FIELD_ADDED', 'REQUIRED_FIELD_REMOVED'],
  [proto2('optional int32 a = 1;'), proto2('required int32 a = 1;'), 'REQUIRED_FIELD_ADDED'],
  [proto2('required int32 a = 1;'), proto2('required int64 a = 1;'), ''],
  [edition('int32 a = 1 [deprecated = true];'), edition('int32 a = 1 [features.field_presence = LEGACY_REQUIRED];'), 'REQUIRED_FIELD_ADDED'],
  [proto2('optional group G = 1 {}'), proto2('message G {} optional G g = 1;'), kind, kind],
  [edition('N a = 1 [deprecated = true];'), edition('N a = 1 [features.message_encoding = DELIMITED];'), kind, kind],
  [edition('N a = 1;', 'option deprecated = true;'), edition('N a = 1;', 'option features.message_encoding = DELIMITED;'), kind, kind],
  [proto2('extensions 5;', 'extend M { optional int32 a = 5; }'), proto2('optional float a = 5;'), scalar, scalar],
  [proto3('bool a = 1; bool b = 2;'), proto3('oneof o { bool a = 1; bool b = 2; }'), 'MULTIPLE_FIELDS_MOVED_TO_ONEOF'],
  [proto3('oneof o { bool a = 1; bool c = 3; } bool b = 2;'), proto3('oneof o { bool a = 1; bool b = 2; bool c = 3; }'), 'FIELD_MOVED_TO_EXISTING_ONEOF'],
  [proto3('oneof o { bool a = 1; bool b = 2; }'), proto3('bool a = 1;'), 'ONEOF_FIELD_REMOVED'],
  [proto3('oneof o { bool a = 1; }'), proto3('oneof o { bool b = 2; }'), 'ONEOF_FIELD_REMOVED', 'ONEOF_FIELD_REMOVED'],
  [proto3('oneof o { bool a = 1; }'), proto3(''), ''],
  [proto3(many.map(n => `message I${n} {}`).join('')), proto3(''), capped('MESSAGE_REMOVED')],
  ['syntax = "proto3"; import public "google/protobuf/empty.proto";', 'syntax = "proto3";', 'MESSAGE_REMOVED'],
  [proto2('', 'import public "google/protobuf/empty.proto";'), proto2(''), ''],
])
