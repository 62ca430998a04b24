import { createHash } from 'node:crypto'

/** The hash behind fingerprints and ids. Receivers deduplicate by them, and saved state has them, so it must never change. */
export function hashOf(content: string | Uint8Array): string {
  return createHash('sha1').update(content).digest('hex').slice(0, 16)
}
