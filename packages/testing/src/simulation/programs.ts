import { statSync } from 'node:fs'
import { dirname, isAbsolute, resolve as resolvePath } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Actor, firstLine } from './actor.ts'
import { Compiler, packageRootOf } from './modules/compiler.ts'
import { Loader, type ProgramModule } from './modules/loader.ts'
import { checkNames } from './options.ts'

/** The addresses and the identity of a simulated process. */
export interface ProcessContext {
  readonly bootstrapServers: string[]
  readonly zookeeperConnect: string
  /** The number of this instance of the program, starting at 1. A restarted process keeps its number. */
  readonly instance: number
}

export type Program = (context: ProcessContext) => unknown

type Environment = Readonly<Record<string, string>>

/** The options of a program that is given as a module. */
export interface ModuleOptions<Exports> {
  /** The number of processes that run the program at the same time. Default: 1. */
  instances?: number
  /** The working directory. Default: the directory of the module's package.json, as under `npm start`. */
  cwd?: URL | string
  /** Variables to add to `process.env`. Each process has its own copy of `process.env`. */
  env?: Environment | ((context: ProcessContext) => Environment)
  /**
   * Replacement exports for modules that the program imports, such as
   * `{ pg: { Pool }, './db.ts': database }`. A path is relative to the program's module.
   */
  mocks?: Readonly<Record<string, unknown>>
  /**
   * A function that starts the program. Set it if the program's module only exports functions and runs
   * nothing by itself. The function is called in each new process, with the exports of the freshly loaded
   * module.
   */
  start?: (exports: Exports, context: ProcessContext) => unknown
}

/** Checks the arguments of `sim.process`, and returns the function that runs the program in a new process. */
export function mainOf(
  program: Program | URL | string,
  options: ModuleOptions<unknown>,
): (actor: Actor, context: ProcessContext) => unknown {
  checkNames('sim.process: unknown option', Object.keys(options), [
    'instances',
    'cwd',
    'env',
    'mocks',
    'start',
  ])
  if (typeof program === 'function') {
    const misplaced = Object.keys(options).find(name => name !== 'instances')
    if (misplaced !== undefined)
      throw new TypeError(
        `sim.process: the option ${misplaced} needs the URL of a module instead of a function`,
      )
    return (_, context) => program(context)
  }
  const { env, start } = options
  if (start !== undefined && typeof start !== 'function')
    throw new TypeError('sim.process: start must be a function, such as ({ main }) => main()')
  const module = findModule(`${program}`, options)
  const cwd = workingDirectoryOf(module, options)
  const inherited = { ...process.env }
  return async (actor, context) => {
    actor.cwd = cwd
    actor.env = { ...inherited, ...(typeof env === 'function' ? env(context) : env) }
    actor.argv = module.isMain ? [process.execPath, module.path] : process.argv.slice(0, 2)
    const exports = await new Loader(module, actor).start()
    await start?.(exports, context)
  }
}

function findModule(location: string, { mocks = {}, start }: ModuleOptions<unknown>): ProgramModule {
  const entry = toPath(location)
  if (!isAbsolute(entry))
    throw new TypeError(
      `sim.process takes a function, or the URL or absolute path of a module, such as new URL('./main.ts', import.meta.url), but got ${location}`,
    )
  const resolve = (specifier: string, what: string) => {
    try {
      return Compiler.of(entry).resolve(specifier, entry, 'import')
    } catch (cause) {
      throw new Error(`sim.process cannot find ${what}: ${firstLine(cause)}`, { cause })
    }
  }
  const keyOf = (name: string) =>
    name.startsWith('.') || isAbsolute(name)
      ? resolve(name, `the mocked module ${name}, relative to ${entry}`)
      : name.replace(/^node:/, '')
  return {
    path: resolve(entry, "the program's module"),
    isMain: start === undefined,
    mocks: new Map(Object.entries(mocks).map(([name, exports]) => [keyOf(toPath(name)), exports])),
  }
}

function workingDirectoryOf({ path }: ProgramModule, { cwd }: ModuleOptions<unknown>): string {
  if (cwd === undefined) return packageRootOf(dirname(path)) ?? process.cwd()
  const directory = resolvePath(toPath(`${cwd}`))
  if (!statSync(directory, { throwIfNoEntry: false })?.isDirectory())
    throw new Error(`sim.process: the option cwd must name an existing directory, but got ${directory}`)
  return directory
}

function toPath(location: string): string {
  return location.startsWith('file:') ? fileURLToPath(location) : location
}
