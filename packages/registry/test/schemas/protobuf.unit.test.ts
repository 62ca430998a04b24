import assert from 'node:assert/strict'
import { test } from 'node:test'
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, FieldDescriptorProto_Type as Type } from '@bufbuild/protobuf/wkt'
import { parseLeniently, parseSchema } from '../../src/schemas/parse.ts'

const parse = (text: string, references: Record<string, string> = {}) =>
  parseSchema('PROTOBUF', text, new Map(Object.entries(references)))
const descriptorOf = (text: string) =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(parse(text).formatted('serialized'), 'base64'))
const base64 = (file: MessageInitShape<typeof FileDescriptorProtoSchema>) =>
  Buffer.from(toBinary(FileDescriptorProtoSchema, create(FileDescriptorProtoSchema, file))).toString('base64')
const reasons = (writer: string, reader: string) =>
  parse(reader)
    .whyUnreadable(parse(writer))
    .map(({ type }) => type)

const everything = `syntax = "proto2";
package shop;

import "confluent/meta.proto";
import public "google/protobuf/descriptor.proto";

option java_package = "com.shop";
option optimize_for = CODE_SIZE;

message Parcel {
  reserved 7, 20 to 29;
  reserved "old";
  option (confluent.message_meta) = { doc: "Grüße \\"x\\"\\n", params: { key: "a", value: "b" }, tags: ["PII", "EU"] };
  optional group Label = 1 {
    optional string text = 2;
  }
  optional int64 limit = 3 [default = 9007199254740993, json_name = "max", (shop.weight) = 0.1];
  optional bytes mark = 4 [default = "\\000\\377"];
  optional double ratio = 5 [default = -inf, (not.imported).a = { b: [1, 2] }];
  oneof to {
    State state = 6 [deprecated = true];
  }
  map<string, Parcel> parts = 8;
  extensions 100 to max;
}
enum State {
  reserved -5 to -1, 9 to max;
  reserved "LOST";
  option allow_alias = true;
  NEW = 0;
  FRESH = 0 [deprecated = true];
}
extend Parcel {
  optional string note = 100;
}
extend .google.protobuf.FieldOptions {
  optional float weight = 50001;
}

service Post {
  rpc Send (stream Parcel) returns (Parcel) {
    option idempotency_level = IDEMPOTENT;
  }
}
`

test('normalizing and a round trip through a descriptor lose nothing', () => {
  assert.equal(parse(everything).meaning, everything)
  assert.equal(parse(parse(everything).formatted('serialized')).text, everything)
})

test('a file of an edition keeps its features', () => {
  const text =
    'edition = "2023";\n\noption features = { field_presence: IMPLICIT };\n\nmessage M {\n  reserved old;\n  M m = 1;\n}\n'
  assert.equal(
    parse(text.replace('features = { field_presence: IMPLICIT }', 'features.field_presence = IMPLICIT'))
      .meaning,
    text,
  )
  assert.deepEqual(reasons(text, text.replace('= 1', '= 1 [features.message_encoding = DELIMITED]')), [
    'FIELD_KIND_CHANGED',
  ])
  assert.deepEqual(reasons(text, text.replace('= 1', '= 1 [features.field_presence = LEGACY_REQUIRED]')), [
    'REQUIRED_FIELD_ADDED',
  ])
})

test('.proto files are parsed regardless of how an editor has saved them', () => {
  assert.equal(parse(`\uFEFF${everything.replaceAll('\n', '  \r\n')}`).meaning, everything)
})

test('the types of Google and Confluent need no reference', () => {
  const text = `syntax = "proto3"; import "google/type/money.proto"; import "confluent/type/decimal.proto";
    import "google/type/dayofweek.proto"; import "google/protobuf/api.proto";
    message Order { google.type.Money total = 1; confluent.type.Decimal weight = 2; google.type.DayOfWeek day = 3; google.protobuf.Api api = 4; }`
  assert.deepEqual(
    descriptorOf(text).messageType[0]!.field.map(({ type }) => type),
    [Type.MESSAGE, Type.MESSAGE, Type.ENUM, Type.MESSAGE],
  )
})

const event =
  'syntax = "proto3"; message Event { map<string, string> tags = 1; message Paid {} message Refunded {} }'
const nestedNames = (text: string) => descriptorOf(text).messageType[0]!.nestedType.map(({ name }) => name)

/** The descriptor that protoc makes of `event`, with the entry type first. */
function eventFromProtoc(): string {
  const file = descriptorOf(event)
  const { nestedType } = file.messageType[0]!
  nestedType.unshift(nestedType.pop()!)
  return base64(file)
}

test('a stored schema keeps the message indexes that the writer’s records use', () => {
  assert.deepEqual(nestedNames(event), ['Paid', 'Refunded', 'TagsEntry'], 'text is counted as Java counts it')
  const stored = parseLeniently('PROTOBUF', eventFromProtoc(), new Map())
  for (const text of [stored.text, stored.meaning, stored.normalizedForClient])
    assert.deepEqual(nestedNames(text), ['TagsEntry', 'Paid', 'Refunded'])
  assert.notEqual(stored.meaning, parse(event).meaning)
  assert.deepEqual(stored.whyUnreadable(parse(event)), [])
})

test("Java's normalizing serializer does not count the entry types that its text declares", () => {
  const fromJava = parse(eventFromProtoc()).text.replace(/\/\/.*/, '')
  assert.equal(parseLeniently('PROTOBUF', fromJava, new Map()).normalizedForClient, parse(event).meaning)
})

test('a descriptor that no text can express is stored as a descriptor', () => {
  const file = descriptorOf('message M { optional group G = 1 {} message After {} }')
  file.messageType[0]!.nestedType.reverse()
  assert.deepEqual(nestedNames(parse(base64(file)).text), ['G', 'After'])
  const withOption = descriptorOf(
    'import "confluent/meta.proto"; option (confluent.file_meta).doc = "a"; message M {}',
  )
  withOption.dependency = []
  assert.deepEqual(descriptorOf(parse(base64(withOption)).text).options, withOption.options)
})

test('changes that break readers are found, also in imports and extensions', () => {
  const message = (fields: string) => `message M { ${fields} }`
  assert.deepEqual(reasons(message('optional string a = 1;'), message('required string a = 1;')), [
    'REQUIRED_FIELD_ADDED',
  ])
  assert.deepEqual(reasons(message('optional group G = 1 {}'), message('optional G g = 1; message G {}')), [
    'FIELD_KIND_CHANGED',
  ])
  const extended = (type: string) => `${message('extensions 5;')} extend M { optional ${type} e = 5; }`
  assert.deepEqual(reasons(extended('int32'), extended('string')), ['FIELD_SCALAR_KIND_CHANGED'])
  const order = (type: string) =>
    parse('import "c.proto"; message Order { optional C c = 1; }', {
      'c.proto': `message C { optional ${type} id = 1; }`,
    })
  assert.deepEqual(order('int64').whyUnreadable(order('int32')), [])
  assert.equal(order('string').whyUnreadable(order('int32'))[0]?.type, 'FIELD_SCALAR_KIND_CHANGED')
})

test('an invalid file gets an error that names the position', () => {
  const refused = {
    'message M {\n  int32 a = ;\n}': /line 2, column 13: expected a 32-bit integer, found ";"/,
    'message M { int32 a = 1;': /found the end of the file/,
    'message M {} /* open': /unterminated comment/,
    'import "c.proto"; message M { C c = 1; }': /the type C is not defined; no reference is named c\.proto/,
    'message M { int32 a = 1; int32 b = 1; }': /M uses the number 1 twice/,
    'message M { reserved 1 to 3; int32 a = 2; }': /M\.a uses a reserved name or number/,
    'message M { int32 a = 1 [default = "x"]; }': /default of a does not match/,
    ['message M {'.repeat(500)]: /nested more than 100 deep/,
    'hello world': /neither a \.proto file nor a descriptor/,
    [base64({ messageType: [{ name: 'two words' }] })]: /does not describe a valid \.proto file/,
  }
  for (const [text, message] of Object.entries(refused))
    assert.throws(() => parse(text), { name: 'InvalidSchemaError', message })
})
