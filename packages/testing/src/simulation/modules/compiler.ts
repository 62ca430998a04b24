import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { runInThisContext } from 'node:vm'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { createJiti, Jiti } from 'jiti'
import { context, realGlobal } from '../actor.ts'
import { decoratorHelpers } from './decorators.ts'
import { pluginsFor, settingsOf } from './typescript.ts'

/**
 * Whether a module is loaded with `import` or with `require`. A package may export a different file for each.
 */
export type LoadKind = 'import' | 'require'

/**
 * The variables that the loader provides to a module's code. The last three stand in for ES module syntax,
 * such as `import()` and `import.meta`.
 */
const scopeNames = [
  'exports',
  'require',
  'module',
  '__filename',
  '__dirname',
  'globalThis',
  'global',
  'jitiImport',
  'jitiESMResolve',
  'importMeta',
] as const

export type ModuleScope = Record<(typeof scopeNames)[number], unknown>

export interface CompiledModule {
  /** Whether the source has `export` statements, as opposed to `module.exports`. */
  readonly hasEsExports: boolean
  /**
   * Whether the file would run as a native ES module in production, rather than being compiled to CommonJS.
   */
  readonly isNativeEsm: boolean
  /**
   * Returns a function that runs the module's code in `scope`. For an imported ES module, that function is
   * asynchronous.
   */
  readonly bind: (scope: ModuleScope) => () => unknown
}

/** A file has a syntax error, or syntax that jiti does not support. */
export class CompileError extends SyntaxError {}

/** Take `createRequire` from the real node:module, because Jest replaces that module with an imitation. */
const { createRequire } = realGlobal.process.getBuiltinModule('node:module')

/**
 * The location from which this package resolves its own dependencies. It falls back to `__filename`, because
 * a CommonJS bundle has no `import.meta.url`.
 */
export const ownLocation = import.meta.url ?? __filename

/** A call of `import()` in CommonJS, as opposed to a method with that name. */
const dynamicImport = /(?<=(?:await|return|=>?)\s*)\bimport\(|(?<![.\w$])import\((?=['"`])/g

const compiledModules = new Map<string, CompiledModule>()
const compilers = new Map<string, Compiler>()

/**
 * Finds the files of one program, and compiles each file to a function. All runs share the compiled
 * functions. The compiler is jiti, which removes TypeScript's syntax and rewrites imports as calls. It keeps
 * each statement on its original line, so that stack traces stay correct.
 */
export class Compiler {
  readonly #jiti: Jiti
  readonly #resolved = new Map<string, string>()

  /**
   * Each entry point has its own compiler, because the `paths` of its tsconfig.json change the resolution.
   */
  static of(entry: string): Compiler {
    return cached(compilers, entry, () => new Compiler(entry))
  }

  private constructor(entry: string) {
    const create: typeof createJiti = createRequire(ownLocation)('jiti')
    this.#jiti = create(entry, {
      interopDefault: false,
      tsconfigPaths: true,
      fsCache: cacheDirectoryOf(dirname(entry)),
    })
  }

  /** Returns the path of a module. Throws Node's error if the module does not exist. */
  resolve(specifier: string, parent: string, kind: LoadKind): string {
    return cached(this.#resolved, `${kind} ${dirname(parent)}\0${specifier}`, () => {
      const asNode = () => createRequire(parent).resolve(specifier)
      const asJiti = (condition: LoadKind) =>
        this.#jiti.esmResolve(specifier, {
          parentURL: pathToFileURL(parent).href,
          conditions: ['node', condition],
          try: true,
        })
      if (kind === 'require' && parent.includes('node_modules')) {
        try {
          return asNode()
        } catch (error) {
          // If Node cannot find the module, fall back to jiti, which also finds TypeScript files, path
          // aliases, and packages that export only an ES module.
          if (!/MODULE_NOT_FOUND|NOT_EXPORTED|NOT_DEFINED/.test(Object(error).code)) throw error
        }
      }
      const url = asJiti(kind) ?? asJiti('import')
      if (url === undefined) return asNode()
      return url.startsWith('node:') ? url : realpathSync(fileURLToPath(url))
    })
  }

  compile(path: string, kind: LoadKind): CompiledModule {
    return cached(compiledModules, `${kind} ${path}`, () => this.#compile(path, kind))
  }

  #compile(path: string, kind: LoadKind): CompiledModule {
    const source = readFileSync(path, 'utf8').replace(/^\uFEFF?(#!.*)?/, '')
    const asCommonJs = (code: string) => ({
      hasEsExports: false,
      isNativeEsm: false,
      bind: toFunction(code, path, false),
    })
    if (path.endsWith('.json')) return asCommonJs(`module.exports = JSON.parse(${JSON.stringify(source)})`)
    const ts = /\.[cm]?tsx?$/.test(path)
    const isNativeEsm = /\.m[jt]s$/.test(path) || (!/\.c[jt]s$/.test(path) && isInEsmPackage(dirname(path)))
    if (!ts && !isNativeEsm) {
      try {
        return asCommonJs(source.replace(dynamicImport, 'jitiImport('))
      } catch (error) {
        // If the file does not parse as CommonJS, try it as an ES module, as Node does. That attempt reports
        // any real syntax error with its location.
        if ((error as Error).name !== 'SyntaxError') throw error
      }
    }
    const async = kind === 'import'
    const settings = ts ? settingsOf(path, isNativeEsm) : null
    const code = this.#jiti.transform({
      // Append the settings as a comment, so that changing them invalidates jiti's cache, which compares only
      // the source.
      source: `${source}\n// ${JSON.stringify(settings)}`,
      filename: path,
      ts,
      async,
      retainLines: true,
      babel: { plugins: settings === null ? [] : pluginsFor(settings) },
    })
    const [, failure] = /^exports\.__JITI_ERROR__ = (\{.*\})/.exec(code) ?? []
    if (failure !== undefined) {
      const { line, message } = JSON.parse(failure)
      throw new CompileError(
        `${path}${line > 0 ? `:${line}` : ''}: ${message.trim()}\nIf your own compiler accepts this file, build the service, and pass the compiled entry point to sim.process`,
      )
    }
    return {
      hasEsExports: code.includes('Object.defineProperty(exports, "__esModule"'),
      isNativeEsm,
      bind: toFunction(
        `${code.replace(/\bimport\.meta\b/g, 'importMeta')}\n${ts ? decoratorHelpers : ''}`,
        path,
        async,
      ),
    }
  }
}

/**
 * Returns a cached value. A missing value is computed outside the simulation. Otherwise, the run that fills
 * the cache would differ from its replay.
 */
function cached<T>(cache: Map<string, T>, key: string, compute: () => T): T {
  return getOrInsert(cache, key, () => context.run(undefined, compute))
}

/**
 * Returns the directory, in the nearest node_modules, that caches compiled files for the next test run.
 * Returns false if there is no node_modules: such a project has little to compile, and needs no cache.
 */
function cacheDirectoryOf(directory: string): string | false {
  const packages = join(directory, 'node_modules')
  if (existsSync(packages)) return join(packages, '.cache', 'vivarium-simulation-2')
  return dirname(directory) !== directory && cacheDirectoryOf(dirname(directory))
}

/** Returns the nearest directory that has a package.json, or null if there is no such directory. */
export function packageRootOf(directory: string): string | null {
  if (existsSync(join(directory, 'package.json'))) return directory
  return dirname(directory) === directory ? null : packageRootOf(dirname(directory))
}

function isInEsmPackage(directory: string): boolean {
  const root = packageRootOf(directory)
  return root !== null && JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).type === 'module'
}

function toFunction(code: string, path: string, isAsync: boolean): CompiledModule['bind'] {
  // The body is an inner function, so that the module may declare its own `require` or `__dirname`.
  const text = `({ ${scopeNames.join(', ')} }) => ${isAsync ? 'async ' : ''}function () {${code}\n}`
  if (globalThis === realGlobal) return runInThisContext(text, { filename: path })
  // biome-ignore lint/security/noGlobalEval: only eval compiles for Jest's sandbox, whose globals are intercepted
  return globalThis.eval(`${text}\n//# sourceURL=${pathToFileURL(path)}`)
}
