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

/** Creates a random uuid. It never begins with `-`, which tools would mistake for an option. */
export function randomUuid(bytes: (count: number) => Buffer): string {
  for (;;) {
    const text = uuidText(bytes(16))
    if (!text.startsWith('-') && text !== ZERO_UUID) return text
  }
}
