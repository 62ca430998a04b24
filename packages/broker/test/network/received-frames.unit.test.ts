import assert from 'node:assert/strict'
import { test } from 'node:test'
import { endless, fc } from '../../../test-support/src/fast-check.ts'
import { FrameReceiver } from '../../src/cluster/frame-receiver.ts'
import { type Block, BlockPool } from '../../src/requests/block-pool.ts'

const maxFrameBytes = 300_000

/** Frames of these sizes, each filled with its number. */
function streamOf(sizes: readonly number[]): Buffer {
  return Buffer.concat(
    sizes.map((size, index) => {
      const frame = Buffer.alloc(4 + size, index + 1)
      frame.writeInt32BE(size)
      return frame
    }),
  )
}

const frameSizes = fc.array(
  fc.oneof(
    { weight: 4, arbitrary: fc.integer({ min: 0, max: 300 }) },
    { weight: 2, arbitrary: fc.integer({ min: 0, max: 20_000 }) },
    { weight: 1, arbitrary: fc.integer({ min: 0, max: maxFrameBytes }) },
  ),
  { maxLength: 60 },
)

test('frames arrive complete and in order, and their bytes do not change before they are released', async () => {
  await fc.assert(
    fc.property(
      frameSizes,
      endless(fc.oneof(fc.integer({ min: 1, max: 50 }), fc.integer({ min: 1, max: 200_000 }))),
      endless(fc.integer({ min: 0, max: 9 })),
      fc.integer({ min: 1, max: 2_000_000 }),
      (sizes, reads, keeps, limitBytes) => {
        const memory = new BlockPool(limitBytes)
        const kept: { block: Block; start: number; end: number; value: number }[] = []
        const release = (count: number) => {
          for (const { block, start, end, value } of kept.splice(0, count)) {
            assert.ok(block.bytes.subarray(start, end).every(byte => byte === value))
            memory.release(block)
          }
        }
        const received: number[] = []
        let isWaiting = false
        const receiver = new FrameReceiver(memory, {
          maxFrameBytes,
          onFrame: (block, start, end) => {
            received.push(end - start)
            block.users++
            kept.push({ block, start, end, value: received.length })
          },
          onWaiting: now => {
            isWaiting = now
          },
          onMalformed: assert.fail,
        })
        const stream = streamOf(sizes)
        for (let at = 0; at < stream.length; ) {
          const room = receiver.room()
          assert.ok(room.length > 0)
          // A connection that waits is not read, and finished requests make room.
          while (isWaiting) release(1)
          const count = stream.copy(room, 0, at, at + reads.next().value)
          at += count
          receiver.received(count)
          release(keeps.next().value - 5)
        }
        assert.deepEqual(received, sizes)
        release(kept.length)
        receiver.close()
        assert.equal(memory.usedBytes, 0)
      },
    ),
  )
})

test('a connection does not overwrite a frame that a failed write may still read', () => {
  const memory = new BlockPool(1_000_000)
  const frames: Buffer[] = []
  const receiver = new FrameReceiver(memory, {
    maxFrameBytes,
    onFrame: (block, start, end) => {
      frames.push(block.bytes.subarray(start, end))
      block.users++
      memory.release(block, false)
    },
    onWaiting: () => {},
    onMalformed: assert.fail,
  })
  const stream = streamOf(Array(50).fill(296))
  for (let at = 0; at < stream.length; ) {
    const count = stream.copy(receiver.room(), 0, at, at + 300)
    at += count
    receiver.received(count)
  }
  assert.equal(frames.length, 50)
  for (const [index, frame] of frames.entries()) assert.deepEqual(frame, Buffer.alloc(296, index + 1))
})

test('nothing is lost if data still arrives after reading was paused', () => {
  const memory = new BlockPool(1)
  const sizes = [10, 5_000, 100_000, 7, 70_000]
  const received: number[] = []
  const receiver = new FrameReceiver(memory, {
    maxFrameBytes,
    onFrame: (block, start, end) => {
      assert.ok(block.bytes.subarray(start, end).every(byte => byte === received.length + 1))
      received.push(end - start)
    },
    onWaiting: () => {},
    onMalformed: assert.fail,
  })
  const stream = streamOf(sizes)
  for (let at = 0; at < stream.length; ) {
    const count = stream.copy(receiver.room(), 0, at)
    at += count
    receiver.received(count)
  }
  assert.deepEqual(received, sizes)
  receiver.close()
})

test('large frames are not copied, and memory stays within the limit plus one block', () => {
  const limitBytes = 1_000_000
  const memory = new BlockPool(limitBytes)
  const waiting = new Set<number>()
  let maxBytes = 0
  const receivers = Array.from(
    { length: 100 },
    (_, index) =>
      new FrameReceiver(memory, {
        maxFrameBytes,
        onFrame: () => {},
        onWaiting: isWaiting => (isWaiting ? waiting.add(index) : waiting.delete(index)),
        onMalformed: assert.fail,
      }),
  )
  const stream = streamOf([200_000])
  const sent = receivers.map(() => 0)
  for (let left = receivers.length; left > 0; ) {
    for (const [index, receiver] of receivers.entries()) {
      if (waiting.has(index) || sent[index] === stream.length) continue
      const room = receiver.room()
      maxBytes = Math.max(maxBytes, memory.usedBytes)
      if (waiting.has(index)) continue
      const count = stream.copy(room, 0, sent[index])
      sent[index]! += count
      receiver.received(count)
      if (sent[index] === stream.length) {
        left--
        receiver.close()
      }
    }
  }
  assert.ok(maxBytes < limitBytes + 300_000, `${maxBytes} bytes`)
})

test('an impossible length is reported before memory is allocated for it', () => {
  for (const length of [-1, maxFrameBytes + 1]) {
    const memory = new BlockPool(1_000_000)
    const problems: string[] = []
    const receiver = new FrameReceiver(memory, {
      maxFrameBytes,
      onFrame: () => assert.fail(),
      onWaiting: () => assert.fail(),
      onMalformed: problem => problems.push(problem),
    })
    const usedBytes = memory.usedBytes
    receiver.room().writeInt32BE(length)
    receiver.received(4)
    receiver.room()
    assert.deepEqual(problems, [`frame length ${length} is outside 0..${maxFrameBytes}`])
    assert.equal(memory.usedBytes, usedBytes)
  }
})

test('a follower’s large responses reuse the same memory, although each has a different size', () => {
  const memory = new BlockPool(64_000_000)
  const used = new Set<Buffer>()
  for (const megabytes of [6, 5.9, 2.1, 7, 6, 6.9, 3]) {
    const block = memory.take(megabytes * 1_000_000)
    used.add(block.bytes)
    memory.release(block)
  }
  assert.equal(used.size, 2, 'a new block for the first answer, and for one that did not fit')
  assert.equal(memory.usedBytes, 0)
})
