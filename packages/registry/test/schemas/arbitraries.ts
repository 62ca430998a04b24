// Random schemas, drawn from few names and numbers so that two of them are often related.
import { endless, fc } from '../../../test-support/src/fast-check.ts'

const few = { maxLength: 3 }
const names = fc.constantFrom('a', 'b', 'ab')
const small = fc.integer({ min: 0, max: 2 })
const scalar = fc.constantFrom(null, true, 0, 1, 2, 1.5, -1, '', 'a', 'ab', 'abc')

export const jsonValue = fc.letrec<{ value: unknown }>(tie => ({
  value: fc.oneof(
    { maxDepth: 2 },
    scalar,
    fc.array(tie('value'), few),
    fc.dictionary(names, tie('value'), { noNullPrototype: true }),
  ),
})).value

/** Schemas of draft 2020-12. They may refer to the root from inside a property. */
export const jsonSchema = fc.letrec<{ schema: unknown; leaf: object; branch: object }>(tie => {
  const type = fc.constantFrom('null', 'boolean', 'integer', 'number', 'string', 'array', 'object')
  const [one, list] = [tie('schema'), fc.array(tie('schema'), { minLength: 1, maxLength: 3 })]
  const some = (keywords: Record<string, fc.Arbitrary<unknown>>) =>
    fc
      .array(
        fc.oneof(...Object.entries(keywords).map(([name, value]) => value.map(it => [name, it] as const))),
        few,
      )
      .map(Object.fromEntries)
  const limits =
    'minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength minItems maxItems minProperties maxProperties'
  return {
    schema: fc.oneof(
      { maxDepth: 2 },
      fc.oneof(tie('leaf'), tie('leaf'), fc.boolean()),
      tie('branch'),
      tie('branch'),
    ),
    leaf: fc
      .tuple(
        fc.oneof(
          fc.constant({}),
          fc.record({ type }),
          fc.record({ type: fc.uniqueArray(type, { minLength: 1, maxLength: 3 }) }),
        ),
        some({
          ...Object.fromEntries(limits.split(' ').map(name => [name, small])),
          enum: fc.uniqueArray(scalar, { minLength: 1, maxLength: 3 }),
          const: scalar,
          multipleOf: fc.constantFrom(0.5, 1, 2),
          pattern: fc.constantFrom('^a', 'b'),
          uniqueItems: fc.boolean(),
          required: fc.uniqueArray(names),
          dependentRequired: fc.dictionary(names, fc.uniqueArray(names)),
        }),
      )
      .map(parts => Object.assign({}, ...parts)),
    branch: fc
      .tuple(
        tie('leaf'),
        some({
          ...Object.fromEntries(['allOf', 'anyOf', 'oneOf', 'prefixItems'].map(name => [name, list])),
          ...Object.fromEntries(
            ['not', 'if', 'then', 'else', 'items', 'propertyNames', 'additionalProperties'].map(name => [
              name,
              one,
            ]),
          ),
          properties: fc.dictionary(names, fc.oneof(one, one, fc.constant({ $ref: '#' }))),
          patternProperties: fc.dictionary(fc.constantFrom('^a', 'b', 'a(?=b)'), one),
          dependentSchemas: fc.dictionary(names, one),
        }),
      )
      .map(parts => Object.assign({}, ...parts)),
  }
}).schema

/** Two values of which the second is the first with some parts taken from elsewhere, or left out. */
export function related<T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<[T, T]> {
  return fc.tuple(arbitrary, arbitrary, endless(fc.nat(9).chain(fc.constant))).map(([first, other, dice]) => {
    const mixed = (a: unknown, b: unknown): unknown => {
      if (typeof a !== 'object' || a === null) return typeof a === typeof b && dice.next().value < 5 ? b : a
      const partner = (key: string) =>
        typeof b === 'object' ? (b as Record<string, unknown> | null)?.[key] : undefined
      const entries = Object.entries(a).map(([key, part]) => [key, mixed(part, partner(key))] as const)
      const kept = entries.filter((_, at) => (Array.isArray(a) && at === 0) || dice.next().value < 9)
      return Array.isArray(a) ? kept.map(([, part]) => part) : Object.fromEntries(kept)
    }
    const second = mixed(first, other) as T
    return dice.next().value % 2 === 0 ? [first, second] : [second, first]
  })
}

const avroType = fc.letrec<{ type: unknown; plain: unknown }>(tie => ({
  type: fc.oneof(
    { maxDepth: 2 },
    tie('plain'),
    tie('plain').map(one => ['null', one]),
  ),
  plain: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom('boolean', 'int', 'long', 'float', 'double', 'string', 'bytes'),
    fc.record({ type: fc.constant('array'), items: tie('type') }),
    fc.record({ type: fc.constant('map'), values: tie('type') }),
  ),
})).type

const avroField = fc.oneof(
  fc.record({ name: names, type: avroType }),
  fc.record({
    name: names,
    type: fc.constantFrom('int', 'long'),
    default: small,
    doc: fc.string({ unit: 'grapheme' }),
  }),
  fc.record({
    name: fc.constant('state'),
    type: fc.record({
      type: fc.constant('enum'),
      name: fc.constant('E'),
      symbols: fc.uniqueArray(names, { minLength: 1 }),
      z: scalar,
      y: scalar,
    }),
  }),
)

export const avroSchema = fc
  .uniqueArray(avroField, { selector: ({ name }) => name, maxLength: 2 })
  .map(fields => ({ type: 'record', name: 'R', fields }))

const hex = (bytes: Uint8Array) =>
  `"${[...bytes].map(byte => `\\x${byte.toString(16).padStart(2, '0')}`).join('')}"`
const utf8 = fc.string({ unit: 'grapheme', maxLength: 4 }).map(text => hex(Buffer.from(text)))
const protoLabel = fc.constantFrom('optional', 'repeated', 'required')
const protoType = fc.constantFrom(
  'int32',
  'int64',
  'uint64',
  'sint32',
  'bool',
  'fixed32',
  'sfixed32',
  'double',
  'string',
  'bytes',
  'Part',
  'State',
)

/** The declaration of a field, in which `§` stands for its number. */
const protoField = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.tuple(protoLabel, protoType).map(([label, type]) => `${label} ${type} f§ = §;`),
  },
  { weight: 1, arbitrary: protoType.map(type => `map<string, ${type}> f§ = §;`) },
  { weight: 1, arbitrary: protoType.map(type => `oneof o§ { ${type} f§ = §; }`) },
  {
    weight: 1,
    arbitrary: fc.constantFrom(
      'optional group G§ = § { optional int32 a = 1; }',
      'reserved §;',
      'extensions §;',
    ),
  },
  {
    weight: 1,
    arbitrary: fc
      .bigInt(-(2n ** 63n), 2n ** 63n - 1n)
      .map(value => `optional int64 f§ = § [default = ${value}];`),
  },
  {
    weight: 1,
    arbitrary: fc.uint8Array(few).map(bytes => `optional bytes f§ = § [default = ${hex(bytes)}];`),
  },
  {
    weight: 1,
    arbitrary: utf8.map(
      text =>
        `optional string f§ = § [default = ${text}, (confluent.field_meta).tags = ${text}, (other) = ${text}];`,
    ),
  },
)

export const protoFile = fc.array(protoField, { maxLength: 2 }).map(
  fields => `import "confluent/meta.proto"; package p;
    message M { ${fields.map((field, at) => field.replaceAll('§', String(at + 1))).join(' ')} }
    message Part { optional int32 a = 1; } enum State { NEW = 0; OLD = 1; }`,
)
