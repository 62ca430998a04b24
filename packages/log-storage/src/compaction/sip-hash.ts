/**
 * SipHash-2-4 with 128 bits of output (Aumasson and Bernstein, 2012): a keyed hash for short inputs. It is
 * implemented here because compaction hashes each record key twice, and a call into node:crypto would take
 * longer than all of compaction's other work on the record.
 */
export class SipHash {
  readonly #key: Int32Array
  readonly #digest = new Int32Array(4)

  /** `key`: 128 bits as four little-endian words. */
  constructor(key: Int32Array) {
    this.#key = key
  }

  /**
   * Returns the hash of the bytes from `start` to `end` as four little-endian words, which are valid until
   * the next call.
   */
  digest(bytes: Uint8Array, start: number, end: number): Int32Array {
    const key = this.#key
    const digest = this.#digest
    // The state has four words of 64 bits, each in a low and a high half.
    let l0 = key[0]! ^ 0x70736575
    let h0 = key[1]! ^ 0x736f6d65
    let l1 = key[2]! ^ 0x6e646f6d ^ 0xee
    let h1 = key[3]! ^ 0x646f7261
    let l2 = key[0]! ^ 0x6e657261
    let h2 = key[1]! ^ 0x6c796765
    let l3 = key[2]! ^ 0x79746573
    let h3 = key[3]! ^ 0x74656462
    // The loop has one step for each 64-bit word of the input, and two more steps for the two halves of the
    // output. The last input word includes the input's length.
    const words = ((end - start) >>> 3) + 1
    for (let step = 0; step < words + 2; step++) {
      let low = 0
      let high = 0
      if (step < words) {
        low = wordAt(bytes, start + 8 * step, end)
        high = wordAt(bytes, start + 8 * step + 4, end)
        if (step === words - 1) high |= (end - start) << 24
      } else if (step === words) l2 ^= 0xee
      else l1 ^= 0xdd
      l3 ^= low
      h3 ^= high
      for (let round = step < words ? 2 : 4; round > 0; round--) {
        // v0 += v1; v1 = v1 <<< 13 ^ v0; v0 <<<= 32
        let l = (l0 + l1) | 0
        l0 = (h0 + h1 + carry(l0, l1, l)) | 0
        h0 = l
        l = ((l1 << 13) | (h1 >>> 19)) ^ h0
        h1 = ((h1 << 13) | (l1 >>> 19)) ^ l0
        l1 = l
        // v2 += v3; v3 = v3 <<< 16 ^ v2
        l = (l2 + l3) | 0
        h2 = (h2 + h3 + carry(l2, l3, l)) | 0
        l2 = l
        l = ((l3 << 16) | (h3 >>> 16)) ^ l2
        h3 = ((h3 << 16) | (l3 >>> 16)) ^ h2
        l3 = l
        // v0 += v3; v3 = v3 <<< 21 ^ v0
        l = (l0 + l3) | 0
        h0 = (h0 + h3 + carry(l0, l3, l)) | 0
        l0 = l
        l = ((l3 << 21) | (h3 >>> 11)) ^ l0
        h3 = ((h3 << 21) | (l3 >>> 11)) ^ h0
        l3 = l
        // v2 += v1; v1 = v1 <<< 17 ^ v2; v2 <<<= 32
        l = (l2 + l1) | 0
        l2 = (h2 + h1 + carry(l2, l1, l)) | 0
        h2 = l
        l = ((l1 << 17) | (h1 >>> 15)) ^ h2
        h1 = ((h1 << 17) | (l1 >>> 15)) ^ l2
        l1 = l
      }
      l0 ^= low
      h0 ^= high
      if (step < words) continue
      digest[2 * (step - words)] = l0 ^ l1 ^ l2 ^ l3
      digest[2 * (step - words) + 1] = h0 ^ h1 ^ h2 ^ h3
    }
    return digest
  }
}

/** Reads four bytes in little-endian order, with zeros from `end` on. */
function wordAt(bytes: Uint8Array, at: number, end: number): number {
  if (at + 4 <= end)
    return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
  let word = 0
  for (let i = end - 1; i >= at; i--) word = (word << 8) | bytes[i]!
  return word
}

/** The carry of the unsigned addition that gave `sum`. */
function carry(a: number, b: number, sum: number): number {
  return ((a & b) | ((a | b) & ~sum)) >>> 31
}
