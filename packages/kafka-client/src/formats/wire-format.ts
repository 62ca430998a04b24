// Confluent's framing: a zero, the id of the schema in four bytes, and the value.
export const headBytes = 5

export function withId(id: number, ...value: readonly Uint8Array[]): Buffer {
  const head = Buffer.alloc(headBytes)
  head.writeInt32BE(id, 1)
  return Buffer.concat([head, ...value])
}

export function hasId(bytes: Buffer, start: number, end: number): boolean {
  return end - start >= headBytes && bytes[start] === 0
}

export function readId(bytes: Buffer, start: number, end: number): number {
  if (hasId(bytes, start, end)) return bytes.readInt32BE(start + 1)
  throw new TypeError('it does not begin with the id of a schema; ids in record headers are not supported')
}
