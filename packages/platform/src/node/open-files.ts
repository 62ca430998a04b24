import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import type { Log } from '../log.ts'
import { maxOpenFiles } from './process-metrics.ts'

const checkMs = 500
/**
 * A shortage of file descriptors is still reported for this long after it has ended, because no health check
 * can connect during the shortage.
 */
const rememberMs = 60_000

/**
 * Logs a message when the process runs out of file descriptors, because Node then closes new connections
 * silently. Returns a function that reports a current or recent shortage to health checks.
 */
export function watchOpenFiles(log: Log): () => string[] {
  const advice =
    `The process has reached its limit of ${maxOpenFiles() || 'allowed'} open files, so it cannot open files or accept connections. ` +
    'Fix: raise the limit (ulimit -n, or LimitNOFILE under systemd), or look for a client that leaks connections'
  let reachedMs = Number.NEGATIVE_INFINITY
  const problems = () => (performance.now() - reachedMs < rememberMs ? [advice] : [])
  const check = () => {
    try {
      closeSync(openSync(devNull, 'r'))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EMFILE') return
      if (problems().length === 0) log.error(advice)
      reachedMs = performance.now()
    }
  }
  setInterval(check, checkMs).unref()
  process.prependListener('exit', check)
  return problems
}
