// Lets the test driver and `simulate` replace the registry that a program names by its address.
import type { SchemaRegistry } from './registry-interface.ts'

/** Returns the registry that stands in for the one at `url`, if any. */
export type FindStandIn = (url: string) => SchemaRegistry | undefined

/** All copies of this package share the function. */
export const standInKey: symbol = Symbol.for('@vivarium/kafka-client registry stand-in')
const shared = globalThis as Record<symbol, FindStandIn | undefined>

export function standInFor(url: string): SchemaRegistry | undefined {
  return shared[standInKey]?.(url)
}

/** Runs `act` with `registry` in place of every registry that has an address. */
export function withStandIn<T>(registry: SchemaRegistry, act: () => T): T {
  const outer = shared[standInKey]
  shared[standInKey] = () => registry
  try {
    return act()
  } finally {
    shared[standInKey] = outer
  }
}
