import {
  type DescField,
  type DescMessage,
  fromBinary,
  type Registry,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { type ReflectList, type ReflectMap, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { shortestFloat } from './codec.ts'

// Converts Protobuf messages to and from JSON, using the field names of the schema. Unlike the standard JSON
// mapping, this module treats well-known types as ordinary messages. It can therefore show values that the
// standard mapping rejects, such as a timestamp in the year 10000.

const longs = [
  ScalarType.INT64,
  ScalarType.UINT64,
  ScalarType.SINT64,
  ScalarType.FIXED64,
  ScalarType.SFIXED64,
]

export function decodeToJson(type: DescMessage, bytes: Uint8Array, registry: Registry): unknown {
  const messageOf = (message: ReflectMessage): unknown => {
    const fields = message.fields.flatMap(field => {
      if (!message.isSet(field) && (field.oneof !== undefined || field.proto.proto3Optional)) return []
      return [[field.name, fieldOf(message, field)] as const]
    })
    return unpacked(message) ?? Object.fromEntries(fields)
  }
  const unpacked = (any: ReflectMessage) => {
    if (any.desc.typeName !== 'google.protobuf.Any') return null
    const [url, value] = any.fields.map(field => any.get(field)) as [string, Uint8Array]
    const packed = registry.getMessage(url.slice(url.lastIndexOf('/') + 1))
    return packed && { ...(messageOf(reflect(packed, fromBinary(packed, value))) as object), '@type': url }
  }
  const fieldOf = (message: ReflectMessage, field: DescField) => {
    const value = message.get(field)
    if (field.fieldKind === 'list') return Array.from(value as ReflectList, item => itemOf(field, item))
    if (field.fieldKind === 'map')
      return Object.fromEntries(Array.from(value as ReflectMap, ([key, item]) => [key, itemOf(field, item)]))
    return field.fieldKind === 'message' && !message.isSet(field) ? null : itemOf(field, value)
  }
  const itemOf = (field: DescField, value: unknown) => {
    if (field.message !== undefined) return messageOf(value as ReflectMessage)
    if (field.enum !== undefined) return field.enum.value[value as number]?.name ?? value
    if (field.scalar === ScalarType.FLOAT && Number.isFinite(value)) return shortestFloat(value as number)
    if (value instanceof Uint8Array) return Buffer.from(value).toString('base64')
    return typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))
      ? String(value)
      : value
  }
  return messageOf(reflect(type, fromBinary(type, bytes)))
}

/** Throws an error that names the field if the JSON does not match the type. */
export function encodeFromJson(type: DescMessage, json: unknown, registry: Registry): Uint8Array {
  const refusal = (path: string, value: unknown) =>
    new Error(`${path || 'the value'}: the schema does not allow ${JSON.stringify(value)}`)
  const entriesOf = (given: unknown, path: string) => {
    if (typeof given !== 'object' || given === null || Array.isArray(given)) throw refusal(path, given)
    return Object.entries(given)
  }
  const messageOf = (desc: DescMessage, given: unknown, path: string): ReflectMessage => {
    const message = reflect(desc)
    for (const [name, value] of entriesOf(packed(desc, given), path)) {
      const place = path === '' ? name : `${path}.${name}`
      const field = desc.fields.find(candidate => candidate.name === name)
      if (field === undefined) throw new Error(`the schema has no field ${place}`)
      if (value === null) continue
      if (field.oneof !== undefined && message.oneofCase(field.oneof) !== undefined)
        throw new Error(`${place}: only one field of ${field.oneof.name} may be set`)
      try {
        set(message, field, value, place)
      } catch (error) {
        throw (error as Error).name === 'FieldValueInvalidError' || error instanceof SyntaxError
          ? refusal(place, value)
          : error
      }
    }
    return message
  }
  const packed = (desc: DescMessage, given: unknown) => {
    if (desc.typeName !== 'google.protobuf.Any') return given
    const { '@type': url, ...fields } = Object(given)
    const inner =
      typeof url === 'string' ? registry.getMessage(url.slice(url.lastIndexOf('/') + 1)) : undefined
    return inner
      ? { type_url: url, value: Buffer.from(encodeFromJson(inner, fields, registry)).toString('base64') }
      : given
  }
  const set = (message: ReflectMessage, field: DescField, value: unknown, path: string) => {
    if (field.fieldKind === 'list') {
      if (!Array.isArray(value)) throw refusal(path, value)
      for (const item of value) message.get(field).add(itemOf(field, item, path))
    } else if (field.fieldKind === 'map')
      for (const [key, item] of entriesOf(value, path))
        message.get(field).set(scalarOf(field.mapKey, key), itemOf(field, item, `${path}.${key}`))
    else message.set(field, itemOf(field, value, path))
  }
  const itemOf = (field: DescField, value: unknown, path: string) => {
    if (field.message !== undefined) return messageOf(field.message, value, path)
    if (field.enum !== undefined) return field.enum.values.find(({ name }) => name === value)?.number ?? value
    return scalarOf(field.scalar, value)
  }
  return toBinary(type, messageOf(type, json, '').message)
}

/**
 * Converts a JSON value to a Protobuf scalar. Invalid values are not reported here, because the Protobuf
 * library rejects them later.
 */
function scalarOf(type: ScalarType, value: unknown): unknown {
  if (type === ScalarType.STRING) return typeof value === 'object' ? value : String(value)
  if (longs.includes(type)) return /^-?\d+$/.test(String(value)) ? BigInt(value as string) : null
  if (typeof value !== 'string') return value
  if (type === ScalarType.BYTES) return /^[\w+/-]*=*$/.test(value) ? Buffer.from(value, 'base64') : value
  if (type === ScalarType.BOOL) return value === 'true' || (value === 'false' ? false : value)
  return String(Number(value)) === value ? Number(value) : value
}
