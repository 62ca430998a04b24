import { createHash } from 'node:crypto'

/** The hash behind fingerprints and ids. Receivers deduplicate by them, so it must never change. */
export function hashOf(text: string): string {
  return createHash('sha1').update(text).digest('hex').slice(0, 16)
}
