import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as zlib from 'node:zlib'
import { reusedContext } from '../src/compression/reused-context.ts'

const codecs = {
  gzip: {
    compress: zlib.gzipSync,
    decoder: () => reusedContext(() => zlib.createGunzip(), zlib.constants.Z_FINISH, { needsReset: true }),
  },
  zstd: {
    compress: zlib.zstdCompressSync,
    decoder: () =>
      reusedContext(() => zlib.createZstdDecompress(), zlib.constants.ZSTD_e_end, { needsReset: false }),
  },
}
const records = Buffer.from('tea, '.repeat(200))

for (const [name, { compress, decoder }] of Object.entries(codecs))
  test(`a reused ${name} context returns the whole result or none, whatever room it has`, () => {
    const decode = decoder()
    const input = compress(records)
    for (const room of [1, records.length - 1, records.length]) {
      assert.equal(decode(input, Buffer.alloc(room)), null, `${room} bytes may not be all`)
      assert.deepEqual(decode(input, Buffer.alloc(records.length + 1)), records)
    }
  })
