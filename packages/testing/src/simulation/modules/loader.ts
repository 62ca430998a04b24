/**
 * Loads a program and its dependencies afresh for one simulated process.
 *
 * A real process starts with empty caches, pools and counters, and many bugs appear only because of that.
 * Node can evaluate an ES module again under another URL, but never frees the earlier copies, and a
 * simulation starts thousands of processes. So `Compiler` turns each file into a function once, and each
 * process has a loader that calls those functions with its own module registry.
 *
 * Invariants:
 * - Nothing outside a process refers to that process's modules, so they can be garbage collected after the
 *   run.
 * - Loading takes no simulated time and no random numbers, whether or not the files are compiled already.
 * - Node's modules, native addons, Vivarium's libraries and a few polyfills are shared, and load only once.
 */
import nodeModule, { createRequire, isBuiltin } from 'node:module'
import { dirname } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { type Actor, context } from '../actor.ts'
import { globalObjectOf } from '../interception/globals.ts'
import { refuse } from '../interception/real-io.ts'
import { type CompiledModule, CompileError, Compiler, type LoadKind } from './compiler.ts'
import { typeImportPrefix } from './imports.ts'
import { isShared, loadShared, nativeClients, substitutes } from './shared-modules.ts'

/** The state of one file in one process. CommonJS code sees this object as `module`. */
interface Module {
  exports: unknown
  readonly filename: string
  readonly parent: Module | null
  readonly children: Module[]
  readonly hasEsExports: boolean
  readonly isNativeEsm: boolean
  /** Settles when the body of an imported module has finished. */
  evaluation: unknown
  /** The paths of the modules for whose evaluation this module is waiting. */
  readonly awaited: Set<string>
}

export interface ProgramModule {
  readonly path: string
  /** Whether the module is started as `node path` would start it, instead of being imported. */
  readonly isMain: boolean
  /** Replacements of modules, by package name or by absolute path. */
  readonly mocks: ReadonlyMap<string, unknown>
}

export class Loader {
  readonly #program: ProgramModule
  readonly #actor: Actor
  readonly #global: object
  readonly #compiler: Compiler
  /** The modules by path. Programs see this object as `require.cache`. */
  readonly #registry: Record<string, Module> = Object.create(null)

  constructor(program: ProgramModule, actor: Actor) {
    this.#program = program
    this.#actor = actor
    this.#global = globalObjectOf(actor)
    this.#compiler = Compiler.of(program.path)
  }

  /** Runs the entry point, and returns its exports. */
  async start(): Promise<unknown> {
    const entry = this.#load(this.#program.path, 'import', null)
    await entry.evaluation
    return entry.exports
  }

  /**
   * Resolves an import. Returns a file path if this process must load its own copy of the module. Returns the
   * exports directly if the module is mocked, built into Node, or shared by all processes.
   */
  #find(specifier: string, from: string, kind: LoadKind, parent: Module): string | { exports: unknown } {
    if (specifier.startsWith(typeImportPrefix)) {
      try {
        return this.#find(specifier.slice(typeImportPrefix.length), from, kind, parent)
      } catch (error) {
        if (!/MODULE_NOT_FOUND|NOT_EXPORTED/.test(Object(error).code)) throw error
        // The module consists of type declarations, so it exports nothing at run time.
        return { exports: {} }
      }
    }
    const { mocks } = this.#program
    const name = specifier.replace(/^node:/, '')
    if (mocks.has(name)) return { exports: mocks.get(name) }
    if (substitutes.has(name)) return { exports: substitutes.get(name) }
    if (name === 'module') return { exports: this.#nodeModuleFor(parent) }
    if (isShared(specifier)) return { exports: loadShared(specifier, from) }
    // Unless the importing file is a native ES module, resolve as `require` does, because that file's imports
    // are compiled to `require` calls in production.
    const path = this.#compiler.resolve(specifier, from, parent.isNativeEsm ? kind : 'require')
    if (mocks.has(path)) return { exports: mocks.get(path) }
    if (nativeClients.has(name) && path.includes('node_modules'))
      throw refuse(
        this.#actor,
        `the native client ${name}`,
        `Use ${nativeClients.get(name)}, or replace your module around the client with the option \`mocks\` of sim.process`,
      )
    return isBuiltin(path) || path.endsWith('.node') ? { exports: loadShared(path, from) } : path
  }

  #compile(path: string, kind: LoadKind): CompiledModule {
    try {
      return this.#compiler.compile(path, kind)
    } catch (error) {
      if (error instanceof CompileError) this.#actor.run.refuse(error)
      throw error
    }
  }

  #load(path: string, kind: LoadKind, parent: Module | null): Module {
    const known = this.#registry[path]
    if (known !== undefined) return known
    const { hasEsExports, isNativeEsm, bind } = this.#compile(path, kind)
    const module: Module = {
      exports: {},
      filename: path,
      parent,
      children: [],
      hasEsExports,
      isNativeEsm,
      evaluation: undefined,
      awaited: new Set(),
    }
    this.#registry[path] = module
    const require = this.#requireFor(path, module)
    const directory = dirname(path)
    const resolve = (specifier: string) =>
      isBuiltin(specifier) ? specifier : pathToFileURL(this.#compiler.resolve(specifier, path, 'import')).href
    const body = bind({
      exports: module.exports,
      require,
      module: Object.assign(module, { id: path, path: directory, paths: [], require }),
      __filename: path,
      __dirname: directory,
      globalThis: this.#global,
      global: this.#global,
      jitiImport: (specifier: string | URL) => this.#import(`${specifier}`, module),
      jitiESMResolve: resolve,
      importMeta: {
        get url() {
          return pathToFileURL(path).href
        },
        filename: path,
        dirname: directory,
        main: require.main === module,
        resolve,
      },
    })
    try {
      module.evaluation = body.call(module.exports)
    } catch (error) {
      delete this.#registry[path]
      throw error
    }
    return module
  }

  async #import(specifier: string, parent: Module): Promise<unknown> {
    const found = this.#find(specifier, parent.filename, 'import', parent)
    if (typeof found !== 'string')
      return 'default' in Object(found.exports) ? found.exports : withDefault(found.exports)
    // Wait for the imported module, unless it is itself waiting for the importer: that import cycle would
    // deadlock. In a cycle, the importer continues at once, and the imported names get their values later.
    if (!this.#isWaitingFor(found, parent.filename)) {
      parent.awaited.add(found)
      try {
        await this.#load(found, 'import', parent).evaluation
      } finally {
        parent.awaited.delete(found)
      }
    }
    const module = this.#load(found, 'import', parent)
    // Choose the default import of a CommonJS module. An importer that TypeScript compiles to CommonJS gets
    // `exports.default` if `__esModule` is set. A native ES module always gets the whole `exports` object.
    const exports = Object(module.exports)
    const hasOwnDefault = exports.__esModule && 'default' in exports && !parent.isNativeEsm
    return module.hasEsExports || hasOwnDefault ? exports : withDefault(module.exports)
  }

  #isWaitingFor(path: string, other: string): boolean {
    return (
      path === other ||
      [...(this.#registry[path]?.awaited ?? [])].some(next => this.#isWaitingFor(next, other))
    )
  }

  #requireFor(from: string, parent: Module) {
    const require = (specifier: string) => {
      const found = this.#find(specifier, from, 'require', parent)
      if (typeof found !== 'string') return found.exports
      const { exports, hasEsExports } = this.#load(found, 'require', parent)
      return hasEsExports ? (Object(exports)['module.exports'] ?? exports) : exports
    }
    const resolve = (specifier: string, options?: { paths?: string[] }) =>
      options === undefined
        ? this.#compiler.resolve(specifier, from, 'require')
        : context.run(undefined, () => createRequire(from).resolve(specifier, options))
    const { path, isMain } = this.#program
    return Object.assign(require, {
      resolve,
      cache: this.#registry,
      extensions: {},
      main: isMain ? this.#registry[path] : undefined,
    })
  }

  /** Returns a version of node:module whose `createRequire` loads modules into this simulated process. */
  #nodeModuleFor(parent: Module): unknown {
    const create = (from: string | URL) =>
      this.#requireFor(`${from}`.startsWith('file:') ? fileURLToPath(from) : `${from}`, parent)
    return new Proxy(nodeModule, {
      get: (target, key) => (key === 'createRequire' ? create : Reflect.get(target, key)),
    })
  }
}

/**
 * Returns the namespace that an ES module gets when it imports a CommonJS module: the properties of
 * `exports`, plus `exports` itself as `default`.
 */
function withDefault(exports: unknown): unknown {
  const target = Object(exports)
  // A proxy cannot return a different value for a frozen `default` property, so copy the exports instead.
  if (Object.getOwnPropertyDescriptor(target, 'default')?.writable === false)
    return { ...target, default: exports }
  return new Proxy(target, {
    get(_, key) {
      if (key === 'default') return exports
      // Hide `then`. Otherwise, if the module exports a promise, `await import(…)` would unwrap that promise.
      return key === 'then' ? undefined : target[key]
    },
  })
}
