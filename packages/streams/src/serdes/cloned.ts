import { deserialize, serialize } from 'node:v8'
import type { Format } from '../formats.ts'

/**
 * The format of values that wait in a store although the user has asked for none, and has named no format. Unlike
 * JSON, the structured clone keeps a Date, a Map or a BigInt. Neither keeps functions.
 */
export const cloned: Format<unknown> = {
  name: 'structured clone',
  serialize: value => {
    try {
      return serialize(value)
    } catch {
      return serialize(cloneablePartOf(value, new Map()))
    }
  },
  deserialize: (bytes, start, end) => deserialize(Buffer.from(bytes.subarray(start, end))),
}

/** Leaves out what cannot be cloned, such as functions and promises. `copies` keeps cycles as they are. */
function cloneablePartOf(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value === 'function' || typeof value === 'symbol') return undefined
  if (typeof value !== 'object' || value === null) return value
  if (copies.has(value)) return copies.get(value)
  try {
    return deserialize(serialize(value))
  } catch {
    if ('toJSON' in value && typeof value.toJSON === 'function')
      return cloneablePartOf(value.toJSON(), copies)
    const copy = Array.isArray(value) ? [] : {}
    copies.set(value, copy)
    const fields = Object.entries(value).map(([name, field]) => [name, cloneablePartOf(field, copies)])
    return Object.assign(copy, Object.fromEntries(fields))
  }
}
