import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch, decodeRecords, messageSetFromBatches } from '@vivarium/kafka-protocol'
import { fc } from '../../test-support/src/fast-check.ts'
import { type Header, KafkaError, partitionOf } from '../src/index.ts'
import { RecordCursor } from '../src/internal.ts'
import { BatchWriter } from '../src/producer/batch-writer.ts'

const stamp = { producerId: 7, producerEpoch: 1, baseSequence: 0, isTransactional: false }

test('records survive encoding and decoding, with every compression', async () => {
  const bytes = fc.option(fc.uint8Array({ maxLength: 300 }).map(array => Buffer.from(array)))
  const record = fc.record(
    {
      key: bytes,
      value: bytes,
      timestampMs: fc.integer({ min: 0, max: 2 ** 42 }),
      headers: fc.array(fc.tuple(fc.string({ maxLength: 9 }), bytes), { maxLength: 3 }),
    },
    { noNullPrototype: true },
  )
  await fc.assert(
    fc.property(fc.array(record, { minLength: 1, maxLength: 200 }), fc.nat(4), (records, compression) => {
      const writer = new BatchWriter()
      for (const { key, value, timestampMs, headers } of records)
        writer.append(key, value, timestampMs, headers as Header[])
      const batch = writer.finish(stamp, compression)
      const cursor = new RecordCursor(batch, 0)
      const read = []
      while (cursor.next()) {
        const { key, value, timestampMs, headers } = cursor
        read.push({ key, value, timestampMs, headers: headers.map(header => [...header]) })
      }
      assert.deepEqual(read, records)
      assert.equal([...decodeRecords(batch)].length, records.length)
    }),
    { numRuns: 60 },
  )
})

test('a record that cannot be written leaves the others of its batch readable', () => {
  const writer = new BatchWriter()
  const invalid: [unknown, number][] = [
    [JSON.stringify(undefined), 1],
    ['x', Number.NaN],
    [7, 1],
  ]
  for (const [value, timestampMs] of invalid) {
    writer.append(null, 'valid', 1)
    assert.throws(() => writer.append(null, value as string, timestampMs), KafkaError)
  }
  const values = [...decodeRecords(writer.finish(stamp, 0))].map(({ value }) => `${value}`)
  assert.deepEqual(values, ['valid', 'valid', 'valid'])
})

test('records of aborted transactions are skipped, even if the abort marker arrives with a later fetch', () => {
  const batch = (producerId: number, baseOffset: number, value: string) =>
    buildBatch({
      records: [{ key: null, value: Buffer.from(value), timestampMs: 1 }],
      baseOffset,
      producerId,
      isTransactional: true,
    })
  const marker = (producerId: number, baseOffset: number, type: number) =>
    buildBatch({
      records: [{ key: Buffer.from([0, 0, 0, type]), value: Buffer.alloc(6), timestampMs: 1 }],
      baseOffset,
      producerId,
      isTransactional: true,
      isControl: true,
    })
  const valuesOf = (batches: Buffer[], aborted: { producerId: number; firstOffset: number }[]) => {
    const cursor = new RecordCursor(Buffer.concat(batches), 0, aborted)
    const values = []
    while (cursor.next()) values.push(`${cursor.value}`)
    return values.join(' ')
  }
  const log = [
    batch(1, 0, 'a'),
    batch(2, 1, 'b'),
    marker(1, 2, 0),
    batch(1, 3, 'c'),
    marker(1, 4, 1),
    marker(2, 5, 1),
  ]
  assert.equal(valuesOf(log, [{ producerId: 1, firstOffset: 0 }]), 'b c')
  assert.equal(valuesOf(log.slice(0, 2), [{ producerId: 1, firstOffset: 0 }]), 'b')
})

test('reading can start in the middle of a batch', () => {
  const records = ['a', 'b', 'c'].map(text => ({ key: null, value: Buffer.from(text), timestampMs: 5 }))
  const cursor = new RecordCursor(buildBatch({ records, baseOffset: 10 }), 12)
  assert.ok(cursor.next())
  assert.deepEqual([cursor.offset, `${cursor.value}`, cursor.nextOffset], [12, 'c', 13])
  assert.ok(!cursor.next())
})

test('records that were written before Kafka 0.11 can be read', () => {
  const records = ['a', 'b', 'c'].map(text => ({
    key: Buffer.from('k'),
    value: Buffer.from(text),
    timestampMs: 5,
  }))
  for (const [format, timestampMs] of [
    [0, -1],
    [1, 5],
  ] as const) {
    const options = { format, fromOffset: 0, maxBytes: 1_000 }
    const messages = messageSetFromBatches([buildBatch({ records, baseOffset: 10 })], options)
    const cursor = new RecordCursor(messages, 11)
    const read = []
    while (cursor.next())
      read.push([cursor.offset, `${cursor.key}`, `${cursor.value}`, cursor.timestampMs, cursor.headers])
    assert.deepEqual(read, [
      [11, 'k', 'b', timestampMs, []],
      [12, 'k', 'c', timestampMs, []],
    ])
    assert.equal(cursor.nextOffset, 13)
  }
})

test('a key goes to the same partition as with Apache’s clients', () => {
  // From Utils.murmur2 of kafka-clients, modulo 1000.
  const expected: Record<string, number> = { '21': 340, foobar: 166, 'a-little-bit-long-string': 112 }
  for (const [key, partition] of Object.entries(expected))
    assert.equal(partitionOf(Buffer.from(key), 1000), partition, key)
})
