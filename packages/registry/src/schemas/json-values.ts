import { isJsonObject, isRawJSON, parseLossless } from '@vivarium/platform/internal/base'

/**
 * Parses the JSON of a schema, and preserves the original text of each number. Throws a RangeError if the
 * schema is nested too deeply.
 */
export function parseSchemaJson(text: string): unknown {
  const value = parseLossless(text)
  checkDepth(value, 0)
  return value
}

/** Maximum nesting depth of JSON. Recursive code can rely on it. */
const maxDepth = 1_000

function checkDepth(value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null) return
  if (depth >= maxDepth) throw new RangeError(`it is nested more than ${maxDepth} deep`)
  for (const part of Object.values(value)) checkDepth(part, depth + 1)
}

/** Returns the original text of a number that `parseSchemaJson` has parsed, or null for any other value. */
export function numberText(value: unknown): string | null {
  if (typeof value === 'number') return String(value)
  return isRawJSON(value) ? value.rawJSON : null
}

/** Copies a value with the keys of all objects in order. */
export function sortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortedKeys)
  if (!isJsonObject(value)) return value
  const keys = Object.keys(value).sort()
  return Object.fromEntries(keys.map(key => [key, sortedKeys(value[key])]))
}
