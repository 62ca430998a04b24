import type { Log } from '../log.ts'
import { sleep } from '../retry.ts'
import { nodeClock } from './clock.ts'

const pollMs = 100

/**
 * Under a unit with `Type=notify`, lets `systemctl start` return when the server is ready. It also returns after `timeoutMs`, because
 * the server may be waiting for peers that the same script starts later.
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
  // Node has no Unix datagram sockets.
  process.getBuiltinModule('node:child_process').execFile('systemd-notify', ['--ready'], error => {
    if (error !== null) log.warn(`Could not notify systemd: ${error.message}`)
  })
}
