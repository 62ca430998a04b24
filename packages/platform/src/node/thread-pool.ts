import { Semaphore } from '../semaphore.ts'

/** Returns a function that runs slow tasks in at most this fraction of Node's thread pool, so that threads are left for writes. */
export function shareOfThreadPool(fraction: number): Semaphore['run'] {
  const size = Math.max(1, Number(process.env.UV_THREADPOOL_SIZE) || 4)
  const threads = new Semaphore(Math.ceil(fraction * size))
  return task => threads.run(task)
}
