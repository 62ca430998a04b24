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

/** A part of a value that differs when it is read back. */
export interface Change {
  readonly text: string
  /** Whether all data is still there, as when an object has only lost its class. */
  readonly keepsData: boolean
}

/** Returns the parts of `written` that have changed in `read`. */
export function* changesIn(written: unknown, read: unknown, path: string): Generator<Change> {
  // A key has the bytes of the user's format, in which the size of an integer decides its type.
  if ((typeof written === 'bigint' || typeof read === 'bigint') && `${written}` === `${read}`) return
  const [before, after] = [typeOf(written), typeOf(read)]
  if (before !== after) {
    const isAbsent = read == null && (written === undefined || typeof written === 'function')
    const keepsData = isAbsent || (isRecord(written) && after === 'plain object')
    yield { text: `${path} is written as ${before} and read back as ${after}`, keepsData }
    if (!keepsData) return
  }
  if (typeof written !== 'object' || written === null) {
    if (before === after && written !== read && !Object.is(written, read))
      yield { text: `${path} changes when it is read back`, keepsData: false }
  } else if (isContainer(written) || before !== after)
    for (const [name, part] of Object.entries(written))
      if (part !== undefined || Array.isArray(written))
        yield* changesIn(part, (read as Record<string, unknown>)[name], `${path}.${name}`)
}

/** Whether a value is an object that consists of its fields, unlike a Buffer, a RegExp or an Error. */
function isRecord(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object Object]' && !('toJSON' in (value as object))
}

function typeOf(value: unknown): string {
  if (value === null || (typeof value === 'number' && !Number.isFinite(value))) return `${value}`
  if (typeof value !== 'object') return typeof value
  if (Array.isArray(value)) return 'array'
  return isContainer(value) ? 'plain object' : (value.constructor?.name ?? 'object')
}
