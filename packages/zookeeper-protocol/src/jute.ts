import type { Buffer } from 'node:buffer'
import { ByteReader, ByteWriter, MalformedBytesError } from '@vivarium/bytes'
import { compileReader, compileWriter } from './compiler.ts'

/** Reads and writes one type of value in jute, ZooKeeper's serialisation format. */
export interface Type<T> {
  readonly shape: Shape
  /** Smallest size of a value. It limits the possible number of elements in a vector. */
  readonly minBytes: number
  /** Throws a MalformedBytesError if the bytes are invalid. Buffers share memory with the reader's. */
  read(reader: ByteReader): T
  write(writer: ByteWriter, value: T): void
}

/** The structure of a type, for code that inspects declarations. */
export type Shape =
  | { kind: 'int' | 'long' | 'boolean' | 'buffer' }
  | { kind: 'string' | 'nullable string' }
  | { kind: 'vector' | 'nullable vector'; element: Type<unknown> }
  | { kind: 'record'; name: string; fields: Fields }

export type Infer<R> = R extends Type<infer T> ? T : never

// biome-ignore lint/suspicious/noExplicitAny: a record has fields of different types; Infer restores the type of each.
export type Fields = Readonly<Record<string, Type<any>>>

/** A number of 4 bytes. */
export const int: Type<number> = {
  shape: { kind: 'int' },
  minBytes: 4,
  read: reader => reader.int32(),
  write: (writer, value) => writer.int32(value),
}

/** A number of 8 bytes, for zxids, session ids and times. */
export const long: Type<bigint> = {
  shape: { kind: 'long' },
  minBytes: 8,
  read: reader => reader.int64(),
  write: (writer, value) => writer.int64(value),
}

/** One byte. Any value but 0 means true. */
export const boolean: Type<boolean> = {
  shape: { kind: 'boolean' },
  minBytes: 1,
  read: reader => reader.boolean(),
  write: (writer, value) => writer.boolean(value),
}

/** Reads a length. −1 means null; other negative values are errors. */
function readLength(reader: ByteReader, what: string): number {
  const length = reader.int32()
  if (length < -1) {
    throw new MalformedBytesError(`${what} at position ${reader.position - 4} has length ${length}`)
  }
  return length
}

/** A UTF-8 string with its length, or null. */
export const nullableString: Type<string | null> = {
  shape: { kind: 'nullable string' },
  minBytes: 4,
  read: reader => {
    const length = readLength(reader, 'string')
    return length === -1 ? null : reader.utf8(length)
  },
  write: (writer, value) => {
    if (value === null) {
      writer.int32(-1)
      return
    }
    const at = writer.reserve(4)
    writer.utf8(value)
    writer.patchInt32(at, writer.length - at - 4)
  },
}

/** A UTF-8 string with its length, usually a path. Null is an error. */
export const ustring: Type<string> = {
  shape: { kind: 'string' },
  minBytes: 4,
  read: reader => {
    const length = readLength(reader, 'string')
    if (length === -1) throw new MalformedBytesError(`string at position ${reader.position - 4} is null`)
    return reader.commonUtf8(length)
  },
  write: nullableString.write,
}

/**
 * A length-prefixed byte array, or null, which is distinct from an empty array. A decoded value shares memory
 * with the input buffer.
 */
export const buffer: Type<Buffer | null> = {
  shape: { kind: 'buffer' },
  minBytes: 4,
  read: reader => {
    const length = readLength(reader, 'buffer')
    return length === -1 ? null : reader.slice(length)
  },
  write: (writer, value) => {
    if (value === null) {
      writer.int32(-1)
      return
    }
    writer.int32(value.length)
    writer.bytes(value)
  },
}

/**
 * An array that is prefixed with its element count, or null. The count is checked against the remaining bytes
 * before memory is allocated.
 */
export function nullableVector<T>(element: Type<T>): Type<T[] | null> {
  return {
    shape: { kind: 'nullable vector', element },
    minBytes: 4,
    read: reader => {
      const count = readLength(reader, 'vector')
      if (count === -1) return null
      if (count * element.minBytes > reader.remaining) {
        throw new MalformedBytesError(
          `vector at position ${reader.position - 4} has ${count} elements, but only ${reader.remaining} bytes are left`,
        )
      }
      const values: T[] = []
      for (let i = 0; i < count; i++) values.push(element.read(reader))
      return values
    },
    write: (writer, values) => {
      if (values === null) {
        writer.int32(-1)
        return
      }
      writer.int32(values.length)
      for (const value of values) element.write(writer, value)
    },
  }
}

/** Elements with their count. Null is read as an empty vector. */
export function vector<T>(element: Type<T>): Type<T[]> {
  const nullable = nullableVector(element)
  return {
    shape: { kind: 'vector', element },
    minBytes: 4,
    read: reader => nullable.read(reader) ?? [],
    write: nullable.write,
  }
}

/** The declaration of a record, with its fields in the order in which they are sent. */
export interface JuteRecord<F extends Fields> extends Type<{ -readonly [N in keyof F]: Infer<F[N]> }> {
  readonly name: string
  readonly fields: F
}

/**
 * Declares a record.
 *
 *     const stat = record('Stat', { czxid: long, version: int })
 *     type Stat = Infer<typeof stat>
 */
export function record<F extends Fields>(name: string, fields: F): JuteRecord<F> {
  const minBytes = Object.values(fields).reduce((sum, field) => sum + field.minBytes, 0)
  // Generate the code on first use, because no program needs all records.
  const made = {
    name,
    fields,
    shape: { kind: 'record' as const, name, fields },
    minBytes,
    read: (reader: ByteReader): unknown => {
      made.read = compileReader(name, fields)
      return made.read(reader)
    },
    write: (writer: ByteWriter, value: unknown): void => {
      made.write = compileWriter(name, fields)
      made.write(writer, value)
    },
  }
  return made as JuteRecord<F>
}

/**
 * Returns an equivalent record type that reads and writes field by field, without generated code. Tests
 * compare the generated code against this implementation.
 */
export function interpreted<F extends Fields>({ name, fields, minBytes }: JuteRecord<F>): JuteRecord<F> {
  const entries = Object.entries(fields).map(([field, type]) => [field, plain(type)] as const)
  return {
    name,
    fields,
    shape: { kind: 'record', name, fields },
    minBytes,
    read: reader => Object.fromEntries(entries.map(([field, type]) => [field, type.read(reader)])) as never,
    write: (writer, value) => {
      for (const [field, type] of entries) type.write(writer, value[field as never])
    },
  }
}

/** Returns the type without generated code. */
function plain(type: Type<unknown>): Type<unknown> {
  switch (type.shape.kind) {
    case 'record':
      return interpreted(type as JuteRecord<Fields>) as Type<unknown>
    case 'vector':
      return vector(plain(type.shape.element)) as Type<unknown>
    case 'nullable vector':
      return nullableVector(plain(type.shape.element)) as Type<unknown>
    default:
      return type
  }
}

/** Encodes a value. */
export function encode<T>(type: Type<T>, value: T): Buffer {
  const writer = new ByteWriter(128)
  type.write(writer, value)
  return writer.written()
}

/** Decodes a value. Ignores bytes after it, as Apache does. Throws a MalformedBytesError. */
export function decode<T>(type: Type<T>, bytes: Buffer): T {
  return type.read(new ByteReader(bytes))
}
