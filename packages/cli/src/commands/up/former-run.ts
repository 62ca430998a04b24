import { setTimeout as sleep } from 'node:timers/promises'
import { processesLeftBehind } from '../../local-cluster/cluster-file.ts'

const pollMs = 200
const timeoutMs = 60_000

/**
 * Waits until the processes that a killed supervisor has left behind have exited. These processes shut down
 * on their own, but hold their ports and directories until they exit. Gives up if no process exits for a
 * minute.
 */
export async function awaitFormerRun(dataDirectory: string, say: (text: string) => void): Promise<void> {
  let count = Number.POSITIVE_INFINITY
  let changedMs = performance.now()
  for (;;) {
    const names = processesLeftBehind(dataDirectory)
    if (names.length === 0) return
    if (names.length < count) {
      say(`Waiting for processes of the previous run, which are still shutting down: ${names.join(', ')} …`)
      count = names.length
      changedMs = performance.now()
    }
    if (performance.now() - changedMs > timeoutMs) return
    await sleep(pollMs)
  }
}
