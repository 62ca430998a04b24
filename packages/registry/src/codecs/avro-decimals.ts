// Converts Avro's decimals between their digits and their bytes, which hold the unscaled integer in two's complement.
import avsc from 'avsc'

/** `size` is that of a fixed type. A `big-decimal` has no limits, and stores its scale with each value. */
export type Decimal =
  | { readonly precision: number; readonly scale: number; readonly size?: number }
  | 'big-decimal'

/** Bounds the work for an exponent or a scale from outside. */
const maxScale = 10_000

const withScale = avsc.Type.forSchema({
  type: 'record',
  name: 'BigDecimal',
  fields: [
    { name: 'unscaled', type: 'bytes' },
    { name: 'scale', type: 'int' },
  ],
})

/** Returns null for other types, and for an invalid decimal, which the specification treats as plain bytes. */
export function decimalOf(schema: Readonly<Record<string, unknown>>): Decimal | null {
  const { type, logicalType, precision, scale = 0, size } = schema
  if (logicalType === 'big-decimal' && type === 'bytes') return logicalType
  if (logicalType !== 'decimal' || (type !== 'bytes' && type !== 'fixed')) return null
  if (typeof precision !== 'number' || typeof scale !== 'number' || !Number.isInteger(scale)) return null
  if (precision < 1 || scale < 0 || scale > Math.min(precision, maxScale)) return null
  return { precision, scale, ...(type === 'fixed' && { size: size as number }) }
}

export function decimalText(decimal: Decimal, bytes: Buffer): string {
  const { unscaled, scale } =
    decimal === 'big-decimal' ? withScale.fromBuffer(bytes) : { unscaled: bytes, scale: decimal.scale }
  const integer = BigInt.asIntN(8 * unscaled.length, BigInt(`0x0${unscaled.toString('hex')}`))
  if (scale === 0) return `${integer}`
  if (scale < 0 || scale > maxScale) return `${integer}e${-scale}`
  const digits = `${integer < 0n ? -integer : integer}`.padStart(scale + 1, '0')
  return `${integer < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

/** Returns null unless the text is a number that the decimal holds without rounding. */
export function decimalBytes(decimal: Decimal, text: string): Buffer | null {
  const [, whole, fraction = '', exponent = '0'] = /^(-?\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  const scale = fraction.length - Number(exponent)
  if (whole === undefined || whole.length > maxScale || Math.abs(scale) > maxScale) return null
  const integer = BigInt(whole + fraction)
  if (decimal === 'big-decimal') return withScale.toBuffer({ unscaled: bytesOf(integer), scale })
  const factor = 10n ** BigInt(Math.abs(decimal.scale - scale))
  if (scale > decimal.scale && integer % factor !== 0n) return null
  const unscaled = scale > decimal.scale ? integer / factor : integer * factor
  if (`${unscaled}`.replace('-', '').length > decimal.precision) return null
  const bytes = bytesOf(unscaled, decimal.size)
  return bytes.length > (decimal.size ?? bytes.length) ? null : bytes
}

function bytesOf(integer: bigint, minSize = 1): Buffer {
  let size = minSize
  while (BigInt.asIntN(8 * size, integer) !== integer) size++
  const digits = BigInt.asUintN(8 * size, integer).toString(16)
  return Buffer.from(digits.padStart(2 * size, '0'), 'hex')
}
