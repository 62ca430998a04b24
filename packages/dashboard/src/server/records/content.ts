import { isUtf8 } from 'node:buffer'
import { rawJSON } from '@vivarium/platform/internal/base'
import type { Content } from '../../api/records.ts'

/**
 * Converts bytes to text if they are UTF-8 without control characters, else to base64. Truncates them to
 * `limit` bytes.
 */
export function contentOf(bytes: Buffer, limit: number = Number.POSITIVE_INFINITY): Content {
  if (bytes.length <= limit) {
    const text = textOf(bytes)
    return text === null ? { base64: bytes.toString('base64') } : { text }
  }
  const cut = bytes.length
  // The cut may fall into the middle of a character, which has four bytes at most.
  for (let end = limit; end >= Math.max(0, limit - 3); end--) {
    const text = textOf(bytes.subarray(0, end))
    if (text !== null) return { text, cut }
  }
  return { base64: bytes.toString('base64', 0, limit), cut }
}

/** null for binary data. */
export function textOf(bytes: Buffer): string | null {
  if (!isUtf8(bytes)) return null
  const text = bytes.toString()
  return /[\0-\x08\x0e-\x1f]/.test(text) ? null : text
}

/** Like `JSON.stringify`, but writes a bigint as a number and bytes as base64. */
export function stringifyWithBigInts(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, part: unknown) {
    const original = this[name]
    if (original instanceof Uint8Array) return Buffer.from(original).toString('base64')
    return typeof part === 'bigint' ? rawJSON(String(part)) : part
  })
}
