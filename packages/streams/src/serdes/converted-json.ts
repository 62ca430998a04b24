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
 * space, so any JSON parser reads both forms.
 */
import { validatorOf } from '@vivarium/kafka-client/internal'
import { withBigints } from '@vivarium/platform/internal/base'
import { type Format, json } from '../formats.ts'
import { isContainer, isPlainJson } from './json-values.ts'
import { storedJson, writesPlainJson } from './stored-json.ts'

const lineFeed = 0x0a

/** The format for values that `format` has validated at a source. */
export function validatedOnce(format: Format<unknown>): Format<unknown> {
  const restoring = restoringValues(format)
  return {
    ...format,
    serialize: value =>
      isPlainJson(value) ? Buffer.from(`${JSON.stringify(value)}\n`) : restoring.serialize(value),
    deserialize: (bytes, start, end) =>
      (bytes[end - 1] === lineFeed ? storedJson : restoring).deserialize(bytes, start, end),
  }
}

/** The format for other values. It uses the schema only to restore types and to add new fields. */
export function restoringValues(format: Format<unknown>): Format<unknown> {
  const { serialize } = writesPlainJson(format) ? storedJson : format
  return { ...restoringTypes(format, storedJson), serialize }
}

/** The same for keys, which must keep the bytes that `format` gives them. */
export function restoringKeys(format: Format<unknown>): Format<unknown> {
  return restoringTypes(format, json())
}

function restoringTypes(format: Format<unknown>, unchecked: Format<unknown>): Format<unknown> {
  const validate = validatorOf(format)!
  return {
    ...format,
    deserialize: (bytes, start, end) => {
      const stored = unchecked.deserialize(bytes, start, end)
      try {
        // The schema gets a copy, which it may change, and gets a Date as the string that it has had at the source.
        return withTypesOf(validate(withoutDates(stored)), stored)
      } catch {
        // A schema need not accept its own output. If that costs the value a type, its writer has reported it.
        return stored
      }
    },
  }
}

function withoutDates(value: unknown): unknown {
  if (value instanceof Date) return value.toJSON()
  if (Array.isArray(value)) return value.map(withoutDates)
  if (!isContainer(value)) return value
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, withoutDates(part)]))
}

/** Returns `stored`, with those parts of `converted` that have the same JSON or that `stored` lacks. */
function withTypesOf(converted: unknown, stored: unknown): unknown {
  if (stored instanceof Date) return stored
  if (stored === undefined || (!isContainer(converted) && textOf(converted) === textOf(stored)))
    return converted
  if (!isContainer(stored) || typeof converted !== 'object' || converted === null) return stored
  if (Array.isArray(stored) !== Array.isArray(converted)) return stored
  const parts = converted as Record<string, unknown>
  if (Array.isArray(stored)) return stored.map((item, i) => withTypesOf(parts[i], item))
  const names = Object.keys({ ...stored, ...parts })
  const fields = Object.fromEntries(names.map(name => [name, withTypesOf(parts[name], stored[name])]))
  // A class with its own JSON form does not consist of the stored fields.
  return 'toJSON' in converted ? stored : Object.setPrototypeOf(fields, Object.getPrototypeOf(converted))
}

/** The JSON of a value, in which a bigint equals the number with its digits. */
function textOf(value: unknown): string | undefined {
  return JSON.stringify(value, withBigints)
}
