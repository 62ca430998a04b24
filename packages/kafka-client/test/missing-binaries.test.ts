import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { buildBatch } from '@vivarium/kafka-protocol'

// npm does not install them on rare platforms, or if a lock file comes from another machine.
test('without the binaries of snappy, lz4 and crc32, a client works, and a batch that needs one causes a clear error', async () => {
  const program = `
    const { Cluster } = await import(process.argv[1])
    const { buildBatch, decodeRecords, compress } = await import(process.argv[2])
    await new Cluster({ bootstrapServers: 'localhost:9092' }).close()
    const batch = buildBatch({ records: [{ key: null, value: Buffer.from('x'), timestampMs: 1 }] })
    const [{ value }] = decodeRecords(batch)
    const problems = [2, 3].map(type => { try { compress(type, batch) } catch (error) { return error.message } })
    console.log(JSON.stringify([batch.readUInt32BE(17), String(value), ...problems]))`
  const urls = ['../src/index.ts', '../../kafka-protocol/src/index.ts'].map(path => import.meta.resolve(path))
  const args = ['--input-type=module', '--eval', program, ...urls]
  const env = { ...process.env, NAPI_RS_NATIVE_LIBRARY_PATH: '/missing' }
  const { stdout } = await promisify(execFile)(process.execPath, args, { env, timeout: 60_000 })
  const [crc, value, ...problems] = JSON.parse(stdout)
  assert.deepEqual([crc, value], [358_770_363, 'x'])
  assert.match(problems[0], /the package snappy does not work on this machine \(.*use gzip or zstd/)
  assert.match(problems[1], /the package lz4-napi does not work on this machine/)
})

test('a queue without the binary of a codec fails, instead of rejecting the jobs as damaged', async () => {
  const batch = buildBatch({
    records: [{ key: null, value: Buffer.from('x'), timestampMs: 1 }],
    compression: 2,
  })
  const program = `
    const { SharedPartition } = await import(process.argv[1])
    const partition = new SharedPartition({ topic: 'jobs', partition: 0 }, 'id', () => {})
    const ranges = [{ firstOffset: 0, lastOffset: 0, deliveryCount: 1 }]
    try {
      partition.acquire(ranges, Buffer.from(process.argv[2], 'hex'), { sentMs: 0, lockMs: 1, warn() {} })
    } catch (error) {
      console.log(error.message, partition.hasNews)
    }`
  const url = import.meta.resolve('../src/share/shared-partition.ts')
  const args = ['--input-type=module', '--eval', program, url, batch.toString('hex')]
  const env = { ...process.env, NAPI_RS_NATIVE_LIBRARY_PATH: '/missing' }
  const { stdout } = await promisify(execFile)(process.execPath, args, { env, timeout: 60_000 })
  assert.match(stdout, /the package snappy does not work on this machine.* false$/m)
})
