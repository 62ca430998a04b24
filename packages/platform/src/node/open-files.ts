import { subscribe } from 'node:diagnostics_channel'
import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import type { Log } from '../log.ts'
import { maxOpenFiles } from './process-metrics.ts'

/** How often to look for a shortage of file descriptors that has another cause, such as open files. */
const checkMs = 5_000
/**
 * How long health checks keep reporting a shortage of file descriptors after the shortage has ended. During
 * the shortage itself, no health check can connect to see the report.
 */
const rememberMs = 60_000

/**
 * Logs a message when the process runs out of file descriptors, because Node then closes new connections
 * silently. Returns a function that reports a current or recent shortage to health checks.
 *
 * This function looks for a shortage after every accepted connection. Even a brief burst of connections is
 * therefore reported, without frequent polling.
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
  subscribe('net.server.socket', check)
  setInterval(check, checkMs).unref()
  process.prependListener('exit', check)
  return problems
}
