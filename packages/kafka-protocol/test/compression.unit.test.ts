import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { MalformedBytesError } from '@vivarium/bytes'
import { compress, compressionTypes, decompress } from '../src/index.ts'

const codecs = compressionTypes.entries().filter(([type]) => type > 0)

for (const [type, name] of codecs) {
  test(`${name} returns what was compressed`, () => {
    const records = Buffer.from('tea, '.repeat(1000))
    assert.deepEqual(decompress(type, compress(type, records), 100_000_000), records)
  })

  // CVE-2026-111073: only the compressed size was limited, so that a small request could use up the memory.
  test(`${name} rejects a few bytes that would expand to more than the limit, before it allocates the memory`, () => {
    const bomb = compress(type, Buffer.alloc(64 * 1024 * 1024))
    const before = process.memoryUsage.rss()
    assert.throws(() => decompress(type, bomb, 8 * 1024 * 1024), MalformedBytesError)
    assert.ok(process.memoryUsage.rss() - before < 32 * 1024 * 1024, 'the memory was taken')
  })

  test(`${name} rejects corrupt bytes`, () => {
    const damaged = compress(type, Buffer.from('tea, '.repeat(1000))).subarray(0, -9)
    assert.throws(() => decompress(type, damaged, 100_000_000), MalformedBytesError)
  })
}

test('zstd reads every frame of a batch, and applies the limit to their sum', () => {
  const zstd = compressionTypes.indexOf('zstd')
  const skippable = Buffer.from('502a4d1801000000ff', 'hex')
  const texts = ['tea, '.repeat(10_000), '', 'coffee']
  const stored = Buffer.concat(texts.flatMap(text => [skippable, compress(zstd, Buffer.from(text))]))
  const whole = texts.join('')
  assert.equal(decompress(zstd, stored, whole.length).toString(), whole)
  assert.throws(() => decompress(zstd, stored, whole.length - 1), MalformedBytesError)
})

test('zstd keeps successive batches apart, whatever their size, and also if they do not compress', () => {
  const zstd = compressionTypes.indexOf('zstd')
  const sizes = [0, 1, 300, 262_144, 20_000, 262_145, 0, 131_072, 131_073, 7]
  const batches = sizes.flatMap(size => [randomBytes(size), Buffer.alloc(size, 'tea, ')])
  const stored = batches.map(records => compress(zstd, records))
  for (const [at, records] of batches.entries()) {
    assert.ok(stored[at]!.length > 0)
    assert.deepEqual(decompress(zstd, stored[at]!, 1_000_000), records)
  }
})

test('zstd shrinks a batch above 128 KB as much as a smaller one', () => {
  const events = Array.from(
    { length: 2_500 },
    (_, n) => `{"id":"${hash('sha1', `${n}`)}","type":"page-view"}`,
  )
  const records = Buffer.from(events.join(''))
  const share = (size: number) =>
    compress(compressionTypes.indexOf('zstd'), records.subarray(0, size)).length / size
  assert.ok(share(160_000) < 1.03 * share(120_000), `${share(160_000)} against ${share(120_000)}`)
})
