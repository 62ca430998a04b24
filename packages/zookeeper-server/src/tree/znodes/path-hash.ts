/** A path's bytes in UTF-8 and their hash, valid until the next path is hashed. */
export interface HashedPath {
  readonly bytes: Buffer
  readonly length: number
  /** 32 bits, signed. */
  readonly hash: number
}

const prime = 0x0100_0193

/**
 * Computes hashes of paths (FNV-1a). The secret seed prevents clients from choosing paths with equal hashes,
 * and a final mixing step makes the low bits depend on every byte.
 */
export class PathHasher {
  readonly #seed: number
  readonly #hashed = { bytes: Buffer.alloc(1024), length: 0, hash: 0 }
  /** The path of the current `#hashed`, because most paths are looked up several times in a row. */
  #last: string | null = null

  constructor(seed: number) {
    this.#seed = seed | 0
  }

  ofString(path: string): HashedPath {
    if (path === this.#last) return this.#hashed
    const { length } = path
    const bytes = this.#spaceFor(length)
    let hash = this.#seed
    for (let at = 0; at < length; at++) {
      const code = path.charCodeAt(at)
      if (code > 0x7f) return this.#ofWideString(path)
      bytes[at] = code
      hash = Math.imul(hash ^ code, prime)
    }
    this.#last = path
    return this.#done(length, hash)
  }

  #ofWideString(path: string): HashedPath {
    const bytes = Buffer.from(path)
    return this.ofBytes(bytes, 0, bytes.length)
  }

  ofBytes(source: Buffer, start: number, length: number): HashedPath {
    const bytes = this.#spaceFor(length)
    let hash = this.#seed
    for (let at = 0; at < length; at++) {
      const byte = source[start + at]!
      bytes[at] = byte
      hash = Math.imul(hash ^ byte, prime)
    }
    return this.#done(length, hash)
  }

  #spaceFor(length: number): Buffer {
    this.#last = null
    if (length > this.#hashed.bytes.length) this.#hashed.bytes = Buffer.alloc(length * 2)
    return this.#hashed.bytes
  }

  #done(length: number, hash: number): HashedPath {
    this.#hashed.length = length
    this.#hashed.hash = mixed(hash)
    return this.#hashed
  }
}

function mixed(hash: number): number {
  let h = hash
  h = Math.imul(h ^ (h >>> 16), 0x85eb_ca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2_ae35)
  return h ^ (h >>> 16)
}
