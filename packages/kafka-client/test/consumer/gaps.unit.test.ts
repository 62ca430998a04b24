import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { decodeBeginning } from '../../src/consumer/progress/beginnings.ts'
import { Gaps, gapsTextIn } from '../../src/consumer/progress/gaps.ts'

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)

/** The metadata after the offsets up to `end` were received in epoch 3, and some were processed. */
function encoded(end: number, isProcessed: (offset: number) => boolean): string {
  const gaps = new Gaps()
  for (const offset of range(0, end)) gaps.receive(offset, 3)
  for (const offset of range(0, end).filter(isProcessed)) gaps.finish(offset, 3)
  return gaps.encode(range(0, end).find(offset => !isProcessed(offset)) ?? end)
}

const drawn = encoded(17, offset => ![11, 14, 16].includes(offset))

test('the next owner processes the gaps, and everything after the last processed record', () => {
  const gaps = Gaps.decode(drawn, 11)!
  assert.deepEqual(
    range(11, 18).filter(offset => gaps.receive(offset, 3)),
    [11, 14, 16, 17],
  )
})

test('records that are processed in order need no metadata', () => {
  assert.equal(
    encoded(17, offset => offset < 11),
    '',
  )
})

test('after a truncation, no record of the new leader is skipped', () => {
  const gaps = Gaps.decode(drawn, 11)!
  const received = range(11, 17).filter(offset => {
    const epoch = offset < 13 ? 3 : 4
    const isNew = gaps.receive(offset, epoch)
    if (isNew) gaps.finish(offset, epoch)
    return isNew
  })
  assert.deepEqual(received, [11, 13, 14, 15, 16])
})

test('metadata for another offset, damaged metadata and that of other clients skip nothing', () => {
  for (const [metadata, offset] of [
    [drawn, 10],
    [drawn.slice(0, -2), 11],
    ['host-17', 11],
  ] as const)
    assert.equal(Gaps.decode(metadata, offset), null)
})

test('too many gaps shorten the range, and none is skipped', () => {
  const { chance } = new World(1)
  const unprocessed = new Set([0, ...range(0, 100_000).filter(() => chance.happens(0.3))])
  const metadata = encoded(100_000, offset => !unprocessed.has(offset))
  assert.ok(metadata.length <= 4_000)
  const gaps = Gaps.decode(metadata, 0)!
  const skipped = range(0, 100_000).filter(offset => !gaps.receive(offset, 3))
  assert.ok(skipped.length > 5_000 && skipped.every(offset => !unprocessed.has(offset)))
})

test('the gaps share the metadata with the beginning of the group', () => {
  const metadata = `began with 6 partitions; ${drawn}`
  assert.deepEqual([decodeBeginning(metadata), gapsTextIn(metadata)], [6, drawn])
})
