import { inspect } from 'node:util'
import { refuseHidden } from './strict-json.ts'

/** A serde: serializes and deserializes the keys or values of a topic. */
export interface Format<T> extends WriteFormat<T> {
  /** Reads the value in `bytes` from `start` to `end`. `bytes` must not be changed. */
  readonly deserialize: (bytes: Buffer, start: number, end: number) => T
  /**
   * Loads what `deserialize` needs for these bytes, such as the writer's schema, so that `deserialize` will
   * not block. Returns undefined if there is nothing to load. Rejects with a retriable error while the
   * registry is down or denies access.
   */
  readonly prepareDeserialize?: (bytes: Buffer, start: number, end: number) => Promise<void> | undefined
  /**
   * Returns the variant of this format that a stream application uses to store values in its state. A variant
   * is needed because writing the state must not register the application's schema as a new version of the
   * input topic's subject.
   */
  readonly forState?: (applicationId: string) => Format<T>
}

/** The part of a format that writers need. A format for a wider type can be used for a narrower one. */
export interface WriteFormat<T> {
  /** Name of the format in the printed topology. */
  readonly name: string
  readonly serialize: (value: T) => Uint8Array
  /** Loads what `serialize` needs, like `prepareDeserialize`. */
  readonly prepareSerialize?: () => Promise<void> | undefined
  /** Returns the bytes of a key that determine its partition, if not all do. */
  readonly placedBy?: (key: T) => Uint8Array
}

export const text: Format<string> = {
  name: 'text',
  serialize: value => {
    if (typeof value !== 'string')
      throw new TypeError(
        `${inspect(value)} is not a string; name a format for keys and values of other types`,
      )
    return Buffer.from(value, 'utf8')
  },
  deserialize: (bytes, start, end) => bytes.toString('utf8', start, end),
}

export const bytes: Format<Uint8Array> = {
  name: 'bytes',
  serialize: value => value,
  deserialize: (buffer, start, end) => buffer.subarray(start, end),
}

/** Java's Integer: four bytes, big-endian. */
export const int32: Format<number> = {
  name: 'int32',
  serialize: value => {
    if (!Number.isInteger(value)) throw new RangeError(`an int32 takes a whole number, not ${inspect(value)}`)
    const buffer = Buffer.allocUnsafe(4)
    buffer.writeInt32BE(value)
    return buffer
  },
  deserialize: (buffer, start, end) => {
    expectLength('int32', 4, end - start)
    return buffer.readInt32BE(start)
  },
}

/** Java's Long: eight bytes, big-endian. Values that exceed the 53 bits of a number are refused. */
export const int64: Format<number> = {
  name: 'int64',
  serialize: value => {
    if (!Number.isSafeInteger(value)) throw new RangeError(`${value} does not fit an int64 of 53 bits`)
    const buffer = Buffer.allocUnsafe(8)
    buffer.writeInt32BE(Math.floor(value / 0x1_0000_0000))
    buffer.writeUInt32BE(value >>> 0, 4)
    return buffer
  },
  deserialize: (buffer, start, end) => {
    expectLength('int64', 8, end - start)
    const value = buffer.readInt32BE(start) * 0x1_0000_0000 + buffer.readUInt32BE(start + 4)
    if (!Number.isSafeInteger(value)) throw new RangeError('an int64 does not fit 53 bits')
    return value
  },
}

/** Java's Double. */
export const float64: Format<number> = {
  name: 'float64',
  serialize: value => {
    if (typeof value !== 'number') throw new TypeError(`a float64 takes a number, not ${inspect(value)}`)
    const buffer = Buffer.allocUnsafe(8)
    buffer.writeDoubleBE(value)
    return buffer
  },
  deserialize: (buffer, start, end) => {
    expectLength('float64', 8, end - start)
    return buffer.readDoubleBE(start)
  },
}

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
 * A format that stores values as JSON. If a schema is given, values are validated when they are read. Prefer
 * `text` for keys, because equal keys must serialize to equal bytes.
 *
 * Deserializing throws a SyntaxError for invalid JSON, and a TypeError if the schema rejects the value.
 *
 * @example
 * const unchecked = json<{ id: string }>()
 * const validated = json(z.object({ id: z.string() }))
 */
export function json<T>(schema?: Schema<T>): Format<T> {
  const parse = (buffer: Buffer, start: number, end: number) =>
    JSON.parse(buffer.toString('utf8', start, end))
  const parseAndValidate: typeof parse = (buffer, start, end) => validated(schema!, parse(buffer, start, end))
  return {
    name: 'json',
    serialize: value => {
      const written = value instanceof Promise ? undefined : JSON.stringify(value)
      if (written === undefined)
        throw new TypeError(
          `${inspect(value)} is not valid JSON; await a promise first, and use null for no value`,
        )
      if (written.includes('{}')) JSON.stringify(value, refuseHidden)
      return Buffer.from(written, 'utf8')
    },
    deserialize: schema === undefined ? parse : Object.assign(parseAndValidate, { [validates]: true }),
  }
}

/**
 * Marks the `deserialize` function rather than the format, because a user's format may copy the fields of
 * `json(schema)` and read in its own way.
 */
const validates = Symbol.for('vivarium.json.validates')

/** Whether a format is `json(schema)`, whose schema may convert the values that it reads. */
export function hasValidator({ deserialize }: Format<unknown>): boolean {
  return typeof deserialize === 'function' && validates in deserialize
}

function validated<T>(schema: Schema<T>, value: unknown): T {
  const result = schema['~standard'].validate(value)
  if (result instanceof Promise)
    throw new TypeError('the schema validates asynchronously; streams need one that does not')
  if (result.issues === undefined) return result.value
  throw new TypeError(result.issues.map(({ message, path }) => `${message}${place(path)}`).join('; '))
}

function place(path: unknown): string {
  if (!Array.isArray(path) || path.length === 0) return ''
  return ` at ${path.map(part => (typeof part === 'object' ? part.key : part)).join('.')}`
}

function expectLength(name: string, expected: number, length: number): void {
  if (length !== expected) throw new RangeError(`${length} bytes are no ${name}, which has ${expected}`)
}
