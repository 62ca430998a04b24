/**
 * Scratch memory for one 64-bit number, viewed both as a whole and as two 32-bit halves. Reading a number
 * through this memory creates one bigint, whereas Node's readBigInt64BE creates three.
 */
const int64: BigInt64Array = new BigInt64Array(1)
const int64Words: Uint32Array = new Uint32Array(int64.buffer)

/** Whether this machine is little-endian. */
export const isLittleEndian: boolean = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1
const highWord: 0 | 1 = isLittleEndian ? 1 : 0
const lowWord: 0 | 1 = isLittleEndian ? 0 : 1

/** Reads a big-endian int64. */
export function readInt64(bytes: Buffer, at: number): bigint {
  int64Words[highWord] = bytes.readUInt32BE(at)
  int64Words[lowWord] = bytes.readUInt32BE(at + 4)
  return int64[0]!
}
