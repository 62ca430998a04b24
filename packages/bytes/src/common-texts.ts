import type { Buffer } from 'node:buffer'

/** Longer texts are not cached. */
const maxBytes = 96
/** Number of cached texts, a power of two. */
const slots = 4096
const prime = 0x0100_0193

/** For each slot, the hash of the latest text, and the latest text that was seen twice in a row. */
const hashes = new Int32Array(slots)
const texts: string[] = new Array(slots).fill('')

/**
 * Decodes UTF-8 text. Frequently repeated text is interned in a cache. A cache lookup is much cheaper than
 * decoding the text again, and creates less garbage. Text that is seen only once does not enter the cache.
 */
export function commonText(bytes: Buffer, start: number, end: number): string {
  if (end - start > maxBytes) return bytes.toString('utf8', start, end)
  let hash = 0
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at]!, prime)
  const slot = (hash ^ (hash >>> 15)) & (slots - 1)
  if (hashes[slot] !== hash) {
    hashes[slot] = hash
    return bytes.toString('utf8', start, end)
  }
  const known = texts[slot]!
  if (isText(known, bytes, start, end)) return known
  const text = bytes.toString('utf8', start, end)
  texts[slot] = text
  return text
}

/** Whether the bytes are this text. Always false for text that is not ASCII. */
function isText(text: string, bytes: Buffer, start: number, end: number): boolean {
  const { length } = text
  if (length !== end - start) return false
  for (let at = 0; at < length; at++) {
    const byte = bytes[start + at]!
    if (byte > 0x7f || text.charCodeAt(at) !== byte) return false
  }
  return true
}
