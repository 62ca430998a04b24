import { type MessagePort, Worker } from 'node:worker_threads'
import { background, type Clock, type Disk } from '@vivarium/platform'
import { isBug } from '@vivarium/platform/internal/base'
import { type Compact, type CompactedGroup, type CompactionJob, compactInline } from './compaction.ts'

/** An idle thread exits after this time, to free its memory. */
const idleMs = 30_000

type FromThread =
  | { kind: 'group'; group: CompactedGroup }
  | { kind: 'done'; cleanedTo: number }
  | { kind: 'failed'; error: Error }

/**
 * Runs compactions in worker threads. `program` is the threads' entry file, and must call `serveCompactions`.
 */
export function compactInThreads(program: URL): Compact {
  const idle: { thread: Worker; timer: NodeJS.Timeout }[] = []
  return async (job, replace, signal) => {
    signal.throwIfAborted()
    const waiting = idle.pop()
    if (waiting !== undefined) clearTimeout(waiting.timer)
    const thread = waiting?.thread ?? new Worker(program)
    try {
      const cleanedTo = await exchange(thread, job, replace, signal)
      const timer = setTimeout(() => {
        idle.splice(0, idle.length, ...idle.filter(each => each.thread !== thread))
        background(thread.terminate(), () => {})
      }, idleMs)
      timer.unref()
      thread.unref()
      idle.push({ thread, timer })
      return cleanedTo
    } catch (error) {
      await thread.terminate()
      throw error
    }
  }
}

function exchange(
  thread: Worker,
  job: CompactionJob,
  replace: (group: CompactedGroup) => Promise<void>,
  signal: AbortSignal,
): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>()
  const onAbort = () => reject(signal.reason)
  const onMessage = (message: FromThread) => {
    if (message.kind === 'group') replace(message.group).then(() => thread.postMessage('replaced'), reject)
    else if (message.kind === 'done') resolve(message.cleanedTo)
    else reject(message.error)
  }
  const onExit = () => reject(new Error('the compaction thread exited'))
  signal.addEventListener('abort', onAbort)
  thread.on('message', onMessage).on('error', reject).on('exit', onExit)
  thread.ref()
  thread.postMessage(job)
  return promise.finally(() => {
    signal.removeEventListener('abort', onAbort)
    thread.off('message', onMessage).off('error', reject).off('exit', onExit)
  })
}

/** Runs in the thread: runs the jobs that arrive on `port`, one at a time. */
export function serveCompactions(port: MessagePort, disk: Disk, clock: Clock): void {
  const compact = compactInline(disk, clock)
  const neverAborted = new AbortController().signal
  let onReplaced = () => {}
  const replace = (group: CompactedGroup) =>
    new Promise<void>(resolve => {
      onReplaced = resolve
      port.postMessage({ kind: 'group', group } satisfies FromThread)
    })
  port.on('message', (message: CompactionJob | 'replaced') => {
    if (message === 'replaced') return onReplaced()
    const tell = (answer: FromThread) => port.postMessage(answer)
    compact(message, replace, neverAborted).then(
      cleanedTo => tell({ kind: 'done', cleanedTo }),
      (error: Error) => tell({ kind: 'failed', error: copyable(error) }),
    )
  })
}

/** A message between threads keeps only the built-in types of errors. A bug must arrive as one of them. */
function copyable(error: Error): Error {
  if (!isBug(error)) return new Error(error.message)
  return Object.assign(new TypeError(error.message), { stack: error.stack ?? '' })
}
