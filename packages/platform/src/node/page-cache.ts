import { systemCalls } from './system-calls.ts'

/** preadv2(2): fail with EAGAIN instead of waiting for a disk. */
const RWF_NOWAIT = 8
const EAGAIN = 11

/**
 * The kernel reads ahead and evicts in units of about this size, so one byte is representative of its
 * neighbours.
 */
const strideBytes = 128 * 1024
/**
 * How long we assume that a page stays in the page cache after we have found it there. The kernel evicts the
 * least recently used pages first.
 */
const trustMs = 500

/**
 * The file regions that were recently found in the page cache. Remembering them saves system calls, because a
 * consumer usually continues in the same region, and other consumers often read it soon after.
 */
const found = new Set<number>()
let foundUntilMs = 0

/**
 * Whether a part of a file can be read without waiting for a disk. Null if the system or the file system
 * cannot report that.
 */
export function isInPageCache(descriptor: number, position: number, length: number): boolean | null {
  const calls = systemCalls()
  if (calls === null) return null
  if (performance.now() > foundUntilMs) {
    found.clear()
    foundUntilMs = performance.now() + trustMs
  }
  const end = position + length
  for (let stride = Math.floor(position / strideBytes); stride * strideBytes < end; stride++) {
    const key = descriptor * 2 ** 16 + stride
    if (found.has(key)) continue
    if (calls.readByte(descriptor, Math.min(end, (stride + 1) * strideBytes) - 1, RWF_NOWAIT) < 0)
      return calls.errno() === EAGAIN ? false : null
    found.add(key)
  }
  return true
}
