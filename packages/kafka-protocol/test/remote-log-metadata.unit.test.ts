import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MalformedBytesError } from '@vivarium/bytes'
import {
  decodeTyped,
  encodeTyped,
  remoteLogPartition,
  remoteLogSegmentMetadata,
  remoteLogSegmentUpdate,
} from '../src/index.ts'

// The bytes and partitions come from the serializer and the partitioner of Apache Kafka 3.9.1.

const topicId = 'lZ6vvmajTWKDBUTV6SQAtQ'
const remoteLogSegmentId = {
  topicIdPartition: { name: 'orders', id: topicId, partition: 42 },
  id: 'adh9f8BMS4anaUnD8KWfWg',
}
const schemas = [remoteLogSegmentMetadata, remoteLogSegmentUpdate] as const

const started = {
  hex: '010000076f7264657273959eafbe66a34d62830544d5e92400b50000002a0069d87d7fc04c4b86a76949c3f0a59f5a000000000000000064000000012a05f200000000020000018bcfe568000000018bcfe5687b03000000030000000000000064000000000500000000ee6b28000000100000000000',
  value: {
    remoteLogSegmentId,
    startOffset: 100,
    endOffset: 5_000_000_000,
    brokerId: 2,
    maxTimestampMs: 1_700_000_000_000,
    eventTimestampMs: 1_700_000_000_123,
    segmentLeaderEpochs: [
      { leaderEpoch: 3, offset: 100 },
      { leaderEpoch: 5, offset: 4_000_000_000 },
    ],
    segmentSizeInBytes: 1_048_576,
    customMetadata: null,
    remoteLogSegmentState: 0,
  },
}

const copied = {
  hex: '010100076f7264657273959eafbe66a34d62830544d5e92400b50000002a0069d87d7fc04c4b86a76949c3f0a59f5a00000000020000018bcfe569c80301020100',
  value: {
    remoteLogSegmentId,
    brokerId: 2,
    eventTimestampMs: 1_700_000_000_456,
    customMetadata: Buffer.from([1, 2]),
    remoteLogSegmentState: 1,
  },
}

test('records about remote segments have the bytes that Apache’s brokers write', () => {
  assert.equal(encodeTyped(remoteLogSegmentMetadata, 0, started.value).toString('hex'), started.hex)
  assert.equal(encodeTyped(remoteLogSegmentUpdate, 0, copied.value).toString('hex'), copied.hex)
  for (const { hex, value } of [started, copied])
    assert.deepEqual(decodeTyped(schemas, Buffer.from(hex, 'hex'))?.value, value)
})

test('a record of another type is ignored, and a corrupt one is an error', () => {
  assert.equal(decodeTyped(schemas, Buffer.from('010300', 'hex')), null)
  for (const hex of ['', '020000', '010001', started.hex.slice(0, 60)])
    assert.throws(() => decodeTyped(schemas, Buffer.from(hex, 'hex')), MalformedBytesError, hex)
})

test('a partition’s segments are listed in the same partition of the topic as by Apache’s brokers', () => {
  const expected = {
    [topicId]: [9, 49, 33],
    adh9f8BMS4anaUnD8KWfWg: [19, 3, 16],
    '__________________-_-w': [14, 15, 0],
  }
  for (const [id, numbers] of Object.entries(expected))
    assert.deepEqual(
      [0, 1, 42].map(partition => remoteLogPartition(id, partition, 50)),
      numbers,
    )
})
