/** Means "no id". */
export const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA'

/** Formats 16 bytes as a uuid. */
export function uuidText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, 16).toString('base64url')
}

/** Returns the 16 bytes of a uuid. */
export function uuidBytes(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64url')
  if (bytes.length !== 16) throw new RangeError(`${JSON.stringify(text)} is not a uuid`)
  return bytes
}

/** Most requests name the same few topic ids again, so recent conversions are cached. */
const cachedUuids = 256
const recentByFirstByte = new Array<{ bytes: Uint8Array; text: string } | undefined>(cachedUuids)
const recentByText = new Map<string, Uint8Array>()

/** Like `uuidText`, with a cache. */
export function commonUuidText(bytes: Uint8Array): string {
  const recent = recentByFirstByte[bytes[0]!]
  let equalBytes = 0
  while (recent !== undefined && equalBytes < 16 && recent.bytes[equalBytes] === bytes[equalBytes])
    equalBytes++
  if (equalBytes === 16) return recent!.text
  const text = uuidText(bytes)
  recentByFirstByte[bytes[0]!] = { bytes: new Uint8Array(bytes), text }
  return text
}

/** Like `uuidBytes`, with a cache. The result is shared, so it must not be changed. */
export function commonUuidBytes(text: string): Uint8Array {
  let bytes = recentByText.get(text)
  if (bytes === undefined) {
    if (recentByText.size === cachedUuids) recentByText.clear()
    bytes = new Uint8Array(uuidBytes(text))
    recentByText.set(text, bytes)
  }
  return bytes
}

/** Creates a random uuid. It never begins with `-`, which tools would mistake for an option. */
export function randomUuid(bytes: (count: number) => Buffer): string {
  for (;;) {
    const text = uuidText(bytes(16))
    if (!text.startsWith('-') && text !== ZERO_UUID) return text
  }
}
