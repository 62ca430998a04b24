// Each message of a Protobuf file gives the same bytes in our formats and tools as in Google's library for Java.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fromBinary, fromJsonString } from '@bufbuild/protobuf'
import { decodeIndexes } from '@vivarium/kafka-client/internal'
import { protobuf, schemasInMemory } from '@vivarium/kafka-client/protobuf'
import { descriptorSetOf } from '@vivarium/registry/internal'
import { headBytes } from '../../../../packages/kafka-client/src/formats/wire-format.ts'
import { compileProto, protobufCodec } from '../../../../packages/registry/src/codecs/protobuf.ts'
import { without } from '../../peers.ts'
import { java, linesOf, pathOf } from '../../programs.ts'

/** Each type with a value in Protobuf's JSON. */
const samples = Object.entries({
  bool: true,
  int32: -2147483648,
  sint32: -2147483648,
  sfixed32: -1,
  uint32: 4294967295,
  fixed32: 4294967295,
  int64: '-9223372036854775808',
  sint64: '9223372036854775807',
  sfixed64: '-9007199254740993',
  uint64: '18446744073709551615',
  fixed64: '18446744073709551615',
  float: 0.1,
  double: '-Infinity',
  string: 'Grüße 💀',
  bytes: 'AP8=',
  Colour: 'BLUE',
  Leaf: { text: 'a' },
})

/** Each type has a message with two levels of nested ones. Enums and maps stand between them, and may shift indexes. */
const schema = `syntax = "proto3"; package shop;
  enum Colour { RED = 0; BLUE = 1; }
  message Leaf { string text = 1; }
  ${samples
    .map(
      ([type], i) => `message M${i} {
        ${type} one = 1; map<string, ${type}> named = 2; enum Unused { NONE = 0; }
        message Many { repeated ${type} all = 1; }
        message Maybe { optional ${type} some = 1; message Either { oneof of { ${type} left = 1; bool right = 2; } } }
      }`,
    )
    .join('\n')}`

const cases = [
  { name: 'shop.Leaf', fields: { text: 'first' } },
  ...samples.flatMap(([, value], i) => [
    { name: `shop.M${i}`, fields: {} },
    { name: `shop.M${i}`, fields: { one: value, named: { k: value } } },
    { name: `shop.M${i}.Many`, fields: { all: [value, value] } },
    { name: `shop.M${i}.Maybe`, fields: { some: value } },
    { name: `shop.M${i}.Maybe.Either`, fields: { left: value } },
  ]),
]

test("our formats and tools write, read and show each message of a file as Java's library does", {
  skip: without('protobuf'),
}, async () => {
  const tool = protobufCodec(schema, new Map())
  const { registry } = compileProto(schema, new Map())
  const written = cases.map(({ name, fields }) => tool.write(JSON.stringify({ '@type': name, ...fields })))
  const indexes = written.map(bytes => bytes.toString('hex', 0, decodeIndexes(bytes, 0, bytes.length)!.at))
  const input = [
    Buffer.from(descriptorSetOf(schema, new Map())).toString('hex'),
    ...cases.map(({ fields }, i) => `${indexes[i]}\t${JSON.stringify(fields)}`),
  ].join('\n')
  const lines = linesOf(await java('protobuf', pathOf('programs/ProtobufValues.java'), [], { input }))
  assert.equal(lines.length, cases.length)
  for (const [i, { name }] of cases.entries()) {
    const [found, body, json] = lines[i]!.split('\t') as [string, string, string]
    const bytes = Buffer.from(indexes[i] + body, 'hex')
    assert.deepEqual([found, bytes], [name, written[i]])
    // Our tools show a field that is not set as null, which Java leaves out.
    const { '@type': shownName = 'shop.Leaf', ...shown } = JSON.parse(
      tool.read(bytes),
      (_, part) => part ?? undefined,
    )
    assert.deepEqual([shownName, shown], [name, JSON.parse(json)])

    const type = registry.getMessage(name)!
    const format = protobuf(schemasInMemory(), 'events-value', type)
    const message = fromJsonString(type, json)
    const record = Buffer.from(format.serialize(message))
    assert.deepEqual(record.subarray(headBytes), bytes, name)
    assert.deepEqual(format.deserialize(record, 0, record.length), fromBinary(type, Buffer.from(body, 'hex')))
  }
})
