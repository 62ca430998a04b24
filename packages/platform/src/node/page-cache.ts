import { systemCalls } from './system-calls.ts'

/** preadv2(2): fail with EAGAIN instead of waiting for a disk. */
const RWF_NOWAIT = 8
const EAGAIN = 11

/** The kernel reads ahead and evicts in units of about this size, so one byte is representative of its neighbours. */
const strideBytes = 128 * 1024

/** Whether a part of a file can be read without waiting for a disk. Null if the system or the file system cannot report that. */
export function isInPageCache(descriptor: number, position: number, length: number): boolean | null {
  const calls = systemCalls()
  if (calls === null) return null
  const last = position + length - 1
  for (let at = position; ; at = Math.min(at + strideBytes, last)) {
    if (calls.readByte(descriptor, at, RWF_NOWAIT) < 0) return calls.errno() === EAGAIN ? false : null
    if (at >= last) return true
  }
}
