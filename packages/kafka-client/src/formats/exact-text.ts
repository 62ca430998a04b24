/**
 * Converts between UTF-8 and strings without losing a byte.
 *
 * Node decodes every invalid byte as U+FFFD, so different binary keys would become one string. Instead, an invalid byte
 * becomes an unpaired surrogate from U+DC80 to U+DCFF, which no valid text contains, and is written as that byte again.
 * Python's `surrogateescape` does the same (PEP 383).
 */
import { isUtf8 } from 'node:buffer'

const escapeBase = 0xdc00
/** With the flag `u`, the second half of a surrogate pair does not match. */
const escapedByte = /([\udc80-\udcff])/u

export function decodeText(bytes: Buffer, start: number, end: number): string {
  const decoded = bytes.toString('utf8', start, end)
  return decoded.includes('\ufffd') ? withEscapes(bytes.subarray(start, end)) : decoded
}

function withEscapes(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString('utf8')
  let decoded = ''
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at]!
    const length = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
    const sequence = bytes.subarray(at, at + length)
    const isValid = isUtf8(sequence)
    decoded += isValid ? sequence.toString('utf8') : String.fromCharCode(escapeBase + first)
    at += isValid ? length : 1
  }
  return decoded
}

export function encodeText(value: string): Buffer {
  if (value.isWellFormed()) return Buffer.from(value, 'utf8')
  // `split` puts the separators at the odd indexes.
  const parts = value.split(escapedByte)
  return Buffer.concat(
    parts.map((part, i) => (i % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - escapeBase))),
  )
}
