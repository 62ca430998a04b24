import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeResponse, encodeResponse, fetch, uuidText } from '../src/index.ts'

function roundTrip(topicId: string): string {
  const frame = Buffer.concat(encodeResponse(fetch, 15, 1, { responses: [{ topicId, partitions: [] }] }))
  const { body } = decodeResponse(fetch, 15, frame.subarray(4))
  // Connections reuse the memory of a frame.
  frame.fill(0)
  return body.responses[0]!.topicId
}

test('a codec is compiled once, not for each message', t => {
  const topicId = uuidText(Buffer.alloc(16, 1))
  roundTrip(topicId)
  const compile = t.mock.method(globalThis, 'Function')
  roundTrip(topicId)
  assert.equal(compile.mock.callCount(), 0)
})

test('topic ids that differ in any one byte stay apart, however many there are', () => {
  for (let at = 0; at < 16; at++) {
    for (let value = 0; value < 40; value++) {
      const topicId = uuidText(Buffer.alloc(16).fill(value, at, at + 1))
      assert.deepEqual([roundTrip(topicId), roundTrip(topicId)], [topicId, topicId])
    }
  }
})
