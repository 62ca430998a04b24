/** Converts the bytes after a schema's id to JSON, and back. */
export interface Codec {
  /** Name of the format: `Avro`, `Protocol Buffers` or `JSON`. */
  readonly kind: string
  /** Name of the schema's type, if it has one. */
  readonly name: string
  /** Names of the types in which the JSON wraps the values of unions, as Avro's does. */
  readonly unionBranches?: ReadonlySet<string>
  /** The name of the type in these bytes, if a schema can have several. */
  nameIn?(bytes: Buffer): string
  read(bytes: Buffer): string
  /** Throws an error that users understand if the text does not match the schema. */
  write(json: string): Buffer
}

/** The number with the fewest digits that means the same 32-bit float: 0.1 instead of 0.10000000149011612. */
export function shortestFloat(float: number): number {
  for (let digits = 1; digits <= 9; digits++) {
    const short = Number(float.toPrecision(digits))
    if (Math.fround(short) === float) return short
  }
  return float
}

/** Reads JSON and keeps whole numbers that JavaScript would round, as text. */
export function parseExactly(json: string): unknown {
  return JSON.parse(json, (_name, value, context?: { source?: string }) => {
    const isRounded = typeof value === 'number' && Number.isInteger(value) && !Number.isSafeInteger(value)
    return isRounded && /^-?\d+$/.test(context?.source ?? '') ? context!.source : value
  })
}
