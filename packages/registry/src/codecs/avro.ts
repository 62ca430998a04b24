import { isJsonObject, parseLossless } from '@vivarium/platform/internal/base'
import avsc from 'avsc'
import { decimalOf } from './avro-decimals.ts'
import { type Attributes, AvroJson } from './avro-json.ts'
import type { Codec } from './codec.ts'

const unnamedTypes = ['boolean', 'int', 'long', 'float', 'double', 'bytes', 'string', 'array', 'map']

/** Keeps all digits of numbers that JavaScript would round. */
const long = avsc.types.LongType.__with({
  fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
  toBuffer: (value: bigint) => {
    const bytes = Buffer.alloc(8)
    bytes.writeBigInt64LE(value)
    return bytes
  },
  isValid: (value: unknown) => typeof value === 'bigint' && BigInt.asIntN(64, value) === value,
  fromJSON: BigInt,
  toJSON: String,
  compare: (a: bigint, b: bigint) => Number(a > b) - Number(a < b),
})

/**
 * Converts Avro to and from the JSON encoding of the Avro specification, as other console tools do: a union
 * value looks like `{"string": "a"}`. Only a decimal differs, which is a number. `references` are the schemas that
 * `schema` uses, in dependency order.
 */
export function avroCodec(schema: string, references: readonly string[]): Codec {
  const registry: Record<string, avsc.Type> = {}
  const attributes: Attributes = { decimals: new Map(), defaults: new Map() }
  const typeHook = (part: unknown, options: Partial<avsc.ForSchemaOptions>) =>
    typeOf(part, options, attributes)
  const parse = (text: string) =>
    avsc.Type.forSchema(parseLossless(text) as avsc.Schema, { registry, typeHook, wrapUnions: true })
  for (const reference of references) parse(reference)
  const type = parse(schema)
  const json = new AvroJson(attributes)
  // Confluent's serializers write a value of type `bytes` without its length.
  const isPlain = type.typeName === 'bytes'
  return {
    kind: 'Avro',
    name: type.name ?? '',
    unionBranches: new Set([...unnamedTypes, ...Object.keys(registry)]),
    read: bytes => JSON.stringify(json.show(type, isPlain ? bytes : type.fromBuffer(bytes))),
    write: text => {
      const value = json.understand(type, parseLossless(text))
      return isPlain ? (value as Buffer) : type.toBuffer(value)
    },
  }
}

/**
 * Builds the types whose attributes avsc must not see, and notes these attributes. avsc refuses some defaults that
 * registries accept, and a default must never keep a record from being read. Returns undefined for other types.
 */
function typeOf(
  part: unknown,
  options: Partial<avsc.ForSchemaOptions>,
  { decimals, defaults }: Attributes,
): avsc.Type | undefined {
  if (part === 'long') return long
  if (!isJsonObject(part)) return undefined
  // Also a long with a logical type or other attributes.
  if (part.type === 'long') return long
  const decimal = decimalOf(part)
  if (decimal !== null) {
    const type = avsc.Type.forSchema({ ...part, logicalType: undefined } as never, options)
    decimals.set(type, decimal)
    return type
  }
  const fields = Array.isArray(part.fields) ? part.fields : []
  if (fields.every(field => field.default === undefined)) return undefined
  const bare = fields.map(field => ({ ...field, default: undefined }))
  const type = avsc.Type.forSchema({ ...part, fields: bare } as never, options) as avsc.types.RecordType
  for (const [i, field] of type.fields.entries()) defaults.set(field, fields[i].default)
  return type
}
