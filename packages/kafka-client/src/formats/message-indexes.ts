// A Protobuf record names its message type by index: first in the file, then in each enclosing message.

/** Deepest nesting of a message type. */
const maxDepth = 100

/** Writes the count and the indexes as zigzag varints. A single zero stands for the first message. */
export function encodeIndexes(indexes: readonly number[]): Buffer {
  const bytes: number[] = []
  for (const value of indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes]) {
    let rest = value * 2
    for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80)
    bytes.push(rest)
  }
  return Buffer.from(bytes)
}

/** Returns the indexes and the position after them; null if the bytes do not begin with any. */
export function decodeIndexes(
  bytes: Buffer,
  start: number,
  end: number,
): { indexes: number[]; at: number } | null {
  let at = start
  const next = () => {
    let value = 0
    for (let scale = 1; at < end; scale *= 128) {
      const byte = bytes[at++]!
      value += (byte & 0x7f) * scale
      if (byte < 0x80) return value / 2
    }
    return Number.NaN
  }
  const count = next()
  if (!Number.isInteger(count) || count > maxDepth) return null
  const indexes = count === 0 ? [0] : Array.from({ length: count }, next)
  return indexes.every(Number.isSafeInteger) ? { indexes, at } : null
}

/** The parts of protobuf-es's `DescMessage` that give its place. That package is optional, so its types are not used. */
interface Message {
  readonly parent: Message | undefined
  readonly file: { readonly proto: { readonly messageType: readonly unknown[] } }
  readonly proto: { readonly nestedType: readonly unknown[] }
}

/** Counts as descriptors do, where the entry types of maps take an index too. */
export function indexesOf({ parent, file, proto }: Message): number[] {
  if (parent === undefined) return [file.proto.messageType.indexOf(proto)]
  return [...indexesOf(parent), parent.proto.nestedType.indexOf(proto)]
}
