import { inspect } from 'node:util'
import { cloned } from '../serdes/cloned.ts'
import { idOf } from '../state/ids.ts'

/** Shows everything, on one line. A Buffer's own `inspect` would show only its first 50 bytes. */
const wholeValue = {
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
  sorted: true,
  customInspect: false,
  compact: true,
  breakLength: Number.POSITIVE_INFINITY,
}

/**
 * Returns a text that is the same for keys with equal contents, whatever their classes are. The bytes of a
 * structured clone would not do, because it encodes a number in several ways.
 */
export function idOfKey(key: object): string {
  if (key instanceof Uint8Array) return idOf(key)
  const bytes = cloned.serialize(key)
  return inspect(cloned.deserialize(bytes as Buffer, 0, bytes.length), wholeValue)
}
