import { Semaphore } from '../semaphore.ts'

/** Returns a function that runs slow tasks in at most this fraction of Node's thread pool, so that threads are left for writes. */
export function shareOfThreadPool(fraction: number): Semaphore['run'] {
  let threads: Semaphore | undefined
  return task => {
    // A program may set the size until its first file operation.
    threads ??= new Semaphore(Math.ceil(fraction * Math.max(1, Number(process.env.UV_THREADPOOL_SIZE) || 4)))
    return threads.run(task)
  }
}
