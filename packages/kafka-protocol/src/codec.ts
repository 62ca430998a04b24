import { type ByteReader, MalformedBytesError } from '@vivarium/bytes'
import { MessageWriter } from './message-writer.ts'
import type { Field, Fields } from './schema.ts'
import { commonUuidBytes, commonUuidText, ZERO_UUID } from './uuid.ts'

/** Reads and writes one struct in one version. */
export interface Codec {
  read(reader: ByteReader): Record<string, unknown>
  write(writer: MessageWriter, value: Readonly<Record<string, unknown>>): void
}

interface ValueCodec {
  read(reader: ByteReader): unknown
  write(writer: MessageWriter, value: unknown): void
}

const cache = new WeakMap<Fields, Map<number, Codec>>()

/**
 * Returns the codec for one version of a message. Codecs are created on first use.
 *
 * The caller may give a value for a field that this version lacks. By default, writing such a value throws,
 * because dropping it would change the meaning of a request. With `isLenient`, the value is dropped instead.
 * Set `isLenient` for responses, because the client has chosen their version.
 */
export function codecOf(fields: Fields, version: number, isFlexible: boolean, isLenient = false): Codec {
  const versions = cache.get(fields) ?? new Map<number, Codec>()
  if (versions.size === 0) cache.set(fields, versions)
  const key = version * 4 + (isFlexible ? 2 : 0) + (isLenient ? 1 : 0)
  const known = versions.get(key)
  if (known !== undefined) return known
  const codec = structCodec(fields, version, isFlexible, isLenient)
  versions.set(key, codec)
  return codec
}

function structCodec(fields: Fields, version: number, isFlexible: boolean, isLenient: boolean): Codec {
  const inline: InlineField[] = []
  const tagged: { name: string; tag: number; codec: ValueCodec; fallback: unknown }[] = []
  /** Fields that this version lacks, and that must not be given for it. */
  const forbidden: { name: string; fallback: unknown }[] = []
  for (const [name, field] of Object.entries(fields)) {
    const {
      since = 0,
      until = Number.POSITIVE_INFINITY,
      tag,
      taggedSince = Number.POSITIVE_INFINITY,
      ignorable = false,
    } = field.options
    const fallback = defaultOf(field)
    if (version < since || version > until) {
      if (!ignorable && !isLenient) forbidden.push({ name, fallback })
    } else if (tag !== undefined && version >= taggedSince)
      tagged.push({ name, tag, codec: valueCodec(field, version, true, isLenient), fallback })
    else
      inline.push({
        name,
        codec: valueCodec(field, version, isFlexible && field.options.neverFlexible !== true, isLenient),
        fallback,
      })
  }
  tagged.sort((a, b) => a.tag - b.tag)
  const readInline = compileRead(fields, inline)
  const writeInline = compileWrite(inline)
  return {
    read: reader => {
      const value = readInline(reader)
      if (isFlexible) readTagged(reader, tagged, value)
      return value
    },
    write: (writer, value) => {
      writeInline(writer, value)
      for (const { name, fallback } of forbidden) {
        const given = value[name]
        if (given !== undefined && !isDefault(given, fallback)) {
          throw new MissingFieldError(name, version, given)
        }
      }
      if (isFlexible) writeTagged(writer, tagged, value)
    },
  }
}

/** A message has a value for a field that its version lacks. */
export class MissingFieldError extends RangeError {
  override name = 'MissingFieldError'
  readonly field: string

  constructor(field: string, version: number, value: unknown) {
    super(`version ${version} has no field ${field}, which is set to ${JSON.stringify(value)}`)
    this.field = field
  }
}

interface InlineField {
  name: string
  codec: ValueCodec
  fallback: unknown
}

/**
 * Compiles a function that reads the inline fields and gives all others their defaults:
 *
 *     reader => ({ index: codec0.read(reader), errorMessage: fallback1, recordErrors: [] })
 *
 * V8 reads and creates objects several times as fast if their fields are named in the source. All names come
 * from our declarations.
 */
function compileRead(fields: Fields, inline: readonly InlineField[]): Codec['read'] {
  const given: Record<string, unknown> = {}
  const values = Object.entries(fields).map(([name, field], at) => {
    const codec = inline.find(candidate => candidate.name === name)?.codec
    if (codec !== undefined) {
      given[`codec${at}`] = codec
      return `${name}: codec${at}.read(reader)`
    }
    const fallback = defaultOf(field)
    // Messages must not share objects that can be changed.
    const isShared = typeof fallback !== 'object' || fallback === null || Buffer.isBuffer(fallback)
    given[`fallback${at}`] = fallback
    if (isShared) return `${name}: fallback${at}`
    return `${name}: ${Array.isArray(fallback) ? '[]' : `{ ...fallback${at} }`}`
  })
  return compile(given, `reader => ({ ${values.join(', ')} })`) as Codec['read']
}

/** Compiles a function that writes the inline fields, with defaults for those that are not given. */
function compileWrite(inline: readonly InlineField[]): Codec['write'] {
  const given: Record<string, unknown> = {}
  const statements = inline.map(({ name, codec, fallback }, at) => {
    given[`codec${at}`] = codec
    given[`fallback${at}`] = fallback
    return `codec${at}.write(writer, value.${name} === undefined ? fallback${at} : value.${name})`
  })
  return compile(given, `(writer, value) => { ${statements.join('; ')} }`) as Codec['write']
}

/** Evaluates the source of a function that refers to the given values by name. */
function compile(given: Readonly<Record<string, unknown>>, source: string): unknown {
  return new Function(...Object.keys(given), `return ${source}`)(...Object.values(given))
}

function readTagged(
  reader: ByteReader,
  known: readonly { name: string; tag: number; codec: ValueCodec }[],
  value: Record<string, unknown>,
): void {
  const count = reader.unsignedVarint()
  let last = -1
  for (let i = 0; i < count; i++) {
    const tag = reader.unsignedVarint()
    if (tag <= last) throw new MalformedBytesError(`tag ${tag} follows tag ${last}, but tags must ascend`)
    last = tag
    const size = reader.unsignedVarint()
    const end = reader.position + size
    if (size > reader.remaining)
      throw new MalformedBytesError(
        `tagged field ${tag} has ${size} bytes, but only ${reader.remaining} are left`,
      )
    const field = known.find(candidate => candidate.tag === tag)
    if (field !== undefined) value[field.name] = field.codec.read(reader)
    if (reader.position > end)
      throw new MalformedBytesError(`tagged field ${tag} is longer than its ${size} bytes`)
    reader.position = end
  }
}

function writeTagged(
  writer: MessageWriter,
  known: readonly { name: string; tag: number; codec: ValueCodec; fallback: unknown }[],
  value: Readonly<Record<string, unknown>>,
): void {
  if (known.length === 0) return writer.uint8(0)
  const present = known.filter(
    ({ name, fallback }) => value[name] !== undefined && !isDefault(value[name], fallback),
  )
  writer.unsignedVarint(present.length)
  for (const { name, tag, codec } of present) {
    const payload = new MessageWriter(64)
    codec.write(payload, value[name])
    writer.unsignedVarint(tag)
    writer.unsignedVarint(payload.totalLength)
    for (const piece of payload.pieces()) writer.splice(piece)
  }
}

function valueCodec(
  field: Field<unknown>,
  version: number,
  isFlexible: boolean,
  isLenient: boolean,
): ValueCodec {
  const { nullableSince = Number.POSITIVE_INFINITY, nullableUntil = Number.POSITIVE_INFINITY } = field.options
  const isNullable = version >= nullableSince && version <= nullableUntil
  switch (field.kind) {
    case 'bool':
      return { read: r => r.boolean(), write: (w, v) => w.boolean(v as boolean) }
    case 'int8':
      return { read: r => r.int8(), write: (w, v) => w.int8(v as number) }
    case 'int16':
      return { read: r => r.int16(), write: (w, v) => w.int16(v as number) }
    case 'int32':
      return { read: r => r.int32(), write: (w, v) => w.int32(v as number) }
    case 'int64':
      return { read: r => r.clampedInt64(), write: (w, v) => w.safeInt64(v as number) }
    case 'float64':
      return { read: r => r.float64(), write: (w, v) => w.float64(v as number) }
    case 'uuid':
      return {
        read: r => commonUuidText(r.slice(16, 'uuid')),
        write: (w, v) => w.bytes(commonUuidBytes(v as string)),
      }
    case 'string':
      return stringCodec(isFlexible, isNullable)
    case 'bytes':
    case 'records':
      return bytesCodec(isFlexible, isNullable)
    case 'array':
      return arrayCodec(valueCodec(field.element!, version, isFlexible, isLenient), isFlexible, isNullable)
    case 'struct': {
      const codec = codecOf(field.fields!, version, isFlexible, isLenient)
      if (!isNullable) return codec as ValueCodec
      // A nullable struct begins with a byte that says whether it is null (KIP-893).
      return {
        read: r => (r.int8() < 0 ? null : codec.read(r)),
        write: (w, v) => {
          w.int8(v === null ? -1 : 1)
          if (v !== null) codec.write(w, v as Record<string, unknown>)
        },
      }
    }
  }
}

const maxStringBytes = 32767

function stringCodec(isFlexible: boolean, isNullable: boolean): ValueCodec {
  return {
    read: reader => {
      const length = isFlexible ? reader.unsignedVarint() - 1 : reader.int16()
      if (length === -1) {
        if (isNullable) return null
        throw new MalformedBytesError(`string at position ${reader.position} is null`)
      }
      if (length < -1 || length > maxStringBytes)
        throw new MalformedBytesError(`string at position ${reader.position} has length ${length}`)
      return reader.commonUtf8(length)
    },
    write: (writer, value) => {
      if (value === null) {
        if (!isNullable) throw new RangeError('null given for a string that cannot be null')
        return isFlexible ? writer.unsignedVarint(0) : writer.int16(-1)
      }
      const length = Buffer.byteLength(value as string)
      if (length > maxStringBytes)
        throw new RangeError(`a string of ${length} bytes is longer than the maximum of ${maxStringBytes}`)
      if (isFlexible) writer.unsignedVarint(length + 1)
      else writer.int16(length)
      writer.utf8(value as string, length)
    },
  }
}

function bytesCodec(isFlexible: boolean, isNullable: boolean): ValueCodec {
  return {
    read: reader => {
      const length = isFlexible ? reader.unsignedVarint() - 1 : reader.int32()
      if (length === -1) {
        if (isNullable) return null
        throw new MalformedBytesError(`bytes at position ${reader.position} are null`)
      }
      return reader.slice(length)
    },
    write: (writer, value) => {
      if (value === null) {
        if (!isNullable) throw new RangeError('null given for bytes that cannot be null')
        return isFlexible ? writer.unsignedVarint(0) : writer.int32(-1)
      }
      const pieces = Array.isArray(value) ? (value as Buffer[]) : [value as Buffer]
      let length = 0
      for (const piece of pieces) length += piece.length
      if (isFlexible) writer.unsignedVarint(length + 1)
      else writer.int32(length)
      for (const piece of pieces) writer.splice(piece)
    },
  }
}

/** As the first element of an array, it stands for `count` elements that are already encoded. */
export class EncodedElements {
  readonly writer: MessageWriter = new MessageWriter(64 * 1024)
  count = 0
}

function arrayCodec(element: ValueCodec, isFlexible: boolean, isNullable: boolean): ValueCodec {
  return {
    read: reader => {
      const count = isFlexible ? reader.unsignedVarint() - 1 : reader.int32()
      if (count === -1) {
        if (isNullable) return null
        throw new MalformedBytesError(`array at position ${reader.position} is null`)
      }
      // Each element takes at least one byte, so a larger count is invalid. Check it before allocating
      // memory.
      if (count < -1 || count > reader.remaining) {
        throw new MalformedBytesError(
          `array at position ${reader.position} has ${count} elements, but only ${reader.remaining} bytes are left`,
        )
      }
      reader.elementsLeft -= count
      if (reader.elementsLeft < 0) throw new MalformedBytesError('the arrays have too many elements in total')
      const values: unknown[] = []
      for (let i = 0; i < count; i++) values.push(element.read(reader))
      return values
    },
    write: (writer, value) => {
      if (value === null) {
        if (!isNullable) throw new RangeError('null given for an array that cannot be null')
        return isFlexible ? writer.unsignedVarint(0) : writer.int32(-1)
      }
      const values = value as readonly unknown[]
      const encoded = values.length > 0 && values[0] instanceof EncodedElements ? values[0] : null
      const count = encoded === null ? values.length : encoded.count + values.length - 1
      if (isFlexible) writer.unsignedVarint(count + 1)
      else writer.int32(count)
      if (encoded !== null) for (const piece of encoded.writer.pieces()) writer.splice(piece)
      for (let i = encoded === null ? 0 : 1; i < values.length; i++) element.write(writer, values[i])
    },
  }
}

function defaultOf(field: Field<unknown>): unknown {
  if (field.options.default !== undefined) return field.options.default
  switch (field.kind) {
    case 'bool':
      return false
    case 'string':
      return ''
    case 'uuid':
      return ZERO_UUID
    case 'bytes':
    case 'records':
      return noBytes
    case 'array':
      return []
    case 'struct':
      return Object.fromEntries(
        Object.entries(field.fields!).map(([name, inner]) => [name, defaultOf(inner)]),
      )
    default:
      return 0
  }
}

const noBytes = Buffer.alloc(0)

function isDefault(value: unknown, fallback: unknown): boolean {
  if (value === fallback) return true
  if (Array.isArray(value) && Array.isArray(fallback)) return value.length === 0
  if (Buffer.isBuffer(value) && Buffer.isBuffer(fallback)) return value.length === 0
  if (value !== null && typeof value === 'object' && fallback !== null && typeof fallback === 'object') {
    for (const name in fallback) {
      const given = (value as Record<string, unknown>)[name]
      if (given !== undefined && !isDefault(given, (fallback as Record<string, unknown>)[name])) return false
    }
    return true
  }
  return false
}
