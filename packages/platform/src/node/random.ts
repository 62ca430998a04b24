import type { Random } from '../random.ts'

/**
 * The machine's random numbers. node:crypto is loaded on first use, because loading that module eagerly would
 * delay every start.
 */
export const nodeRandom: Random = {
  below: bound => Math.floor(Math.random() * bound),
  bytes: count => process.getBuiltinModule('node:crypto').randomBytes(count),
}
