import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KeyMap } from '../src/compaction/key-map.ts'
import { SipHash } from '../src/compaction/sip-hash.ts'

test('SipHash agrees with OpenSSL', () => {
  const counting = Uint8Array.from({ length: 64 }, (_, i) => i)
  const hash = new SipHash(new Int32Array(counting.buffer, 0, 4))
  for (const [length, expected] of [
    [0, 'a3817f04ba25a8e66df67214c7550293'],
    [1, 'da87c1d86b99af44347659119b22fc45'],
    [7, 'a1f1ebbed8dbc153c0b84aa61ff08239'],
    [8, '3b62a9ba6258f5610f83e264f31497b4'],
    [15, '5493e99933b0a8117e08ec0f97cfc3d9'],
    [63, '5150d1772f50834a503e069a973fbd7c'],
  ] as const) {
    const framed = Uint8Array.of(255, ...counting.subarray(0, length), 255)
    assert.equal(Buffer.from(hash.digest(framed, 1, 1 + length).buffer).toString('hex'), expected)
  }
})

const put = (map: KeyMap, key: string, offset: number) => map.put(Buffer.from(key), 0, key.length, offset)
const get = (map: KeyMap, key: string) => map.get(Buffer.from(key), 0, key.length)

test('a full map refuses new keys, and still updates and finds the others', () => {
  for (const [loadFactor, capacity] of [
    [0.9, 900],
    [1, 999],
  ] as const) {
    const map = new KeyMap(16_000, loadFactor, 1e9)
    let count = 0
    while (put(map, `key-${count}`, 2 ** 40 + count)) count++
    assert.equal(count, capacity)
    for (let i = 0; i < count; i++) assert.equal(get(map, `key-${i}`), 2 ** 40 + i)
    assert.equal(put(map, 'key-0', 2 ** 40 + count), true)
    assert.deepEqual([get(map, 'key-0'), get(map, 'missing')], [2 ** 40 + count, -1])
  }
})

test('a map is full when offsets are too far apart for it', () => {
  const map = new KeyMap(16_000, 0.9, 1e9)
  assert.deepEqual(
    [put(map, '', 0), put(map, 'b', 2 ** 31 - 2), put(map, '', 2 ** 31 - 1)],
    [true, true, false],
  )
  assert.deepEqual([get(map, ''), get(map, 'b')], [0, 2 ** 31 - 2])
})
