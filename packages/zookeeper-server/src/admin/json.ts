/** A number with its exact text, such as `0.0`, which JavaScript would shorten. */
export class NumberText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/**
 * Values in AdminServer responses. Session ids and zxids are `bigint`, because they exceed what a `number`
 * holds exactly.
 */
export type Json =
  | null
  | boolean
  | number
  | bigint
  | string
  | NumberText
  | readonly Json[]
  | { readonly [key: string]: Json }

/** Writes JSON with Apache's layout, which scripts search with grep. */
export function jsonText(value: Json, indent = ''): string {
  if (value instanceof NumberText) return value.text
  if (typeof value === 'bigint') return String(value)
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  if (Array.isArray(value))
    return value.length === 0 ? '[ ]' : `[ ${value.map(entry => jsonText(entry, indent)).join(', ')} ]`
  const inner = `${indent}  `
  const fields = Object.entries(value).map(
    ([key, field]) => `${inner}${JSON.stringify(key)} : ${jsonText(field, inner)}`,
  )
  return fields.length === 0 ? '{ }' : `{\n${fields.join(',\n')}\n${indent}}`
}
