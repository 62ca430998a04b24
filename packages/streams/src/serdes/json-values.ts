/** Deeper values do not count as plain, so that a circular value gets the error of `JSON.stringify`. */
const maxDepth = 100

/** Whether a value is an array or a plain object, also if it comes from another realm, as under Jest. */
export function isContainer(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false
  const prototype = Object.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === null || Array.isArray(value)) return true
  return Object.getPrototypeOf(prototype) === null
}

/** Whether JSON gives a value back unchanged, apart from fields that are undefined. */
export function isPlainJson(value: unknown, depth = 0): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (!isContainer(value) || depth > maxDepth) return false
  if (Array.isArray(value)) return value.every(item => isPlainJson(item, depth + 1))
  for (const name in value) {
    const field = value[name]
    if (field !== undefined && !isPlainJson(field, depth + 1)) return false
  }
  return true
}

/** Describes the first part of `written` that has changed in `read`. Returns null if there is none. */
export function describeChange(written: unknown, read: unknown, path = 'value'): string | null {
  const [before, after] = [typeOf(written), typeOf(read)]
  if (before !== after) return `${path} is written as ${before} and read back as ${after}`
  if (typeof written !== 'object' || written === null)
    return written === read || Object.is(written, read) ? null : `${path} changes when it is read back`
  if (!isContainer(written)) return null
  for (const [name, part] of Object.entries(written)) {
    if (part === undefined && !Array.isArray(written)) continue
    const change = describeChange(part, (read as Record<string, unknown>)[name], `${path}.${name}`)
    if (change !== null) return change
  }
  return null
}

function typeOf(value: unknown): string {
  if (value === null || (typeof value === 'number' && !Number.isFinite(value))) return `${value}`
  if (typeof value !== 'object') return typeof value
  if (Array.isArray(value)) return 'array'
  return isContainer(value) ? 'plain object' : (value.constructor?.name ?? 'object')
}
