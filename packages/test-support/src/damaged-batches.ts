import { crc32 } from 'node:zlib'
import { ByteWriter } from '@vivarium/bytes'
import { batchHeaderBytes, buildBatch, compress } from '@vivarium/kafka-protocol'
import { headerAt, sealBatch } from '@vivarium/kafka-protocol/internal'

const timestampMs = 1_700_000_000_000

/** The fields of a record after its length, each as it is written. Lengths may be wrong. */
interface RawRecord {
  offsetDelta?: number
  keyLength?: number
  key?: string
  valueLength?: number
  value?: string
  headerCount?: number
  headers?: readonly (readonly [keyLength: number, key: string, valueLength: number, value: string])[]
  /** Added to the length that precedes the record. */
  lengthError?: number
}

function rawRecord(record: RawRecord): Buffer {
  const { offsetDelta = 0, key = 'key', value = 'value', headers = [], lengthError = 0 } = record
  const body = new ByteWriter()
  body.int8(0)
  body.varlong(0)
  body.varint(offsetDelta)
  body.varint(record.keyLength ?? key.length)
  body.bytes(Buffer.from(key))
  body.varint(record.valueLength ?? value.length)
  body.bytes(Buffer.from(value))
  body.varint(record.headerCount ?? headers.length)
  for (const [keyLength, headerKey, valueLength, headerValue] of headers) {
    body.varint(keyLength)
    body.bytes(Buffer.from(headerKey))
    body.varint(valueLength)
    body.bytes(Buffer.from(headerValue))
  }
  const whole = new ByteWriter()
  whole.varint(body.length + lengthError)
  whole.bytes(body.written())
  return Buffer.from(whole.written())
}

/** Returns a batch of format 2 with these bytes as its records and a valid checksum. */
export function rawBatch(
  records: Buffer,
  { count = 1, compression = 0, baseOffset = 0, attributes = 0 } = {},
): Buffer {
  const one = { key: null, value: null, timestampMs }
  const header = buildBatch({ records: Array.from({ length: count }, () => one), baseOffset })
  const batch = Buffer.concat([header.subarray(0, batchHeaderBytes), records])
  batch.writeInt16BE(attributes | compression, headerAt.attributes)
  return sealBatch(batch)
}

const sound = [rawRecord({ offsetDelta: 0 }), rawRecord({ offsetDelta: 1 })]
const two = Buffer.concat(sound)
const withSecond = (damage: RawRecord) => Buffer.concat([sound[0]!, rawRecord({ offsetDelta: 1, ...damage })])
const garbage = Buffer.from('this was never a record, nor anything compressed')

/** Two records in the format of each compression codec. */
const contents: Readonly<Record<string, Buffer>> = {
  'garbage instead of records': garbage,
  'fewer records than it says': sound[0]!,
  'more records than it says': Buffer.concat([two, rawRecord({ offsetDelta: 2 })]),
  'a byte after the last record': Buffer.concat([two, Buffer.alloc(1)]),
  'no records': Buffer.alloc(0),
  'a record that is longer than it says': withSecond({ lengthError: -1 }),
  'a record that is shorter than it says': Buffer.concat([rawRecord({ lengthError: 1 }), sound[1]!]),
  'a record that reaches past the end': withSecond({ lengthError: 50 }),
  'a record of negative length': withSecond({ lengthError: -100 }),
  'a key that reaches past its record': withSecond({ keyLength: 1000 }),
  'a value that reaches past its record': Buffer.concat([rawRecord({ valueLength: 12 }), sound[1]!]),
  'a negative number of headers': withSecond({ headerCount: -1 }),
  'more headers than there are': withSecond({ headerCount: 3 }),
  'a header without a key': withSecond({ headers: [[-1, '', 1, 'v']] }),
  'offsets that do not follow each other': withSecond({ offsetDelta: 5 }),
}

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

/** Batches that no broker may store, because no consumer could read past them. Their checksums are valid. */
export const damagedBatches: Readonly<Record<string, Buffer>> = {
  ...Object.fromEntries(
    Object.entries(contents).flatMap(([what, records]) =>
      codecs.map((codec, compression) => [
        `${what} (${codec})`,
        rawBatch(compress(compression, records), { count: 2, compression }),
      ]),
    ),
  ),
  ...Object.fromEntries(
    codecs.slice(1).flatMap((codec, index) => {
      const compression = index + 1
      const packed = compress(compression, two)
      return [
        [`garbage under ${codec}`, rawBatch(garbage, { count: 2, compression })],
        [
          `half of what ${codec} made`,
          rawBatch(packed.subarray(0, packed.length >> 1), { count: 2, compression }),
        ],
      ]
    }),
  ),
  'codec 5': rawBatch(two, { count: 2, compression: 5 }),
  'codec 7': rawBatch(two, { count: 2, compression: 7 }),
  'a base offset': rawBatch(two, { count: 2, baseOffset: 5 }),
}

/** Batches that are unusual but valid. */
export const validBatches: Readonly<Record<string, Buffer>> = {
  ...Object.fromEntries(
    codecs.map((codec, compression) => [
      `two records (${codec})`,
      rawBatch(compress(compression, two), { count: 2, compression }),
    ]),
  ),
  'records without key and value': rawBatch(
    rawRecord({ key: '', keyLength: -1, value: '', valueLength: -1 }),
  ),
  'headers without value, and without text': rawBatch(
    rawRecord({
      headers: [
        [1, 'a', -1, ''],
        [0, '', 0, ''],
      ],
    }),
  ),
}

interface RawMessage {
  offset?: number
  compression?: number
  key?: string
  keyLength?: number
  value?: Buffer
  valueLength?: number
  crcError?: number
}

/** Returns a message of format 0 or 1. */
export function rawMessage(format: 0 | 1, message: RawMessage): Buffer {
  const { offset = 0, compression = 0, key = 'key', value = Buffer.from('value'), crcError = 0 } = message
  const out = new ByteWriter()
  out.safeInt64(offset)
  out.int32(0)
  out.int32(0)
  out.int8(format)
  out.int8(compression)
  if (format === 1) out.safeInt64(timestampMs)
  out.int32(message.keyLength ?? key.length)
  out.bytes(Buffer.from(key))
  out.int32(message.valueLength ?? value.length)
  out.bytes(value)
  const bytes = Buffer.from(out.written())
  bytes.writeInt32BE(bytes.length - 12, 8)
  bytes.writeUInt32BE((crc32(bytes.subarray(16)) ^ crcError) >>> 0, 12)
  return bytes
}

/**
 * Returns damaged message sets in the given legacy format, all of which a broker must reject. The `corrupt`
 * sets have a wrong checksum or size. The `invalid` sets were already malformed when they were written.
 */
export function damagedMessages(
  format: 0 | 1,
): Record<'corrupt' | 'invalid', Readonly<Record<string, Buffer>>> {
  const one = rawMessage(format, {})
  const inside = (compression: number, inner: Buffer) =>
    rawMessage(format, { offset: 1, compression, key: '', keyLength: -1, value: inner })
  return {
    corrupt: {
      'a wrong checksum': rawMessage(format, { crcError: 1 }),
      'garbage after the last message': Buffer.concat([one, garbage]),
      'a wrong checksum inside gzip': inside(1, compress(1, rawMessage(format, { crcError: 1 }))),
    },
    invalid: {
      'a key that reaches past its message': rawMessage(format, { keyLength: 100 }),
      'a value that reaches past its message': rawMessage(format, { valueLength: 6 }),
      'garbage under gzip': inside(1, garbage),
      'garbage under snappy': inside(2, garbage),
      'codec 5': inside(5, one),
      'a compressed message inside gzip': inside(1, compress(1, inside(1, compress(1, one)))),
      'no message inside gzip': inside(1, compress(1, Buffer.alloc(0))),
    },
  }
}
