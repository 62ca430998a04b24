/** Prints a number as it was written. TypeScript has no type for it yet. */
const { rawJSON, isRawJSON } = JSON as unknown as {
  rawJSON(text: string): unknown
  isRawJSON(value: unknown): value is { rawJSON: string }
}

export type JsonObject = Readonly<Record<string, unknown>>

/** Matches wherever a number may be written differently from how JavaScript prints it. */
const unusualNumber = /\d[.eE]|\d{16}|-0/

/** Parses JSON so that `JSON.stringify` writes each number unchanged, including 1.0 and integers beyond 2⁵³. */
export function parseLossless(text: string): unknown {
  const value = parsed(text)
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

function parsed(text: string): unknown {
  if (!unusualNumber.test(text)) return JSON.parse(text)
  return JSON.parse(text, (_name, value, context?: { source?: string }) =>
    typeof value === 'number' && context?.source !== undefined && String(value) !== context.source
      ? rawJSON(context.source)
      : value,
  )
}

/** Returns a number of `parseLossless` as it was written; null for other values. */
export function numberText(value: unknown): string | null {
  if (typeof value === 'number') return String(value)
  return isRawJSON(value) ? value.rawJSON : null
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isRawJSON(value)
}

/** Copies a value with the keys of all objects in order. */
export function sortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortedKeys)
  if (!isJsonObject(value)) return value
  const keys = Object.keys(value).sort()
  return Object.fromEntries(keys.map(key => [key, sortedKeys(value[key])]))
}
