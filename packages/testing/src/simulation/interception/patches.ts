import { type Actor, currentActor, realGlobal } from '../actor.ts'

// biome-ignore lint/suspicious/noExplicitAny: each replaced function has types of its own
type Any = any

/** Handles a call that an actor makes. `original` makes the real call, with the same receiver. */
export type Handler = (actor: Actor, args: Any[], original: (...args: Any[]) => Any, self: Any) => unknown

/** Node's `process`, and the copy that Jest gives each test file. */
export const processes = [...new Set([process, realGlobal.process])]

/** Replaces functions for the code of actors. All other code still gets the originals. */
export class Patches {
  readonly #undo: (() => void)[] = []

  define(target: object, key: PropertyKey, descriptor: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(target, key)
    Object.defineProperty(target, key, {
      configurable: true,
      enumerable: before?.enumerable ?? false,
      ...descriptor,
    })
    this.#undo.push(() =>
      before === undefined ? Reflect.deleteProperty(target, key) : Object.defineProperty(target, key, before),
    )
  }

  /**
   * Replaces the function `target[key]`, so that calls from simulated code go to `handler`. Calls with `new`
   * go to `onNew` instead. The replacement is a proxy, which preserves properties such as
   * `util.promisify.custom`.
   */
  replace(target: object, key: string, handler: Handler, onNew?: Handler): void {
    const real = Reflect.get(target, key)
    if (typeof real !== 'function') return
    const value = new Proxy(real, {
      apply(_, self, args) {
        const actor = currentActor()
        if (actor === undefined) return Reflect.apply(real, self, args)
        return handler(actor, args, (...given) => Reflect.apply(real, self, given), self)
      },
      construct(_, args, subclass) {
        const actor = currentActor()
        const original = (...given: unknown[]) => Reflect.construct(real, given, subclass)
        return actor === undefined || onNew === undefined
          ? original(...args)
          : onNew(actor, args, original, null)
      },
    })
    this.define(target, key, { value, writable: true })
  }

  undo(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo()
  }
}

/**
 * Makes named imports, such as `import { readFile } from 'node:fs'`, see functions that were just replaced or
 * restored.
 */
export function syncImports(): void {
  realGlobal.process.getBuiltinModule('node:module').syncBuiltinESMExports()
}
