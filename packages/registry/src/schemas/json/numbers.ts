// Exact arithmetic on JSON numbers, which can have more digits than a double.

import { isJsonObject } from '@vivarium/platform/internal/base'
import { numberText } from '../json-values.ts'

/** `digits` × 10 ^ `exponent`, without leading or trailing zeros in `digits`. */
function decimalOf(value: unknown): { sign: string; digits: string; exponent: number } {
  const [, sign, whole, fraction = '', power = '0'] = /^(-?)(\d+)(?:\.(\d+))?(?:[eE](.+))?$/.exec(
    numberText(value)!,
  )!
  const all = `${whole}${fraction}`.replace(/^0+/, '')
  let length = all.length
  while (all[length - 1] === '0') length--
  if (length === 0) return { sign: '', digits: '0', exponent: 0 }
  return {
    sign: sign!,
    digits: all.slice(0, length),
    exponent: Number(power) - fraction.length + all.length - length,
  }
}

/** Maximum number of digits for exact arithmetic. */
const maxDigits = 1_000

/** Scales two numbers to integers by the same factor; null if that takes too many digits. */
function scaled(a: unknown, b: unknown): [bigint, bigint] | null {
  const both = [decimalOf(a), decimalOf(b)]
  const lowest = Math.min(...both.map(({ exponent }) => exponent))
  if (!both.every(({ digits, exponent }) => digits.length + exponent - lowest <= maxDigits)) return null
  return both.map(({ sign, digits, exponent }) =>
    BigInt(`${sign}${digits}${'0'.repeat(exponent - lowest)}`),
  ) as never
}

/** Returns the sign of `a - b`, or NaN if it is unknown. */
export function compareNumbers(a: unknown, b: unknown): number {
  const rough = Math.sign(Number(numberText(a)) - Number(numberText(b)))
  if (rough === 1 || rough === -1) return rough
  const pair = scaled(a, b)
  return pair === null ? Number.NaN : Number(pair[0] > pair[1]) - Number(pair[0] < pair[1])
}

export function isMultiple(a: unknown, of: unknown): boolean {
  const pair = scaled(a, of)
  return pair !== null && pair[0] % pair[1] === 0n
}

export function isInteger(value: unknown): boolean {
  return decimalOf(value).exponent >= 0
}

/** Returns the same text for all values that JSON Schema counts as equal. */
export function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical)}]`
  if (isJsonObject(value)) {
    const keys = Object.keys(value).sort()
    return `{${keys.map(key => `${JSON.stringify(key)}:${canonical(value[key])}`)}}`
  }
  if (numberText(value) === null) return JSON.stringify(value)
  const { sign, digits, exponent } = decimalOf(value)
  return `${sign}${digits}e${exponent}`
}
