/**
 * Finds the top-level module variables that a simulation has changed.
 *
 * A program that is given as a function shares its modules with all processes of all runs. A cache in such a
 * module survives a simulated crash, which hides bugs. The cache also survives the run, which makes correct
 * programs fail. To fix that, the user needs the name of the cache variable. So a survey follows the closures
 * from the test's function through the user's own files, and takes a fingerprint of each top-level variable.
 * Surveys before and after the runs are compared.
 *
 * The survey is a bounded heuristic, and affects only the wording of messages: it never decides whether a
 * test passes. In an object of a library, the survey reads only public counters such as `size`. Other changes
 * in such an object are usually lazy initialization, which is harmless.
 */
import { relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { types } from 'node:util'
import { crc32 } from 'node:zlib'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { ownLocation } from './modules/compiler.ts'
import { Reflection } from './reflection.ts'

const maxFunctions = 1_000
const maxObjects = 20_000
const maxDepth = 4
const maxEntries = 100

/** The public properties through which caches, queues and limiters report how many items they hold. */
const counters = ['size', 'itemCount', 'pending', 'activeCount', 'pendingCount']
/**
 * Matches packages that make runs unrepeatable if they are loaded outside the simulation, because they keep a
 * pool of random bytes, a counter, or a reference to the real clock.
 */
const randomPackage =
  /node_modules[\\/](nanoid|uuid|uuidv7|ulidx?|cuid|@paralleldrive.cuid2|short-?(uu)?id|hyperid|bson|lodash(-es)?)[\\/]/
/** The variables that CommonJS and Vitest give every module. */
const loaderVariables = /^(module|require|jest|__vite_ssr_(?!import_\d|exports))/

export class SharedState {
  readonly #test: object
  readonly #before: Survey

  constructor(test: object) {
    this.#test = test
    this.#before = new Survey(test)
  }

  /** The imported packages that are known to make runs unrepeatable if processes share them. */
  get randomPackages(): ReadonlySet<string> {
    return this.#before.randomPackages
  }

  /** Lists the top-level variables that have changed, each in a form such as `cache in src/prices.ts`. */
  changedVariables(): string[] {
    const now = new Survey(this.#test).fingerprints
    return [...this.#before.fingerprints]
      .filter(([name, before]) => (now.get(name) ?? before) !== before)
      .map(([name]) => name)
  }
}

class Survey {
  readonly fingerprints = new Map<string, string>()
  readonly randomPackages = new Set<string>()
  readonly #reflection = new Reflection()
  /** The functions that have been found, in the order in which their scopes are read. */
  readonly #closures = new Map<object, ReturnType<Reflection['closureOf']>>()
  readonly #objects = new Map<object, string>()

  constructor(test: object) {
    try {
      this.#isUsersFunction(test)
      const files = new Set<string>()
      for (const { url, scopes } of this.#closures.values()) {
        if (!isUsersFile(url)) continue
        const inner = scopes()
        const top = inner.pop() ?? {}
        // Only top-level variables are reported. Still visit the inner scopes, to discover functions of other
        // modules.
        for (const scope of inner) this.#fingerprint(scope, 0)
        if (!files.has(url)) this.#readModule(top, relative('', pathOf(url)))
        files.add(url)
      }
    } finally {
      this.#reflection.close()
    }
  }

  #readModule(variables: object, file: string): void {
    for (const name of Object.keys(variables)) {
      if (loaderVariables.test(name)) continue
      const value = read(variables, name)
      if (!isNamespace(value)) this.fingerprints.set(`${name} in ${file}`, this.#fingerprint(value, 0))
      else
        for (const key of Object.keys(value).slice(0, maxEntries))
          this.fingerprints.set(`${key} in ${file}`, this.#fingerprint(read(value, key), 1))
    }
  }

  #isUsersFunction(target: unknown): boolean {
    if (typeof target !== 'function') return false
    if (this.#closures.size >= maxFunctions && !this.#closures.has(target)) return false
    const { url } = getOrInsert(this.#closures, target, () => this.#reflection.closureOf(target))
    const [, name] = randomPackage.exec(url) ?? []
    if (name !== undefined) this.randomPackages.add(name)
    return isUsersFile(url)
  }

  #fingerprint(value: unknown, depth: number): string {
    if (Object(value) !== value) return String(value)
    const target = value as object
    const known = this.#objects.get(target)
    if (known !== undefined) return known
    if (depth > maxDepth || this.#objects.size >= maxObjects) return ''
    // Store a placeholder first, so that a circular reference to this object does not recurse forever.
    this.#objects.set(target, '')
    const fingerprint = `${crc32(
      this.#partsOf(target)
        .map(part => this.#fingerprint(part, depth + 1))
        .join(),
    )}`
    this.#objects.set(target, fingerprint)
    return fingerprint
  }

  #partsOf(target: object): unknown[] {
    if (types.isProxy(target)) return []
    if (Array.isArray(target)) return [target.length, ...target.slice(0, maxEntries)]
    if (types.isMap(target) || types.isSet(target)) return [target.size, ...target.values().take(maxEntries)]
    const prototype = Object.getPrototypeOf(target)
    const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null
    if (!isPlain && !this.#isUsersFunction(typeof target === 'function' ? target : prototype.constructor))
      return counters.map(name => read(target, name)).filter(count => typeof count === 'number')
    const keys = Object.keys(target)
    const fields = keys.slice(0, maxEntries).map(key => Object.getOwnPropertyDescriptor(target, key)!.value)
    return [keys.length, ...fields, ...(isPlain ? [] : this.#reflection.privateFieldsOf(target))]
  }
}

/**
 * Reads a property, or returns undefined if that throws, as it does for an exported `const` that is not
 * initialized yet.
 */
function read(target: object, key: string): unknown {
  try {
    return Reflect.get(target, key)
  } catch {
    return undefined
  }
}

/** Recognises the exports of an ES module, also after Vitest or TypeScript has compiled the module. */
function isNamespace(value: unknown): value is object {
  return (
    typeof value === 'object' &&
    value !== null &&
    (Object.prototype.toString.call(value) === '[object Module]' || read(value, '__esModule') === true)
  )
}

function pathOf(url: string): string {
  return url.startsWith('file:') ? fileURLToPath(url) : url
}

function isUsersFile(url: string): boolean {
  if (url === '' || /^node:|node_modules/.test(url)) return false
  // In a clone or a linked installation, Vivarium's own packages are not in node_modules.
  const packagesDirectory = resolve(pathOf(ownLocation), '../../../../..')
  return !/^[\w-]+[\\/](src|dist)[\\/]/.test(relative(packagesDirectory, pathOf(url)))
}
