// Validates parsed JSON with a Standard Schema, and gives the schema its integers in the type that it asks for.

interface Issue {
  readonly message: string
  readonly path?: unknown
}

type Result<T> = { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

/** A validator of any library that follows standardschema.dev: zod, valibot, arktype and others. */
export interface Schema<T> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (
      value: unknown,
    ) =>
      | { readonly value: T; readonly issues?: undefined }
      | { readonly issues: readonly { readonly message: string; readonly path?: unknown }[] }
      | Promise<unknown>
    readonly types?: { readonly input: unknown; readonly output: T } | undefined
  }
}

/**
 * Whether a value is a validator, rather than the plain data of an Avro or JSON schema. The JSON Schema that Zod
 * generates also has the property `~standard`, but a hidden one.
 */
export function isValidator(value: unknown): value is Schema<unknown> {
  if (!('~standard' in Object(value))) return false
  return (
    Object.getPrototypeOf(value) !== Object.prototype || Object.keys(value as object).includes('~standard')
  )
}

/**
 * Returns the schema's output, or throws a TypeError. JSON does not say whether an integer is a number or a bigint,
 * and a Standard Schema cannot be asked. So the integers that the schema refuses are offered again in the other type.
 */
export function validated<T>(schema: Schema<T>, value: unknown): T {
  const first = resultOf(schema, value)
  if (first.issues === undefined) return first.value
  const refused = new Set(first.issues.map(({ path }) => nameOf(path)))
  const switched = mapIntegers(value, (integer, name) => (refused.has(name) ? otherType(integer) : integer))
  // A union reports only its own path, so the last attempt has numbers throughout.
  for (const candidate of [switched, mapIntegers(value, Number)]) {
    if (candidate === value) continue
    const result = resultOf(schema, candidate)
    if (result.issues === undefined) return result.value
  }
  const describe = ({ message, path }: Issue) =>
    nameOf(path) === '' ? message : `${message} at ${nameOf(path)}`
  throw new TypeError(first.issues.map(describe).join('; '))
}

function resultOf<T>(schema: Schema<T>, value: unknown): Result<T> {
  const result = schema['~standard'].validate(value)
  if (result instanceof Promise)
    throw new TypeError('the schema validates asynchronously; a format needs one that does not')
  return result
}

function nameOf(path: unknown): string {
  return Array.isArray(path) ? path.map(part => (typeof part === 'object' ? part.key : part)).join('.') : ''
}

function otherType(integer: number | bigint): number | bigint {
  return typeof integer === 'bigint' ? Number(integer) : BigInt(integer)
}

/** Returns the value itself if nothing changes. */
function mapIntegers(
  value: unknown,
  change: (integer: number | bigint, name: string) => number | bigint,
  name = '',
): unknown {
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return change(value as number | bigint, name)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value)
  const parts = entries.map(([key, part]) => mapIntegers(part, change, name === '' ? key : `${name}.${key}`))
  if (parts.every((part, i) => part === entries[i]![1])) return value
  return Array.isArray(value) ? parts : Object.fromEntries(entries.map(([key], i) => [key, parts[i]]))
}
