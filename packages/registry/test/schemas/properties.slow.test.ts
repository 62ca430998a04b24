import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { reflect } from '@bufbuild/protobuf/reflect'
import { FieldDescriptorProto_Label, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { Ajv2020 } from 'ajv/dist/2020.js'
import avsc from 'avsc'
import { fc } from '../../../test-support/src/fast-check.ts'
import { JsonSchema } from '../../src/schemas/json/json-schema.ts'
import { parseSchema } from '../../src/schemas/parse.ts'
import { descriptorSetOf } from '../../src/schemas/protobuf/protobuf.ts'
import type { SchemaType } from '../../src/schemas/schema.ts'
import { avroSchema, jsonSchema, jsonValue, protoFile, related } from './arbitraries.ts'

const seed = Number(process.env.SEED ?? 1)
const runs = (count: number) => ({ seed, numRuns: count * Number(process.env.RUNS ?? 1) })
const inDraft2020 = (schema: unknown) =>
  JSON.stringify({
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    ...(typeof schema === 'object' ? schema : { allOf: [schema] }),
  })
const isCompatible = (type: SchemaType, writer: string, reader: string) =>
  parseSchema(type, reader).whyUnreadable(parseSchema(type, writer)).length === 0

const descriptorOf = (text: string) =>
  fromBinary(FileDescriptorSetSchema, descriptorSetOf(text, new Map())).file.at(-1)
const formats = [
  ['AVRO', avroSchema.map(one => JSON.stringify(one)), JSON.parse],
  ['JSON', jsonSchema.map(inDraft2020), JSON.parse],
  ['PROTOBUF', protoFile, descriptorOf],
] as const

for (const [type, texts, contentOf] of formats)
  test(`${type}: storing and normalizing lose nothing, normalizing twice equals once, and a schema reads its own data`, async () => {
    const holds = (text: string) => {
      const { meaning, text: stored } = parseSchema(type, text)
      const sentBack = parseSchema(type, parseSchema(type, text).formatted('serialized')).text
      for (const form of [stored, meaning, sentBack]) {
        assert.deepEqual(contentOf(form), contentOf(text))
        assert.equal(parseSchema(type, form).meaning, meaning)
        assert.ok(isCompatible(type, text, form))
      }
    }
    await fc.assert(fc.property(texts, holds), runs(40))
  })

test('JSON: a compatible schema accepts the values of the old one', async () => {
  const values = await fc.sample(jsonValue, { seed, numRuns: 300 })
  const validatorOf = (text: string) =>
    new Ajv2020({ strict: false, meta: false, validateSchema: false }).compile(JSON.parse(text))
  let checked = 0
  const holds = (pair: unknown[]) => {
    const [writer, reader] = pair.map(inDraft2020) as [string, string]
    if (writer === reader || !isCompatible('JSON', writer, reader)) return
    checked++
    const [wasValid, isValid] = [validatorOf(writer), validatorOf(reader)]
    assert.deepEqual(
      values.filter(value => wasValid(value) && !isValid(value)).slice(0, 1),
      [],
      `${writer}\n${reader}`,
    )
  }
  await fc.assert(
    fc.property(fc.oneof(related(jsonSchema), related(jsonSchema), fc.tuple(jsonSchema, jsonSchema)), holds),
    runs(600),
  )
  assert.ok(checked > 50)
})

test('JSON: the validator agrees with Ajv', async () => {
  const values = await fc.sample(jsonValue, { seed, numRuns: 100 })
  const holds = (text: string) => {
    const isValid = new Ajv2020({ strict: false, meta: false, validateSchema: false }).compile(
      JSON.parse(text),
    )
    const schema = new JsonSchema(text, new Map())
    // A keyword that the validator cannot check may let an invalid value pass, but must refuse no valid one.
    const isCheckable = !/\(\?[=!]|"format"/.test(text)
    for (const value of values.filter(candidate => isCheckable || isValid(candidate))) {
      const json = JSON.stringify(value)
      assert.equal(schema.whyInvalid(json) === null, isValid(value), `${text}\n${json}`)
    }
  }
  await fc.assert(fc.property(jsonSchema.map(inDraft2020), holds), runs(600))
})

test('AVRO: a compatible schema reads the values of the old one', async () => {
  let checked = 0
  const holds = (...pair: unknown[]) => {
    const [before, after] = pair.map(one => JSON.stringify(one)) as [string, string]
    if (!isCompatible('AVRO', before, after)) return
    checked++
    const [writer, reader] = [avsc.Type.forSchema(JSON.parse(before)), avsc.Type.forSchema(JSON.parse(after))]
    assert.ok(
      reader.isValid(reader.fromBuffer(writer.toBuffer(writer.random()), reader.createResolver(writer))),
    )
  }
  await fc.assert(fc.property(avroSchema, avroSchema, holds), runs(600))
  assert.ok(checked > 50)
})

test('PROTOBUF: a compatible schema finds the fields that it shares with the old one', async () => {
  const typeOf = (text: string) =>
    createFileRegistry(fromBinary(FileDescriptorSetSchema, descriptorSetOf(text, new Map()))).getMessage(
      'p.M',
    )!
  const isRequired = ({ proto }: DescField) => proto.label === FieldDescriptorProto_Label.REQUIRED
  let checked = 0
  const holds = (before: string, after: string) => {
    if (!isCompatible('PROTOBUF', before, after)) return
    checked++
    const [writer, reader] = [typeOf(before), typeOf(after)]
    for (const written of [writer.fields, writer.fields.filter(isRequired)]) {
      const read = reflect(reader, fromBinary(reader, toBinary(writer, sampleOf(writer, written))))
      const expected = reader.fields.filter(
        field => isRequired(field) || written.some(({ number }) => number === field.number),
      )
      assert.deepEqual(
        expected.filter(field => !read.isSet(field)).map(({ name }) => name),
        [],
      )
    }
  }
  await fc.assert(fc.property(protoFile, protoFile, holds), runs(150))
  assert.ok(checked > 20)
})

function sampleOf(type: DescMessage, fields: readonly DescField[]) {
  const single = ({ message, enum: constants, scalar }: DescField): JsonValue => {
    if (message !== undefined || constants !== undefined) return message === undefined ? 1 : { a: 1 }
    return scalar === ScalarType.BOOL
      ? true
      : scalar === ScalarType.STRING || scalar === ScalarType.BYTES
        ? 'YQ=='
        : 1
  }
  const valueOfField = (field: DescField) =>
    field.fieldKind === 'list'
      ? [single(field)]
      : field.fieldKind === 'map'
        ? { key: single(field) }
        : single(field)
  return fromJson(type, Object.fromEntries(fields.map(field => [field.name, valueOfField(field)])))
}
