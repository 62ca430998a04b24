import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { create } from '@bufbuild/protobuf'
import { type Timestamp, TimestampSchema } from '@bufbuild/protobuf/wkt'
import { RegistryClient } from '@vivarium/kafka-client/formats'
import { Schemas } from '@vivarium/registry/internal/codecs'
import { avro, schemasInMemory } from '@vivarium/streams/avro'
import { protobuf } from '@vivarium/streams/protobuf'
import { registryWith } from '../../test-support/src/schema-registry.ts'

const money = {
  type: 'record',
  name: 'Money',
  namespace: 'shop',
  fields: [{ name: 'cents', type: 'long' }],
}
const order = {
  type: 'record',
  name: 'Order',
  namespace: 'shop',
  fields: [
    { name: 'id', type: 'string' },
    { name: 'total', type: 'shop.Money' },
    { name: 'mail', type: ['null', 'string'], default: null },
    { name: 'picture', type: 'bytes' },
  ],
}
const parcel = `syntax = "proto3";
  package shop;
  import "google/protobuf/timestamp.proto";
  import "place.proto";
  message Parcel {
    message Item { string name = 1; }
    enum State { NEW = 0; SENT = 1; }
    int64 number = 1; State state = 2; Place to = 3; repeated Item items = 4; google.protobuf.Timestamp at = 5;
  }
  message Loss { string reason = 1; }`
const place = 'syntax = "proto3"; package shop; message Place { string town = 1; }'
const moment = 'syntax = "proto3"; message Moment { int64 seconds = 1; int32 nanos = 2; }'
/** As a registry stores the descriptor that Python's serializer sends. */
const event = `syntax = "proto3"; import "google/type/money.proto"; import "google/protobuf/descriptor.proto";
  extend google.protobuf.FieldOptions { bool personal = 50001; }
  message Event {
    repeated TagsEntry tags = 1;
    message TagsEntry { option map_entry = true; string key = 1; string value = 2; }
    message Paid { string order = 1 [(personal) = true]; optional google.type.Money total = 2; }
    message Refunded { string reason = 1; }
  }`

let registry: Awaited<ReturnType<typeof registryWith>>
let schemas: Schemas

before(async () => {
  registry = await registryWith([
    { subject: 'money', schema: JSON.stringify(money) },
    {
      subject: 'orders-value',
      schema: JSON.stringify(order),
      references: [{ name: 'shop.Money', subject: 'money', version: 1 }],
    },
    { subject: 'place', schemaType: 'PROTOBUF', schema: place },
    {
      subject: 'parcels-value',
      schemaType: 'PROTOBUF',
      schema: parcel,
      references: [{ name: 'place.proto', subject: 'place', version: 1 }],
    },
    { subject: 'moments-value', schemaType: 'PROTOBUF', schema: moment },
    { subject: 'notes-value', schemaType: 'JSON', schema: '{"type":"object"}' },
    { subject: 'events-value', schemaType: 'PROTOBUF', schema: event },
    { subject: 'nanos-value', schema: '{"type":"long","logicalType":"timestamp-nanos"}' },
  ])
  schemas = new Schemas(new RegistryClient(registry.url))
})
after(() => registry.close())

async function read(bytes: Buffer): Promise<{ text: string; schema: string } | null> {
  if (schemas.isNew(bytes)) await schemas.learn(bytes)
  const found = schemas.read(bytes)
  return found && { text: found.bytes.toString(), schema: found.schema }
}

test('Avro is written from JSON and read as JSON, with all digits and with referenced schemas', async () => {
  const json = '{"id":"a","total":{"cents":9007199254740993},"mail":{"string":"a@b"},"picture":"\\u0000ÿ"}'
  assert.deepEqual(await read(await schemas.write('orders-value', json)), {
    text: json,
    schema: 'Avro, 2: shop.Order',
  })
})

test('Protocol Buffers are written from JSON and read as JSON', async () => {
  const json =
    '{"number":"9007199254740993","state":"SENT","to":{"town":"Ulm"},"items":[{"name":"pen"}],"at":{"seconds":"5","nanos":0}}'
  const bytes = await schemas.write('parcels-value', json)
  const found = await read(bytes)
  assert.deepEqual(JSON.parse(found!.text), JSON.parse(json))
  assert.equal(found!.schema, 'Protocol Buffers, 4: shop.Parcel')
  const loss = Buffer.from([0, 0, 0, 0, 4, 2, 2, 10, 1, 0x78])
  assert.equal(
    (await read(loss))!.text,
    '{"@type":"shop.Loss","reason":"x"}',
    'the second message of the file',
  )
  const item = Buffer.from([0, 0, 0, 0, 4, 4, 0, 0, 10, 1, 0x78])
  assert.equal(
    (await read(item))!.text,
    '{"@type":"shop.Parcel.Item","name":"x"}',
    'a message within the first one',
  )
})

test('the entry type of a map counts in message indexes, and built-in imports need no reference', async () => {
  const paid = Buffer.from([0, 0, 0, 0, 7, 4, 0, 2, 10, 1, 0x78])
  assert.equal((await read(paid))!.text, '{"@type":"Event.Paid","order":"x"}')
  assert.equal(
    (await read(await schemas.write('events-value', '{"tags":{"a":"b"}}')))!.text,
    '{"tags":{"a":"b"}}',
  )
})

test('an Avro long with a logical type keeps all its digits', async () => {
  assert.equal(
    (await read(await schemas.write('nanos-value', '1790000000123456789')))!.text,
    '1790000000123456789',
  )
})

test('records of stream applications are decoded', async () => {
  const own = schemasInMemory()
  const bytes = avro<{ cents: number }>(own, 'money', money as never).serialize({ cents: 5 })
  assert.equal((await read(Buffer.from(bytes)))!.text, '{"cents":5}')
  // The writer's file gets the next id, which is that of Moment in the other registry.
  for (let id = 2; id <= 4; id++) own.register('others', `version ${id}`)
  const moments = protobuf<typeof TimestampSchema>(own, 'moments', TimestampSchema)
  const value: Timestamp = create(TimestampSchema, { seconds: 7n })
  // Timestamp is the first message of its file, and has the fields of Moment.
  assert.equal((await read(Buffer.from(moments.serialize(value))))!.text, '{"seconds":"7","nanos":0}')
})

test('JSON that does not match its schema is refused, and the error names the field', async () => {
  const refused = (subject: string, json: string, reason: RegExp) =>
    assert.rejects(schemas.write(subject, json), reason)
  await refused('orders-value', '{"id":"a","total":{"cents":"much"}}', /total\.cents: .*much/)
  await refused('orders-value', '{"id":"a","total":{"cents":1}}', /picture is missing/)
  await refused(
    'orders-value',
    '{"id":"a","total":{"cents":1},"picture":"","colour":"red"}',
    /no field colour/,
  )
  await refused('parcels-value', '{"to":{"city":"Ulm"}}', /no field to\.city/)
  await refused('parcels-value', '{"number":"many"}', /number.*many/)
  await refused('notes-value', '{', /JSON/)
  await refused('nothing-value', '{}', /no subject nothing-value/)
})

test('bytes without a schema stay unchanged, and an unavailable schema is reported', async () => {
  assert.equal(await read(Buffer.from('text')), null)
  assert.equal(await read(Buffer.from([0, 0, 0, 0, 99, 1, 2])), null)
  const broken = Buffer.from([0, 0, 0, 0, 2, 200])
  assert.match((await read(broken))!.schema, /^Avro, 2, does not fit: /)
  const away = new Schemas(new RegistryClient('http://user:secret@127.0.0.1:1'))
  await away.learn(broken)
  const { schema } = away.read(broken)!
  assert.match(schema, /^2: the schema registry at http:\/\/127\.0\.0\.1:1 does not answer/)
  assert.doesNotMatch(schema, /secret/)
})
