import assert from 'node:assert/strict'
import { test } from 'node:test'
import { protobufCodec } from '../src/codecs/protobuf.ts'

const codec = protobufCodec(
  `syntax = "proto3"; package shop;
   message Paid { float amount = 1; }
   message Refunded { float amount = 1; message Reason { string text = 1; } }`,
  new Map(),
)

test('each message of a file is shown under its own name, and is written back as itself', () => {
  const cases = [
    ['{"amount":0.1}', 'shop.Paid', '00'],
    ['{"@type":"shop.Refunded","amount":0.1}', 'shop.Refunded', '0202'],
    ['{"@type":"shop.Refunded.Reason","text":"late"}', 'shop.Refunded.Reason', '040200'],
  ] as const
  for (const [json, name, indexes] of cases) {
    const bytes = codec.write(json)
    assert.deepEqual([codec.read(bytes), codec.nameIn!(bytes)], [json, name])
    assert.equal(bytes.toString('hex', 0, indexes.length / 2), indexes)
  }
  assert.throws(() => codec.write('{"@type":"shop.Lost"}'), /the schema has no message shop\.Lost/)
})
