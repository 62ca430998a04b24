import { createRequire } from 'node:module'

// A CommonJS bundle has no `import.meta.url`.
const require = createRequire(import.meta.url ?? __filename)
const polynomial = 0x82f63b78

type Compute = (bytes: Uint8Array, seed: number) => number

/** Chosen at the first call: loading the native one would delay the start of each command. */
let compute: Compute | null = null

/**
 * Computes the CRC-32C (Castagnoli) as an unsigned number. To compute a CRC in parts, set `seed` to the CRC
 * of the preceding bytes.
 */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  compute ??= native() ?? portable()
  return compute(bytes, seed) >>> 0
}

/** Null on platforms for which the package has no binary, or if it was not installed. */
function native(): Compute | null {
  try {
    return require('@node-rs/crc32').crc32c
  } catch {
    return null
  }
}

/** Gives the same results at about a tenth of the speed. */
function portable(): Compute {
  const table = Int32Array.from({ length: 256 }, (_, byte) => {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? polynomial : 0)
    return crc
  })
  return (bytes, seed) => {
    let crc = ~seed
    for (let i = 0; i < bytes.length; i++) crc = table[(crc ^ bytes[i]!) & 0xff]! ^ (crc >>> 8)
    return ~crc
  }
}
