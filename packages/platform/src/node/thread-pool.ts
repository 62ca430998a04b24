import { Semaphore } from '../semaphore.ts'

/**
 * Returns a function that runs slow tasks in at most this fraction of Node's thread pool, so that threads are
 * left for writes.
 */
export function shareOfThreadPool(fraction: number): Semaphore['run'] {
  const size = Math.max(1, Number(process.env.UV_THREADPOOL_SIZE) || 4)
  const threads = new Semaphore(Math.ceil(fraction * size))
  return task => threads.run(task)
}

/**
 * Returns the environment in which to start a server. A broker gets a larger thread pool, because slow fsyncs
 * could occupy all four of Node's default threads and block appends. The size is set in the environment
 * because a process cannot reliably resize its own pool.
 */
export function serverEnvironment(name: string, env = process.env): NodeJS.ProcessEnv {
  return name === 'broker' ? { ...env, UV_THREADPOOL_SIZE: env.UV_THREADPOOL_SIZE || '16' } : env
}
