// Tells whether the process ids in `cluster.json` still mean what they meant. After a kill or a reboot, other programs get them.
import { closeSync, existsSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { isLocked } from '@vivarium/platform/internal'
import { nodeDisk } from '@vivarium/platform/node'

const lockOf = (dataDirectory: string, pid: number) => join(dataDirectory, `.supervisor-${pid}`)

/** Locks a file that is named after this process, until it exits. Call it only while no other supervisor can use the directory. */
export async function becomeSupervisor(dataDirectory: string): Promise<void> {
  for (const name of readdirSync(dataDirectory))
    if (/^\.supervisor-\d+$/.test(name)) rmSync(join(dataDirectory, name), { force: true })
  const lock = lockOf(dataDirectory, process.pid)
  // A user who can read the file could lock it later.
  closeSync(openSync(lock, 'a', 0o600))
  await nodeDisk.lock(lock)
}

/** Whether this process is the supervisor of the directory. */
export function isSupervisor(dataDirectory: string, pid: number): boolean {
  const access = accessTo(pid)
  if (access === 'none') return false
  const isHolder = isLocked(lockOf(dataDirectory, pid))
  if (isHolder !== null) return isHolder
  // The supervisor is another user's, or of a version without that lock. Without /proc, trust only an id that we cannot signal anyway.
  if (!existsSync('/proc/self')) return access === 'denied'
  const command = commandOf(pid)
  return command.includes('up') && command.some(word => /vivarium|\/(cli\.mjs|main\.ts|bin\.js)$/.test(word))
}

export function exists(pid: number): boolean {
  return accessTo(pid) !== 'none'
}

function accessTo(pid: number): 'granted' | 'denied' | 'none' {
  // These numbers would address groups of processes.
  if (!Number.isInteger(pid) || pid < 1) return 'none'
  try {
    process.kill(pid, 0)
    return 'granted'
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ESRCH') return 'none'
    if (code === 'EPERM') return 'denied'
    throw error
  }
}

/** The command line that started a process, as words; empty if the process has exited, and without /proc. */
export function commandOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return []
    throw error
  }
}
