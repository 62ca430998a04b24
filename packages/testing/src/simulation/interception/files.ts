import fs from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { resolve as resolvePath } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Actor, context } from '../actor.ts'
import type { Handler, Patches } from './patches.ts'
import { refuse, useFake } from './real-io.ts'

type Access = 'read' | 'write' | 'delete'
type Call = (...args: unknown[]) => unknown

/**
 * For each function of node:fs, the kind of access that the function makes to each of its leading path
 * arguments. The patterns match function names without the suffix `Sync`.
 */
const accesses: readonly (readonly [RegExp, readonly Access[]])[] = [
  [/^(access|exists|l?stat|statfs|readFile|readdir|opendir|readlink|realpath|open)$/, ['read']],
  [/^(writeFile|appendFile|truncate|mkdir|mkdtemp|chmod|chown|utimes)$/, ['write']],
  [/^(unlink|rm|rmdir)$/, ['delete']],
  [/^copyFile$/, ['read', 'write']],
  [/^rename$/, ['delete', 'write']],
  [/^(readv?|writev?|close|f(stat|sync|datasync|truncate|chmod|chown|utimes))$/, []],
]

/**
 * The exports of node:fs that need no replacement. File streams need none because they call the functions in
 * `accesses`, which are replaced. `glob` needs none because it only reads.
 */
const unchanged = /^(create(Read|Write)Stream|glob|unwatchFile|promises|constants)$/
const writeFlags = fs.constants.O_WRONLY | fs.constants.O_RDWR | fs.constants.O_CREAT | fs.constants.O_TRUNC

/** The file descriptors that each actor has open. They are closed at the end of the run. */
const descriptors = new WeakMap<Actor, Set<number>>()

/**
 * Lets simulated processes read the real files, but redirects each write to the copy-on-write disk of the
 * writing process's instance.
 */
export function interceptFiles(patches: Patches): void {
  for (const target of [fs, fs.promises])
    for (const key of Object.keys(target)) {
      const name = key.replace(/Sync$/, '')
      if (!/^[a-z]/.test(name) || unchanged.test(name)) continue
      const access = accesses.find(([pattern]) => pattern.test(name))?.[1]
      const isSync = name !== key
      const handler: Handler = (actor, args, original) => {
        if (actor.program === null && isSync) return context.run(undefined, original, ...args)
        if (access === undefined) throw refuse(actor, `fs.${key}`, useFake)
        if (/^(writev?|writeFile|appendFile)$/.test(name) && (args[0] === 1 || args[0] === 2))
          return writeOutput(name, args)
        if (actor.isOver && isSync) throw new Error(`${actor.name} has exited`)
        const operation = new FileOperation(actor, name, access, args)
        if (isSync) return operation.callSync(original)
        return target === fs ? operation.callWithCallback(original) : operation.callWithPromise(original)
      }
      patches.replace(target, key, handler)
    }
}

/**
 * Redirects a write on file descriptor 1 or 2 to `process.stdout` or `process.stderr`, where the simulation
 * captures output. Loggers such as pino write to these descriptors directly.
 */
function writeOutput(name: string, args: unknown[]): number {
  const [descriptor, data, offset, length] = args
  let bytes = Buffer.concat([data as string].flat().map(chunk => Buffer.from(chunk)))
  if (name === 'write' && typeof data !== 'string' && typeof offset === 'number')
    bytes = bytes.subarray(offset, typeof length === 'number' ? offset + length : undefined)
  process[descriptor === 1 ? 'stdout' : 'stderr'].write(bytes)
  // Call back in the next tick, before any fault can kill the process. Otherwise, a logger that several
  // processes share could wait for the callback forever.
  const callback = args.at(-1)
  if (typeof callback === 'function') process.nextTick(callback, null, bytes.length, data)
  return bytes.length
}

/** One call of a node:fs function, whether it is synchronous, takes a callback or returns a promise. */
class FileOperation {
  readonly #actor: Actor
  readonly #name: string
  readonly #access: readonly Access[]
  readonly #args: unknown[]

  constructor(actor: Actor, name: string, access: readonly Access[], args: unknown[]) {
    this.#actor = actor
    this.#name = name
    this.#access = name === 'open' && opensForWriting(args[1]) ? ['write'] : access
    this.#args = args
    const path = this.#pathAt(0)
    if (access[0] === 'delete' && path !== null && context.run(undefined, () => actor.disk.isReal(path)))
      throw refuse(
        actor,
        `fs.${name} on the real file ${path}`,
        'A process may delete or rename only the files that it has created. Remove the file before the test, or give the program another path',
      )
  }

  callSync(original: Call): unknown {
    return context.run(undefined, () => this.#complete(original(...this.#prepare())))
  }

  callWithPromise(original: Call): Promise<unknown> {
    return this.#perform(async () => this.#complete(await original(...this.#prepare())))
  }

  callWithCallback(original: Call): void {
    // `close` is the only function whose callback is optional.
    const callback = typeof this.#args.at(-1) === 'function' ? (this.#args.pop() as Call) : null
    const work = async () => {
      const [error, ...results] = await new Promise<unknown[]>(resolve =>
        original(...this.#prepare(), (...outcome: unknown[]) => resolve(outcome)),
      )
      if (!error && results.length > 0) results[0] = this.#complete(results[0])
      return [error, ...results]
    }
    void this.#perform(work)
      .catch(error => [error])
      .then(outcome => this.#actor.enter(() => callback?.(...outcome)))
  }

  #perform<T>(work: () => T | Promise<T>): Promise<T> {
    return this.#actor.run.realWork.perform(this.#actor, work)
  }

  /**
   * Returns the path in the argument at `index`. Returns null if the argument needs no redirection: it is not
   * a path, or the caller is the test, which uses the real file system.
   */
  #pathAt(index: number): string | null {
    const path = this.#args[index]
    if (this.#actor.program === null || index >= this.#access.length) return null
    if (path instanceof URL) return fileURLToPath(path)
    if (typeof path !== 'string' && !Buffer.isBuffer(path)) return null
    const { cwd } = this.#actor
    return cwd === undefined || path === '' ? `${path}` : resolvePath(cwd, `${path}`)
  }

  /**
   * Returns the call's arguments, with each path redirected to the instance's copy-on-write disk where
   * needed.
   */
  #prepare(): unknown[] {
    const { disk } = this.#actor
    if (this.#name === 'close') descriptors.get(this.#actor)?.delete(this.#args[0] as number)
    return this.#args.map((arg, index) => {
      const path = this.#pathAt(index)
      if (path === null) return arg
      return this.#access[index] === 'read' ? disk.forReading(path) : disk.forWriting(path)
    })
  }

  /**
   * Hides the copy-on-write directory in a result: translates returned paths back, and adds the instance's
   * own files to directory listings. Also tracks opened files, to close them after the run.
   */
  #complete(result: unknown): unknown {
    const name = this.#name
    if (name === 'readdir') return this.#withOwnEntries(result as (string | fs.Dirent)[])
    if (typeof result === 'string' && /^(realpath|mkdir|mkdtemp)$/.test(name))
      return this.#actor.disk.visiblePath(result)
    if (name === 'open' && typeof result === 'number') this.#adoptDescriptor(result)
    else if (name === 'open') this.#adoptHandle(result as FileHandle)
    return result
  }

  #withOwnEntries(entries: (string | fs.Dirent)[]): unknown[] {
    const path = this.#pathAt(0)
    const copy = path === null ? null : this.#actor.disk.copyOf(path)
    if (copy === null) return entries
    const nameOf = (entry: string | fs.Dirent) => `${Object(entry).name ?? entry}`
    const listed = new Set(entries.map(nameOf))
    return [
      ...entries,
      ...fs.readdirSync(copy, this.#args[1] as null).filter(entry => !listed.has(nameOf(entry))),
    ]
  }

  #adoptDescriptor(descriptor: number): void {
    const actor = this.#actor
    if (actor.program === null) return
    const open = descriptors.get(actor) ?? new Set()
    descriptors.set(actor, open.add(descriptor))
    actor.run.cleanups.push(() => open.delete(descriptor) && fs.closeSync(descriptor))
  }

  #adoptHandle(handle: FileHandle): void {
    this.#actor.run.cleanups.push(handle.close.bind(handle))
    const methods = handle as unknown as Record<string, Call>
    for (const name of 'read readv readFile write writev writeFile appendFile truncate stat sync datasync'.split(
      ' ',
    )) {
      const method = methods[name]!
      methods[name] = (...args) => this.#perform(() => method.apply(handle, args))
    }
  }
}

function opensForWriting(flags: unknown): boolean {
  if (typeof flags === 'number') return (flags & writeFlags) !== 0
  return typeof flags === 'string' && /[wa+]/.test(flags)
}
