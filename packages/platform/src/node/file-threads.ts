import type { Worker } from 'node:worker_threads'
import { directoryMode, fileMode } from '../base/file-modes.ts'

const maxThreads = 4
/** An idle thread exits after this time, to free its memory. */
const idleMs = 30_000
/** At exit, a call that has run for this long is considered hung. */
const hangingMs = 1_000

/** Runs in a worker thread, so it must not refer to anything outside this function. */
function serveFiles(modes: { file: number; directory: number }) {
  const { parentPort } = process.getBuiltinModule('node:worker_threads')
  const fs = process.getBuiltinModule('node:fs')
  const orNull = <T>(task: () => T): T | null => {
    try {
      return task()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
      throw error
    }
  }
  const operations = {
    open: (path: string, flags: number) => fs.openSync(path, flags, modes.file),
    close: (descriptor: number) => fs.closeSync(descriptor),
    sync: (descriptor: number) => fs.fdatasyncSync(descriptor),
    size: (descriptor: number) => fs.fstatSync(descriptor).size,
    truncate: (descriptor: number, sizeBytes: number) => fs.ftruncateSync(descriptor, sizeBytes),
    write: (descriptor: number, bytes: Uint8Array, position: number) => {
      for (let at = 0; at < bytes.length; )
        at += fs.writeSync(descriptor, bytes, at, bytes.length - at, position + at)
    },
    read: (descriptor: number, length: number, position: number) => {
      const bytes = new Uint8Array(length)
      let filled = 0
      for (let count = -1; count !== 0 && filled < length; filled += count)
        count = fs.readSync(descriptor, bytes, filled, length - filled, position + filled)
      return bytes.subarray(0, filled)
    },
    rename: (from: string, to: string) => fs.renameSync(from, to),
    remove: (path: string) => void orNull(() => fs.unlinkSync(path)),
    makeDirectory: (path: string) => void fs.mkdirSync(path, { recursive: true, mode: modes.directory }),
    list: (path: string) => orNull(() => fs.readdirSync(path).sort()),
    stat: (path: string) =>
      orNull(() => {
        const found = fs.statSync(path)
        return { sizeBytes: found.size, modifiedMs: found.mtimeMs, isDirectory: found.isDirectory() }
      }),
    syncDirectory: (path: string) => {
      const descriptor = fs.openSync(path, 'r')
      try {
        fs.fsyncSync(descriptor)
      } finally {
        fs.closeSync(descriptor)
      }
    },
  }
  parentPort!.on('message', ([name, ...args]: [keyof typeof operations, ...unknown[]]) => {
    try {
      const value = (operations[name] as (...args: unknown[]) => unknown)(...args)
      parentPort!.postMessage({ value }, value instanceof Uint8Array ? [value.buffer as ArrayBuffer] : [])
    } catch (error) {
      // Messages between threads keep only the text of an Error.
      const { message, code, errno, syscall } = error as NodeJS.ErrnoException
      parentPort!.postMessage({ failure: { message, code, errno, syscall } })
    }
  })
  return operations
}

type Operations = ReturnType<typeof serveFiles>
type Failure = Pick<NodeJS.ErrnoException, 'message' | 'code'>
type Answer = { value?: unknown; failure?: Failure }

interface Call {
  readonly message: readonly [name: keyof Operations, ...args: unknown[]]
  readonly answer: (answer: Answer) => void
}

interface Thread {
  readonly worker: Worker
  readonly idleTimer: NodeJS.Timeout
  call: Call | null
  startedMs: number
}

/**
 * A small pool of threads for blocking file system calls. A call that times out keeps its thread until the
 * system call returns.
 */
export class FileThreads {
  readonly #timeoutMs: number
  readonly #threads = new Set<Thread>()
  /** Oldest first. Calls leave it when they time out. */
  readonly #queue = new Set<Call>()

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /** `path` is for error messages. */
  call<Name extends keyof Operations>(
    path: string,
    name: Name,
    ...args: Parameters<Operations[Name]>
  ): Promise<ReturnType<Operations[Name]>> {
    return new Promise((resolve, reject) => {
      const fail = (failure: Failure) => reject(Object.assign(new Error(failure.message), failure, { path }))
      let isLate = false
      const timer = setTimeout(() => {
        isLate = true
        if (name !== 'close') this.#queue.delete(call)
        const message = `ETIMEDOUT: the file system has not responded for ${this.#timeoutMs} ms, ${name} '${path}'`
        fail({ message, code: 'ETIMEDOUT' })
      }, this.#timeoutMs)
      const call: Call = {
        message: [name, ...args],
        answer: ({ value, failure }) => {
          clearTimeout(timer)
          if (failure !== undefined) fail(failure)
          else if (!isLate) resolve(value as ReturnType<Operations[Name]>)
          // Nobody else knows this descriptor.
          else if (name === 'open') this.#queue.add({ message: ['close', value], answer: () => {} })
        },
      }
      this.#queue.add(call)
      this.#dispatch()
    })
  }

  #dispatch(): void {
    for (const call of this.#queue) {
      if (this.#mustWait(call)) continue
      const thread = [...this.#threads].find(candidate => candidate.call === null) ?? this.#startThread()
      if (thread === null) return
      this.#queue.delete(call)
      thread.call = call
      thread.startedMs = performance.now()
      thread.worker.postMessage(call.message)
    }
  }

  /**
   * Whether a `close` call must wait, because a timed-out call still uses the same descriptor. If the
   * descriptor were closed and its number reused, the timed-out call could access a different file.
   */
  #mustWait({ message: [name, descriptor] }: Call): boolean {
    return name === 'close' && [...this.#threads].some(({ call }) => call?.message[1] === descriptor)
  }

  #startThread(): Thread | null {
    if (this.#threads.size === maxThreads) return null
    // Pass the function's source text to the thread, so that this works both from the sources and from a
    // bundle. `trackUnmanagedFds` is off because the descriptors belong to the process, and must outlive the
    // thread.
    const { Worker } = process.getBuiltinModule('node:worker_threads')
    const modes = JSON.stringify({ file: fileMode, directory: directoryMode })
    const worker = new Worker(`(${serveFiles})(${modes})`, {
      eval: true,
      execArgv: [],
      trackUnmanagedFds: false,
    })
    // Node waits for its threads before it exits, and only a signal terminates one that hangs in the kernel.
    const killIfHanging = () => {
      if (thread.call !== null && performance.now() - thread.startedMs > hangingMs)
        process.kill(process.pid, 'SIGKILL')
    }
    const retire = () => {
      this.#threads.delete(thread)
      process.off('exit', killIfHanging)
      void worker.terminate()
    }
    const settle = (answer: Answer) => {
      const { call } = thread
      thread.call = null
      thread.idleTimer.refresh()
      call?.answer(answer)
      this.#dispatch()
    }
    const idleTimer = setTimeout(() => thread.call === null && retire(), idleMs).unref()
    const thread: Thread = { worker, idleTimer, call: null, startedMs: 0 }
    worker.on('message', settle).on('error', ({ message }: Error) => {
      retire()
      settle({ failure: { message } })
    })
    // The timer of a pending call keeps the process alive.
    worker.unref()
    process.on('exit', killIfHanging)
    this.#threads.add(thread)
    return thread
  }
}
