// Inspects processes through /proc on Linux, because minimal Linux systems have no `ps`. On other Unix
// systems, uses `ps`, which they always have.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'

const hasProc = () => existsSync('/proc/self/cmdline')

/** This user's processes with their command lines. */
export function ownProcesses(): { pid: number; line: string }[] {
  const uid = process.getuid!()
  if (!hasProc()) {
    const text = execFileSync('ps', ['-ww', '-u', String(uid), '-o', 'pid=,args='], { encoding: 'utf8' })
    return [...text.matchAll(/^\s*(\d+) (.*)$/gm)].map(([, pid, line]) => ({ pid: Number(pid), line: line! }))
  }
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger)
  return pids
    .filter(pid => readProc(pid, 'status').includes(`\nUid:\t${uid}\t`))
    .map(pid => ({ pid, line: commandLineOf(pid) ?? '' }))
}

/** The command line of any user's process; null if the process has exited. */
export function commandLineOf(pid: number): string | null {
  const line = hasProc()
    ? readProc(pid, 'cmdline').replaceAll('\0', ' ')
    : spawnSync('ps', ['-ww', '-p', String(pid), '-o', 'args='], { encoding: 'utf8' }).stdout
  return line?.trim() || null
}

/**
 * Whether a process is stopped, as it is after Ctrl-Z or SIGSTOP. Such a process handles no signal until it
 * is continued.
 */
export function isSuspended(pid: number): boolean {
  if (hasProc()) return /^State:\tT/m.test(readProc(pid, 'status'))
  if (process.platform === 'win32') return false
  const { stdout } = spawnSync('ps', ['-p', String(pid), '-o', 'state='], { encoding: 'utf8' })
  return /^\s*T/.test(stdout ?? '')
}

/**
 * Reads a file of a process in /proc. Returns an empty string if the process has exited, if it is hidden from
 * this user, or if the system has no /proc.
 */
export function readProc(pid: number, name: 'cmdline' | 'status' | 'environ'): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8')
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(code)) return ''
    throw error
  }
}

/** Splits the words of the form `name=value`, as in an environment, and drops all other words. */
export function assignments(words: readonly string[]): [name: string, value: string][] {
  return words
    .filter(word => word.includes('='))
    .map(word => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)])
}
