// Tells systemd when a server has started, and whether restarting a failed server can help.
import { readFile } from 'node:fs/promises'
import type { Clock } from '../clock.ts'
import { ConfigError } from '../config.ts'
import type { Log } from '../log.ts'
import { sleep } from '../retry.ts'
import { nodeClock } from './clock.ts'

const pollMs = 100
const resendMs = 1_000
/**
 * How many times to send the readiness notification if there is no way to check that systemd has received it.
 */
const maxUnconfirmedAttempts = 5
/** EX_CONFIG of sysexits.h, which `systemctl status` shows as CONFIG. */
const configExitCode = 78

/**
 * Returns the exit code for a fatal error. The default is 1, as with Apache's servers, because scripts rely
 * on that code. Vivarium's systemd units set VIVARIUM_SYSEXITS to get a distinct code for configuration
 * errors, so that systemd does not restart the server in vain.
 */
export function exitCodeFor(error: Error, env: NodeJS.ProcessEnv): number {
  const needsOperator = error instanceof ConfigError ? !error.isTransient : error.name === 'LogDirectoryError'
  return needsOperator && env.VIVARIUM_SYSEXITS === 'true' ? configExitCode : 1
}

/**
 * Notifies systemd (`Type=notify`) when the server is ready, which lets `systemctl start` return. After
 * `timeoutMs`, the notification is sent even if the server is not ready, because the server may be waiting
 * for peers that a script starts only after `systemctl start` has returned.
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
  /**
   * Whether systemd is still waiting for this process's readiness notification; null if that cannot be
   * determined.
   */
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
  // Run `systemd-notify`, because the notification needs a Unix datagram socket, which Node does not support.
  sendReady: () => outputOf('systemd-notify', ['--ready']),
  async isActivating() {
    try {
      const cgroups = await readFile('/proc/self/cgroup', 'utf8')
      // Exclude user units (below `user@`), because the system-wide service manager cannot report their
      // state.
      const unit = /^(?!.*\/user@).*\/([^/\n]+\.service)$/m.exec(cgroups)?.[1]
      if (unit === undefined) return null
      const state = await outputOf('systemctl', ['show', '--property=ActiveState', unit])
      return state.trim() === 'ActiveState=activating'
    } catch {
      // Without D-Bus, `systemctl` fails for unprivileged users. Returning null makes the caller send the
      // notification several times instead.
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
