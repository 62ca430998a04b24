import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { FrameHeads } from '../src/frame-heads.ts'

test('the beginning of each frame is found, even if chunks end anywhere', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 40 })), fc.array(fc.nat({ max: 30 })), (frames, cuts) => {
      const stream = Buffer.concat(
        frames.flatMap(frame => {
          const length = Buffer.alloc(4)
          length.writeInt32BE(frame.length)
          return [length, frame]
        }),
      )
      const heads = new FrameHeads()
      const found: { head: string; length: number }[] = []
      for (let at = 0, i = 0; at < stream.length; i++) {
        const size = 1 + (cuts[i % Math.max(1, cuts.length)] ?? 7)
        const piece = Buffer.from(stream.subarray(at, at + size))
        heads.push(piece, (head, length) => found.push({ head: head.toString('hex'), length }))
        piece.fill(0xff)
        at += size
      }
      const expected = frames.map(frame => ({
        head: Buffer.from(frame.subarray(0, 12)).toString('hex'),
        length: frame.length,
      }))
      assert.deepEqual(found, expected)
    }),
  )
})
