import type { Worker } from 'node:worker_threads'

/** An idle thread exits after this time, to free its memory. */
const idleMs = 30_000

/** An error as it comes from the thread: messages between threads keep only the text of an Error. */
type Failure = Pick<NodeJS.ErrnoException, 'message' | 'code' | 'errno' | 'syscall'>

interface Waiter {
  resolve: () => void
  reject: (error: Error) => void
}

/** A thread that syncs one file after another. */
class SyncThread {
  readonly #thread: Worker
  readonly #idle: NodeJS.Timeout
  /** Oldest first. Results arrive in the same order. */
  #waiting: Waiter[] = []
  hasStarted = false
  hasEnded = false

  constructor() {
    // The thread gets the text of the function, so that this works from the sources and from a bundle.
    const threads = process.getBuiltinModule('node:worker_threads')
    this.#thread = new threads.Worker(`(${serveSyncs})()`, { eval: true, execArgv: [] })
    this.#thread.unref()
    this.#thread.on('message', (failure: Failure | null | 'ready') => {
      if (failure === 'ready') {
        this.hasStarted = true
        return
      }
      const { resolve, reject } = this.#waiting.shift()!
      if (this.#waiting.length === 0) this.#thread.unref()
      if (failure === null) resolve()
      else reject(Object.assign(new Error(failure.message), failure))
    })
    this.#thread.on('error', (error: Error) => this.#end(error))
    this.#thread.on('exit', () => this.#end(new Error('the thread that syncs files has exited')))
    this.#idle = setTimeout(() => {
      if (this.#waiting.length > 0) return void this.#idle.refresh()
      this.hasEnded = true
      void this.#thread.terminate()
    }, idleMs).unref()
  }

  sync(descriptor: number): Promise<void> {
    this.#idle.refresh()
    this.#thread.ref()
    this.#thread.postMessage(descriptor)
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }))
  }

  #end(error: Error): void {
    this.hasEnded = true
    clearTimeout(this.#idle)
    const waiting = this.#waiting
    this.#waiting = []
    for (const { reject } of waiting) reject(error)
  }
}

/** Runs in the worker thread, so it must not refer to anything outside this function. */
function serveSyncs(): void {
  const { parentPort } = process.getBuiltinModule('node:worker_threads')
  const { fdatasyncSync } = process.getBuiltinModule('node:fs')
  parentPort!.on('message', (descriptor: number) => {
    try {
      fdatasyncSync(descriptor)
      parentPort!.postMessage(null)
    } catch (error) {
      const { message, code, errno, syscall } = error as NodeJS.ErrnoException
      parentPort!.postMessage({ message, code, errno, syscall })
    }
  })
  parentPort!.postMessage('ready')
}

let thread: SyncThread | null = null

/**
 * Resolves when what was written to an open file survives a power loss. The file must stay open until then. Returns null while the
 * thread starts, and if it cannot.
 *
 * Node runs all file I/O in a pool of four threads, and syncing a large file can take seconds. Without a dedicated thread, a few
 * such syncs would block every other read and write.
 */
export function syncInThread(descriptor: number): Promise<void> | null {
  // If a thread could not start, do not try again.
  if (thread === null || (thread.hasEnded && thread.hasStarted)) thread = new SyncThread()
  return thread.hasStarted && !thread.hasEnded ? thread.sync(descriptor) : null
}
