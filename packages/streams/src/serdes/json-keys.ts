/**
 * Gives an integer beyond 2⁵³ in a JSON key back with the type that it had.
 *
 * Unlike a value, a key cannot spell its type: its bytes determine its partition and its row, so a number and a bigint
 * with the same digits must have the same bytes, also those that release 0.6 has stored. Instead, the format notes the
 * fields in which this process writes such integers as numbers. All others are read as `json()` reads them.
 */
import type { Format } from '../formats.ts'
import { isContainer } from './json-values.ts'

/** `onNumber` is called for each field in which a long integer is first written as a number. */
export function keepingNumbers(format: Format<unknown>, onNumber: (path: string) => void): Format<unknown> {
  const numbers = new Set<string>()
  const note = (part: unknown, path: string): void => {
    if (isContainer(part)) for (const name in part) note(part[name], `${path}.${name}`)
    else if (isLongNumber(part) && !numbers.has(path)) {
      numbers.add(path)
      onNumber(path)
    }
  }
  const restore = (part: unknown, path: string): unknown => {
    if (isContainer(part)) for (const name in part) part[name] = restore(part[name], `${path}.${name}`)
    // No number has other digits than those that it prints.
    return typeof part === 'bigint' && numbers.has(path) && `${Number(part)}` === `${part}`
      ? Number(part)
      : part
  }
  return {
    name: format.name,
    serialize: key => {
      const bytes = format.serialize(key)
      note(key, 'key')
      return bytes
    },
    deserialize: (bytes, start, end) => {
      const key = format.deserialize(bytes, start, end)
      return numbers.size === 0 ? key : restore(key, 'key')
    },
  }
}

/** From 10²¹ on, a number is written with an exponent, and so is read as a number anyway. */
function isLongNumber(part: unknown): boolean {
  return typeof part === 'number' && Math.abs(part) > Number.MAX_SAFE_INTEGER && Math.abs(part) < 1e21
}
