import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32, gzipSync } from 'node:zlib'
import { buildBatch } from '@vivarium/kafka-protocol'
import { compactInline } from '../src/compaction/compaction.ts'
import { SimulatedDirectory, valuesFrom } from './simulated-directory.ts'

/** A message of format 0 or 1, as brokers before Kafka 0.11 stored it. */
function message(format: 0 | 1, offset: number, key: string, value: Buffer, codec = 0): Buffer {
  const time = format === 1 ? 8 : 0
  const bytes = Buffer.alloc(12 + 14 + time + key.length + value.length)
  bytes.writeBigInt64BE(BigInt(offset), 0)
  bytes.writeInt32BE(bytes.length - 12, 8)
  bytes[16] = format
  bytes[17] = codec
  if (format === 1) bytes.writeBigInt64BE(BigInt(1000 + offset), 18)
  let at = bytes.writeInt32BE(key === '' ? -1 : key.length, 18 + time)
  at += bytes.write(key, at)
  at = bytes.writeInt32BE(value.length, at)
  value.copy(bytes, at)
  bytes.writeUInt32BE(crc32(bytes.subarray(16)), 12)
  return bytes
}

/** Three messages in one, whose offsets are relative in format 1. */
function compressed(format: 0 | 1, offset: number): Buffer {
  const inner = [0, 1, 2].map(i =>
    message(format, format === 1 ? i : offset + i, `k${i}`, Buffer.from(`c${offset + i}`)),
  )
  return message(format, offset + 2, '', gzipSync(Buffer.concat(inner)), 1)
}

for (const format of [0, 1] as const) {
  test(`a log in message format ${format} can be opened, read, searched by time, and compacted`, async () => {
    const directory = new SimulatedDirectory(1)
    const log = Buffer.concat([
      message(format, 0, 'k0', Buffer.from('a')),
      message(format, 1, 'k1', Buffer.from('b')),
      compressed(format, 2),
      message(format, 5, 'k3', Buffer.from('d')),
    ])
    directory.machine.disk.install('/logs/t-0/00000000000000000000.log', log)
    const opened = await directory.open({ cleanupPolicy: ['compact'], segmentBytes: 300 })
    const old = opened.get('t', 0)!
    assert.equal(old.logEndOffset, 6)
    const values = ['0:a', '1:b', '2:c2', '3:c3', '4:c4', '5:d']
    assert.deepEqual(await directory.run(valuesFrom(old, 0)), values)
    assert.deepEqual(await directory.run(valuesFrom(old, 3)), values.slice(3))
    if (format === 1)
      assert.deepEqual(await directory.run(old.offsetForTimestamp(1003)), { offset: 5, timestampMs: 1005 })
    // New records use today's format, and fill the active segment until the old ones are in a closed one.
    for (let i = 0; i < 4; i++) {
      const records = [
        { key: Buffer.from('k0'), value: Buffer.from(`new${i}`.padEnd(80, '.')), timestampMs: 2000 },
      ]
      old.appendAsLeader(buildBatch({ records }), 0, 'client')
    }
    await directory.run(old.flush())
    old.highWatermark = old.logEndOffset
    const { disk, clock } = directory.doors
    const budget = { mapBytes: 10_000, mapLoadFactor: 0.9, bufferBytes: 4096, bytesPerSecond: 1e9 }
    await directory.run(old.compact(compactInline(disk, clock), budget, new AbortController().signal))
    const left = await directory.run(valuesFrom(old, 0))
    assert.deepEqual(left.slice(0, 3), ['3:c3', '4:c4', '5:d'])
  })
}

test('a long log of small old messages can be read one by one, across all its segments', async () => {
  const directory = new SimulatedDirectory(1)
  const segment = (from: number) =>
    Buffer.concat(
      Array.from({ length: 300 }, (_, i) =>
        message(1, from + i, `key-${i % 40}`, Buffer.from(`${from + i}`)),
      ),
    )
  directory.machine.disk.install('/logs/t-0/00000000000000000000.log', segment(0))
  directory.machine.disk.install('/logs/t-0/00000000000000000300.log', segment(300))
  const log = (await directory.open()).get('t', 0)!
  assert.equal(log.logEndOffset, 600)
  const values = await directory.run(valuesFrom(log, 0, 1))
  assert.deepEqual(
    values,
    Array.from({ length: 600 }, (_, i) => `${i}:${i}`),
  )
})
