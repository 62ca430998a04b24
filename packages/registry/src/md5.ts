import { createHash } from 'node:crypto'

/** Returns the MD5 of all parts in hex. Strings count as UTF-8. */
export function md5(parts: readonly (string | Uint8Array)[]): string {
  return parts.reduce((hash, part) => hash.update(part), createHash('md5')).digest('hex')
}
