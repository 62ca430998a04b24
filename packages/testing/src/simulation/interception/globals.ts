import { type Actor, currentActor } from '../actor.ts'
import type { Patches } from './patches.ts'

/**
 * The active patches, and the names of the globals that some process has assigned; null before the first
 * simulation.
 */
let assigned: { patches: Patches; names: Set<string> } | null = null

export function interceptGlobals(patches: Patches): void {
  assigned = { patches, names: new Set() }
}

/**
 * Returns the `globalThis` of a process that was loaded from a module. A global that the process assigns, as
 * in `globalThis.pool ??= …`, is private to that process, and is gone when the process exits. All other
 * properties come from the real global object.
 */
export function globalObjectOf(actor: Actor): object {
  // Hide the global symbols under which Node's `fetch` keeps its connection pool. Otherwise, a process that
  // loads the package undici would share that pool instead of creating its own.
  const isInherited = (key: string | symbol) =>
    typeof key === 'string' || !key.description?.startsWith('undici.')
  return new Proxy(actor.globals, {
    get(own, key) {
      if (key in own) return own[key]
      return isInherited(key) ? Reflect.get(globalThis, key) : undefined
    },
    has: (own, key) => key in own || (isInherited(key) && Reflect.get(globalThis, key) !== undefined),
    getOwnPropertyDescriptor(own, key) {
      if (key in own) return Reflect.getOwnPropertyDescriptor(own, key)
      const value = isInherited(key) ? Reflect.get(globalThis, key) : undefined
      return value === undefined ? undefined : { value, writable: true, configurable: true }
    },
    set(own, key, value) {
      exposeByName(key)
      return Reflect.set(own, key, value)
    },
    defineProperty(own, key, descriptor) {
      exposeByName(key)
      return Reflect.defineProperty(own, key, descriptor)
    },
  })
}

/** After a process has assigned `globalThis.name`, lets the process also read that global as plain `name`. */
function exposeByName(key: string | symbol): void {
  if (typeof key === 'symbol' || assigned === null || assigned.names.has(key)) return
  if (Object.getOwnPropertyDescriptor(globalThis, key)?.configurable === false) return
  assigned.names.add(key)
  const shared = { [key]: Reflect.get(globalThis, key) }
  const holder = () => {
    const own = currentActor()?.globals
    return own !== undefined && key in own ? own : shared
  }
  assigned.patches.define(globalThis, key, {
    get: () => holder()[key],
    set(value) {
      holder()[key] = value
    },
  })
}
