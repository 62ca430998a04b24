// Tells systemd when a server has started, and whether restarting a failed server can help.
import { readFile } from 'node:fs/promises'
import type { Clock } from '../clock.ts'
import { ConfigError } from '../config.ts'
import type { Log } from '../log.ts'
import { sleep } from '../retry.ts'
import { nodeClock } from './clock.ts'

const pollMs = 100
const resendMs = 1_000
/** The number of notifications to send if systemd cannot be asked whether a notification has arrived. */
const maxUnconfirmedAttempts = 5
/** EX_CONFIG of sysexits.h, which `systemctl status` shows as CONFIG. */
const configExitCode = 78

/**
 * Returns the exit code for a fatal error. Apache's servers exit with 1 after a wrong setting, and scripts
 * rely on that. Our units opt in to a separate code, which they list in `RestartPreventExitStatus=`.
 */
export function exitCodeFor(error: Error, env: NodeJS.ProcessEnv): number {
  const needsOperator = error instanceof ConfigError ? !error.isTransient : error.name === 'LogDirectoryError'
  return needsOperator && env.VIVARIUM_SYSEXITS === 'true' ? configExitCode : 1
}

/**
 * Under a unit with `Type=notify`, lets `systemctl start` return when the server is ready. It also returns
 * after `timeoutMs`, because the server may be waiting for peers that the same script starts later.
 */
export async function notifySystemd(
  notReadyBecause: () => readonly string[],
  timeoutMs: number,
  log: Log,
): Promise<void> {
  if (process.env.NOTIFY_SOCKET === undefined) return
  for (let waitedMs = 0; waitedMs < timeoutMs && notReadyBecause().length > 0; waitedMs += pollMs)
    await sleep(nodeClock, pollMs)
  for (const reason of notReadyBecause())
    log.warn(`Reporting the start to systemd before the server is ready: ${reason}`)
  await notifyUntilReceived(systemd, nodeClock, log)
}

export interface ServiceManager {
  sendReady(): Promise<unknown>
  /** Whether the unit of this process still waits for the notification; null if that cannot be determined. */
  isActivating(): Promise<boolean | null>
}

/**
 * Repeats the notification until systemd has received it. Before version 246, `systemd-notify` may exit
 * before systemd has looked up the sender's unit, and systemd then discards the message.
 */
export async function notifyUntilReceived(manager: ServiceManager, clock: Clock, log: Log): Promise<void> {
  let hasWarned = false
  for (let attempt = 1; ; attempt++) {
    try {
      await manager.sendReady()
    } catch (error) {
      if (!hasWarned) log.warn(`Could not notify systemd, retrying: ${(error as Error).message}`)
      hasWarned = true
    }
    await sleep(clock, resendMs)
    const isActivating = await manager.isActivating()
    if (isActivating === false) return
    if (isActivating === null && attempt >= maxUnconfirmedAttempts) return
  }
}

const systemd: ServiceManager = {
  // Node has no Unix datagram sockets.
  sendReady: () => outputOf('systemd-notify', ['--ready']),
  async isActivating() {
    try {
      const cgroups = await readFile('/proc/self/cgroup', 'utf8')
      // The system's manager does not know the units of a user's manager.
      const unit = /^(?!.*\/user@).*\/([^/\n]+\.service)$/m.exec(cgroups)?.[1]
      if (unit === undefined) return null
      const state = await outputOf('systemctl', ['show', '--property=ActiveState', unit])
      return state.trim() === 'ActiveState=activating'
    } catch {
      // A machine without D-Bus does not answer unprivileged users. The caller then notifies several times.
      return null
    }
  },
}

function outputOf(program: string, args: readonly string[]): Promise<string> {
  const { execFile } = process.getBuiltinModule('node:child_process')
  return new Promise((resolve, reject) => {
    execFile(program, args, (error, stdout) => (error === null ? resolve(stdout) : reject(error)))
  })
}
