import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSchema } from '../src/schemas/parse.ts'
import type { SchemaType } from '../src/schemas/schema.ts'

type Example = readonly [writer: unknown, reader: unknown, problem?: string]

/** Checks that a reader can read the writer's data, or which rule says that it does not. */
function check(type: SchemaType, examples: Readonly<Record<string, Example>>): void {
  for (const [title, [writer, reader, problem]] of Object.entries(examples)) {
    const [before, after] = [writer, reader].map(schema =>
      parseSchema(type, typeof schema === 'string' && type === 'PROTOBUF' ? schema : JSON.stringify(schema)),
    )
    const found = after!.whyUnreadable(before!).map(one => one.type)
    assert.deepEqual(found.slice(0, 1), problem === undefined ? [] : [problem], title)
  }
}

const record = (...fields: object[]) => ({ type: 'record', name: 'R', fields })
const symbols = (...list: string[]) => ({ type: 'enum', name: 'E', symbols: list })
const list = { type: 'record', name: 'L', fields: [{ name: 'next', type: ['null', 'L'] }] }

test('Avro: readers find what writers have written, by the rules for schema resolution', () => {
  const a = { name: 'a', type: 'int' }
  check('AVRO', {
    'numbers grow': ['int', 'double'],
    'numbers do not shrink': ['long', 'int', 'TYPE_MISMATCH'],
    'text and bytes are alike': ['string', 'bytes'],
    'a field may disappear': [record(a), record()],
    'a new field needs a default': [record(), record(a), 'READER_FIELD_MISSING_DEFAULT_VALUE'],
    'a new field with a default': [record(), record({ ...a, default: 0 })],
    'a renamed field with an alias': [record(a), record({ ...a, name: 'b', aliases: ['a'] })],
    'a union may get more types': [
      ['null', 'int'],
      ['null', 'int', 'string'],
    ],
    'a union may not lose one': [['null', 'int'], ['null', 'string'], 'MISSING_UNION_BRANCH'],
    'a type may become a union': ['int', ['null', 'long']],
    'a union may become a type that reads all': [['int', 'long'], 'long'],
    'a symbol may not disappear': [symbols('A', 'B'), symbols('A'), 'MISSING_ENUM_SYMBOLS'],
    'a default stands for missing symbols': [symbols('A', 'B'), { ...symbols('A'), default: 'A' }],
    'a fixed type keeps its size': [
      { type: 'fixed', name: 'F', size: 4 },
      { type: 'fixed', name: 'F', size: 5 },
      'FIXED_SIZE_MISMATCH',
    ],
    'a record keeps its name': [record(), { ...record(), name: 'S' }, 'NAME_MISMATCH'],
    'a type may contain itself': [list, list],
    'within arrays and maps': [
      { type: 'map', values: 'int' },
      { type: 'map', values: 'string' },
      'TYPE_MISMATCH',
    ],
  })
})

const open = (properties: object, more: object = {}) => ({ type: 'object', properties, ...more })
const closed = (properties: object, more: object = {}) =>
  open(properties, { additionalProperties: false, ...more })
const text = { type: 'string' }
const number = { type: 'number' }

const draft4 = { $schema: 'http://json-schema.org/draft-04/schema#', ...number, maximum: 5 }

test('JSON Schema: a new schema must allow whatever the old one allows', () => {
  check('JSON', {
    'anything may be allowed later': [text, {}],
    'a type cannot change': [text, number, 'TYPE_CHANGED'],
    'integers may become numbers': [{ type: 'integer' }, number],
    'numbers may not become integers': [number, { type: 'integer' }, 'TYPE_NARROWED'],
    'limits may loosen': [
      { ...text, maxLength: 5 },
      { ...text, maxLength: 9 },
    ],
    'limits may not tighten': [{ ...number, minimum: 1 }, { ...number, minimum: 2 }, 'MINIMUM_INCREASED'],
    'draft 4 has exclusive limits beside others': [
      draft4,
      { ...draft4, exclusiveMaximum: true },
      'EXCLUSIVE_MAXIMUM_ADDED',
    ],
    'multiples may get finer': [
      { ...number, multipleOf: 10 },
      { ...number, multipleOf: 5 },
    ],
    'a closed object may get optional properties': [closed({}), closed({ a: text })],
    'an open object may have had another value there': [
      open({}),
      open({ a: text }),
      'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
    ],
    'an open object may lose properties': [open({ a: text }), open({})],
    'a closed object may not': [
      closed({ a: text }),
      closed({}),
      'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
    ],
    'a property may not become required': [
      open({ a: text }),
      open({ a: text }, { required: ['a'] }),
      'REQUIRED_ATTRIBUTE_ADDED',
    ],
    'an enum may grow': [{ enum: ['a'] }, { enum: ['a', 'b'] }],
    'an enum may not shrink': [{ enum: ['a', 'b'] }, { enum: ['a'] }, 'ENUM_ARRAY_NARROWED'],
    'one type may become several': [text, { oneOf: [text, number] }],
    'alternatives may not disappear': [
      { oneOf: [text, number, { type: 'null' }] },
      { oneOf: [text, number] },
      'SUM_TYPE_NARROWED',
    ],
    'alternatives may change places': [{ anyOf: [text, number] }, { anyOf: [number, text] }],
    'items are compared': [{ type: 'array', items: text }, { type: 'array', items: number }, 'TYPE_CHANGED'],
    'a schema may refer to itself': [
      open({ next: { $ref: '#' } }, { additionalProperties: false }),
      open({ next: { $ref: '#' } }, { additionalProperties: false }),
    ],
  })
})

const message = (fields: string, head = '') => `syntax = "proto3"; ${head} message M { ${fields} }`

test('Protocol Buffers: field numbers keep their meaning', () => {
  check('PROTOBUF', {
    'fields come and go': [message('string a = 1;'), message('string b = 2;')],
    'names may change': [message('string a = 1;'), message('string b = 1;')],
    'numbers of one encoding are alike': [message('int32 a = 1;'), message('uint64 a = 1;')],
    'other encodings are not': [
      message('int32 a = 1;'),
      message('sint32 a = 1;'),
      'FIELD_SCALAR_KIND_CHANGED',
    ],
    'a message is not a number': [message('int32 a = 1;'), message('M a = 1;'), 'FIELD_KIND_CHANGED'],
    'a message may not disappear': [`${message('')} message N {}`, message(''), 'MESSAGE_REMOVED'],
    'packages stay': [message('', 'package a;'), message('', 'package b;'), 'PACKAGE_CHANGED'],
    'one field may move into a new oneof': [message('int32 a = 1;'), message('oneof o { int32 a = 1; }')],
    'two may not': [
      message('int32 a = 1; int32 b = 2;'),
      message('oneof o { int32 a = 1; int32 b = 2; }'),
      'MULTIPLE_FIELDS_MOVED_TO_ONEOF',
    ],
    'a oneof keeps its fields': [
      message('oneof o { int32 a = 1; int32 b = 2; }'),
      message('oneof o { int32 a = 1; }'),
      'ONEOF_FIELD_REMOVED',
    ],
    'maps are compared by key and value': [
      message('map<string, int32> a = 1;'),
      message('map<string, string> a = 1;'),
      'FIELD_SCALAR_KIND_CHANGED',
    ],
  })
})

test('a .proto file means the same as text and as a descriptor', () => {
  const text = `syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; // a comment
    message Parcel { reserved 9; message Item { string name = 1; } enum State { NEW = 0; } State state = 2;
    repeated Item items = 4; google.protobuf.Timestamp at = 5; map<string, Item> by_name = 6;
    oneof to { string town = 7; int32 box = 8; } optional int32 weight = 10; }`
  const parsed = parseSchema('PROTOBUF', text)
  const described = parseSchema('PROTOBUF', parsed.formatted('serialized'))
  assert.equal(described.meaning, parsed.meaning)
  assert.equal(parseSchema('PROTOBUF', described.text).meaning, parsed.meaning)
  assert.match(described.text, /map<string, Item> by_name = 6;|map<string, Parcel.Item> by_name = 6;/)
})

test('the comparison of pathological schemas is aborted, instead of running forever', () => {
  const nested = (depth: number): object =>
    depth === 0
      ? text
      : {
          anyOf: Array.from({ length: 8 }, (_, at) => ({
            type: 'array',
            items: nested(depth - 1),
            maxItems: at,
          })),
        }
  const parsed = parseSchema('JSON', JSON.stringify(nested(4)))
  assert.deepEqual(parsed.whyUnreadable(parseSchema('JSON', parsed.text)), [])
  const constants = (from: number) =>
    JSON.stringify({ oneOf: Array.from({ length: 1_500 }, (_, at) => ({ enum: [at, from + at] })) })
  const [found] = parseSchema('JSON', constants(10_000)).whyUnreadable(parseSchema('JSON', constants(0)))
  assert.equal(found?.type, 'SCHEMA_TOO_COMPLEX')
  const strange = { patternProperties: { '(a+)+$': text }, additionalProperties: false }
  check('JSON', {
    'a pattern': [
      closed({ [`${'a'.repeat(40)}!`]: text }),
      strange,
      'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
    ],
  })
  for (const odd of [
    ' '.repeat(500_000),
    `message M { string a = 1 [default = "${'/*'.repeat(200_000)}"]; }`,
  ])
    assert.throws(() => parseSchema('PROTOBUF', `${odd}!`))
})
