import { HelperThread } from './helper-thread.ts'

/** An error as it comes from the thread: messages between threads keep only the text of an Error. */
type Failure = Pick<NodeJS.ErrnoException, 'message' | 'code' | 'errno' | 'syscall'>

/** Runs in the worker thread, so it must not refer to anything outside this function. */
function serveSyncs(): void {
  const { parentPort } = process.getBuiltinModule('node:worker_threads')
  const { fdatasyncSync } = process.getBuiltinModule('node:fs')
  parentPort!.on('message', (descriptor: number) => {
    try {
      fdatasyncSync(descriptor)
      parentPort!.postMessage([null])
    } catch (error) {
      const { message, code, errno, syscall } = error as NodeJS.ErrnoException
      parentPort!.postMessage([{ message, code, errno, syscall }])
    }
  })
  parentPort!.postMessage('ready')
}

let thread: HelperThread<Failure | null> | null = null

/**
 * Resolves when what was written to an open file survives a power loss. The file must stay open until then. Returns null while the
 * thread starts, and if it cannot.
 *
 * Node runs all file I/O in a small pool of threads, and syncing a large file can take seconds. Without a dedicated thread, a few
 * such syncs would block every other read and write.
 */
export function syncInThread(descriptor: number): Promise<void> | null {
  if (thread === null || thread.isRetired) thread = new HelperThread('sync', serveSyncs)
  if (!thread.isReady) return null
  thread.worker.postMessage(descriptor)
  return thread.expect().then(failure => {
    if (failure !== null) throw Object.assign(new Error(failure.message), failure)
  })
}
