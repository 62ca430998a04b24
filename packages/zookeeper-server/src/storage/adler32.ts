/**
 * Returns the unsigned Adler-32 checksum of `bytes`, as used in ZooKeeper's files. To checksum data in
 * pieces, pass the previous result as `seed`.
 */
export function adler32(bytes: Uint8Array, seed = 1): number {
  let a = seed & 0xffff
  let b = seed >>> 16
  const { length } = bytes
  const view = new DataView(bytes.buffer, bytes.byteOffset, length)
  let at = 0
  while (at + 4 <= length) {
    // Process one 32-bit word at a time. Each variable below packs two 16-bit sums ("lanes"): `even` sums
    // bytes 0 and 2 of the words, `odd` sums bytes 1 and 3, and `evenSums` and `oddSums` add up those running
    // sums. A lane could overflow after 22 words, so each pass is limited to that many.
    const words = Math.min(22, (length - at) >> 2)
    let even = 0
    let odd = 0
    let evenSums = 0
    let oddSums = 0
    for (const end = at + 4 * words; at < end; at += 4) {
      const word = view.getInt32(at, true)
      even = (even + (word & 0xff00ff)) | 0
      odd = (odd + ((word >>> 8) & 0xff00ff)) | 0
      evenSums = (evenSums + even) | 0
      oddSums = (oddSums + odd) | 0
    }
    const lateness = (odd & 0xffff) + 2 * (even >>> 16) + 3 * (odd >>> 16)
    b = (b + 4 * (words * a + bothLanes(evenSums) + bothLanes(oddSums)) - lateness) % 65521
    a = (a + bothLanes(even + odd)) % 65521
  }
  for (; at < length; at++) {
    a = (a + bytes[at]!) % 65521
    b = (b + a) % 65521
  }
  return ((b << 16) | a) >>> 0
}

function bothLanes(lanes: number): number {
  return (lanes & 0xffff) + (lanes >>> 16)
}
