// Enforces the precision of Avro's decimals, which avsc treats as plain bytes.
import avsc, { type ForSchemaOptions, type Type } from 'avsc'

const precisions = new WeakMap<Type, number>()

/** Builds the type of a decimal. Returns undefined for any other schema. An invalid decimal counts as its base type. */
export function decimalTypeOf(schema: unknown, options: Partial<ForSchemaOptions>): Type | undefined {
  const { type: base, logicalType, precision, scale = 0, size } = Object(schema)
  if (logicalType !== 'decimal' || (base !== 'bytes' && base !== 'fixed')) return undefined
  const maxPrecision =
    base === 'fixed' ? Math.floor((8 * size - 1) * Math.log10(2)) : Number.POSITIVE_INFINITY
  if (!Number.isInteger(precision) || precision < Math.max(1, scale) || precision > maxPrecision)
    return undefined
  const type =
    base === 'fixed' ? new avsc.types.FixedType(schema as never, options) : new avsc.types.BytesType()
  precisions.set(type, precision)
  return type
}

/** Throws if `bytes` are the value of a decimal, and have more digits than its precision. */
export function checkPrecision(type: Type, bytes: Buffer, fieldName?: string): void {
  const precision = precisions.get(type)
  if (precision === undefined || bytes.length === 0) return
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString('hex')}`))
  const digits = `${unscaled < 0n ? -unscaled : unscaled}`.length
  if (digits <= precision) return
  const place = fieldName === undefined ? '' : ` in '${fieldName}'`
  throw new TypeError(`the decimal${place} has ${digits} digits, but its precision is ${precision}`)
}
