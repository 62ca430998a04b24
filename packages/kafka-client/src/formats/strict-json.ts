import { isUtf8 } from 'node:buffer'
import { inspect } from 'node:util'
import { parseExact, rawJSON } from '@vivarium/platform/internal/base'

export function readJson<T>(bytes: Buffer, start: number, end: number): T {
  const text = bytes.toString('utf8', start, end)
  if (text.includes('\ufffd') && !isUtf8(bytes.subarray(start, end)))
    throw new SyntaxError('it is not UTF-8, as JSON must be; read other encodings with a format of your own')
  return parseExact(text) as T
}

export function writeJson(value: unknown): Buffer {
  if (value instanceof Promise || ['undefined', 'function', 'symbol'].includes(typeof value))
    throw new TypeError(
      `${inspect(value)} is not valid JSON; await a promise first, and use null for no value`,
    )
  return Buffer.from(isOrdinary(value, 0) ? JSON.stringify(value) : stringifyExact(value), 'utf8')
}

/** Deeper values take the slow way, so that a circular value gets the error of `JSON.stringify`. */
const maxQuickDepth = 100

/** Whether `JSON.stringify` needs no replacer for a value. This walk is several times faster than a replacer. */
function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  if (typeof value !== 'object' || value === null) return typeof value !== 'bigint'
  if (depth > maxQuickDepth) return false
  if (Array.isArray(value)) return value.every(item => isOrdinary(item, depth + 1))
  if (value.constructor !== Object || 'toJSON' in value) return false
  for (const name in value) if (!isOrdinary((value as Record<string, unknown>)[name], depth + 1)) return false
  return true
}

/** Refuses what JSON would silently turn into null or `{}`. */
export function stringifyExact(value: unknown): string {
  const text: string | undefined = JSON.stringify(value, (name, part) => {
    if (typeof part === 'bigint') return rawJSON(String(part))
    if (typeof part === 'number' && !Number.isFinite(part))
      throw new TypeError(`JSON cannot hold ${part}${name === '' ? '' : ` in '${name}'`}`)
    return refuseHidden(name, part)
  })
  if (text === undefined) throw new TypeError(`JSON cannot hold a value of type ${typeof value}`)
  return text
}

/** Refuses promises, Maps and Sets, which JSON writes as `{}` without their content. */
export function refuseHidden(name: string, part: unknown): unknown {
  if (typeof part !== 'object') return part
  const place = name === '' ? '' : ` in '${name}'`
  if (part instanceof Promise) throw new TypeError(`the promise${place} is not valid JSON; await it first`)
  if ((part instanceof Map || part instanceof Set) && part.size > 0)
    throw new TypeError(
      `JSON would lose the entries of the ${part.constructor.name}${place}; use an array or a plain object, or a format of your own`,
    )
  return part
}
