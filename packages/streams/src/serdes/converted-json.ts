/**
 * Keeps values of `json(schema)` in stores and internal topics without converting them a second time.
 *
 * A schema may convert what it reads, for example euros to cents, but nothing converts back when the value is
 * written. So the stored JSON is the schema's output, and must not become its input again. Plain JSON is not
 * always enough, though: only the schema can turn a stored string back into the Date that it has produced.
 *
 * A value that JSON holds completely is written with a trailing line feed, and is read without the schema.
 * Any other value, including all that release 0.2 wrote, is given to the schema, but only to restore types:
 * wherever the schema's result differs from the stored JSON, the stored JSON wins. JSON allows trailing white
 * space, so instances of earlier releases can read both forms.
 */
import { type Format, json } from '../formats.ts'
import { isContainer, isPlainJson } from './json-values.ts'

const lineFeed = 0x0a
const unchecked = json<unknown>()

/** The format for values that `format` has validated at a source. */
export function validatedOnce(format: Format<unknown>): Format<unknown> {
  const restoring = restoringTypes(format)
  return {
    ...format,
    serialize: value =>
      isPlainJson(value) ? Buffer.from(`${JSON.stringify(value)}\n`) : format.serialize(value),
    deserialize: (bytes, start, end) =>
      (bytes[end - 1] === lineFeed ? unchecked : restoring).deserialize(bytes, start, end),
  }
}

/** Writes the same bytes as `format`, and uses its schema only to restore types and to add new fields. */
export function restoringTypes(format: Format<unknown>): Format<unknown> {
  return {
    ...format,
    deserialize: (bytes, start, end) => {
      const stored = unchecked.deserialize(bytes, start, end)
      try {
        return withTypesOf(format.deserialize(bytes, start, end), stored)
      } catch {
        // A schema need not accept its own output. If that costs the value a type, its writer has warned.
        return stored
      }
    },
  }
}

/** Returns `stored`, with those parts of `converted` that have the same JSON or that `stored` lacks. */
function withTypesOf(converted: unknown, stored: unknown): unknown {
  if (stored === undefined || JSON.stringify(converted) === JSON.stringify(stored)) return converted
  if (!isContainer(stored) || typeof converted !== 'object' || converted === null) return stored
  if (Array.isArray(stored) !== Array.isArray(converted)) return stored
  const parts = converted as Record<string, unknown>
  if (Array.isArray(stored)) return stored.map((item, i) => withTypesOf(parts[i], item))
  const names = Object.keys({ ...stored, ...parts })
  const fields = Object.fromEntries(names.map(name => [name, withTypesOf(parts[name], stored[name])]))
  // A class with its own JSON form does not consist of the stored fields.
  return 'toJSON' in converted ? stored : Object.setPrototypeOf(fields, Object.getPrototypeOf(converted))
}
