/** A failed assertion is a bug in this program. It must crash the process; never catch it. */
export class AssertionError extends Error {
  override name = 'AssertionError'
}

export function assert(condition: unknown, reason: string): asserts condition {
  if (!condition) throw new AssertionError(reason)
}

/**
 * Call this function in the `default` of a switch over a union type. If a case is missing, the code does not
 * compile.
 */
export function unreachable(value: never): never {
  throw new AssertionError(`unexpected value ${String(value)}`)
}
