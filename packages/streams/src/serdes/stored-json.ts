/**
 * The JSON of stores and internal topics, which gives every value back with the type that it had.
 *
 * In a user's topic, a long integer is a bigint. Here, it may as well be a sum that has outgrown 2⁵³, and a bigint may
 * be small. So each type has a spelling that `JSON.stringify` never uses. All are valid JSON, so earlier releases read
 * them as numbers and strings, and whatever those releases have stored reads as it always did.
 *
 * | value    | spelling                                            |
 * |----------|-----------------------------------------------------|
 * | bigint   | `12E0`                                              |
 * | Infinity | `1E999`                                             |
 * | Date     | its ISO string, with the final Z written as `\u005A` |
 */
import { refuseHidden } from '@vivarium/kafka-client/internal'
import { rawJSON } from '@vivarium/platform/internal/base'
import { type Format, json } from '../formats.ts'
import { isPlainJson } from './json-values.ts'

const dateEnd = '\\u005A"'
const plain = json<unknown>()

export const storedJson: Format<unknown> = {
  name: 'json',
  serialize: value => {
    if (isPlainJson(value)) return Buffer.from(JSON.stringify(value))
    const written = value instanceof Promise ? undefined : JSON.stringify(value, spell)
    // The plain format explains why a value is not valid JSON.
    return written === undefined ? plain.serialize(value) : Buffer.from(written)
  },
  deserialize: (bytes, start, end) => {
    const stored = bytes.toString('utf8', start, end)
    return /\dE0\b|\\u005A"/.test(stored) ? JSON.parse(stored, revive) : JSON.parse(stored)
  },
}

function spell(this: Record<string, unknown>, name: string, part: unknown): unknown {
  const original = this[name]
  if (typeof original === 'bigint') return rawJSON(`${original}E0`)
  if (original instanceof Date && typeof part === 'string' && part.endsWith('Z'))
    return rawJSON(`"${part.slice(0, -1)}${dateEnd}`)
  if (typeof part !== 'number' || Number.isFinite(part)) return refuseHidden(name, part)
  if (Number.isNaN(part)) throw new TypeError(`JSON cannot hold NaN${name === '' ? '' : ` in '${name}'`}`)
  return rawJSON(part > 0 ? '1E999' : '-1E999')
}

function revive(_name: string, part: unknown, { source = '' }: { source?: string } = {}): unknown {
  if (typeof part === 'number' && /^-?\d+E0$/.test(source)) return BigInt(source.slice(0, -2))
  // A string that ends in the text of the escape has a second backslash in its source, and no final Z.
  return typeof part === 'string' && part.endsWith('Z') && source.endsWith(dateEnd) ? new Date(part) : part
}

/** Whether a format writes as `json()` does, unlike a user's format that only has its name. */
export function writesPlainJson({ serialize }: Format<unknown>): boolean {
  return serialize === plain.serialize
}

export function readsPlainJson({ deserialize }: Format<unknown>): boolean {
  return deserialize === plain.deserialize
}
