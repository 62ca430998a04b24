import { createHash } from 'node:crypto'

/**
 * Computes alert fingerprints and ids. The algorithm must never change, because receivers deduplicate by
 * these values and the saved state contains them.
 */
export function hashOf(content: string | Uint8Array): string {
  return createHash('sha1').update(content).digest('hex').slice(0, 16)
}
