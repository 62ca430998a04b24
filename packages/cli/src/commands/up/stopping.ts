import type { ChildProcess } from 'node:child_process'
import { within } from '@vivarium/platform/internal/base'
import { nodeClock } from '@vivarium/platform/node'
import { isSuspended } from '../../process-list.ts'
import type { PlannedProcess } from './plan/planned.ts'

export interface StopOptions {
  /** A process is killed when it has made no progress for this time. */
  timeoutMs: number
  /**
   * Returns the progress text of a process that is shutting down, or null if the process reports none. The
   * process is considered to make progress whenever this text changes.
   */
  progressOf(process: PlannedProcess): Promise<string | null>
  /** Called every few seconds with the newest text of a process that is slow to stop. */
  onProgress(process: PlannedProcess, progress: string): void
}

/** How a process exited after it was asked to stop. */
export interface Stopped {
  name: string
  role: PlannedProcess['role']
  /** False if it was killed or failed, so that its next startup needs recovery. */
  isGraceful: boolean
  how: string
}

const askEveryMs = 500
/** A process that exits sooner is not worth a message. */
const quietMs = 2_000
const reportEveryMs = 10_000

/** Asks a process for a graceful shutdown, and waits as long as it makes progress. */
export async function stopProcess(
  planned: PlannedProcess,
  handle: ChildProcess,
  { timeoutMs, progressOf, onProgress }: StopOptions,
): Promise<Stopped> {
  const ended = Promise.withResolvers<string>()
  const end = () => ended.resolve(handle.signalCode ?? `exit code ${handle.exitCode}`)
  if (handle.exitCode !== null || handle.signalCode !== null) end()
  else handle.once('exit', end)
  // The request to stop: see child-guard.ts.
  if (handle.connected) handle.disconnect()
  // Resume the process if it is suspended, because otherwise it would never handle the shutdown request.
  if (handle.pid !== undefined && isSuspended(handle.pid)) handle.kill('SIGCONT')
  let how: string | null = null
  let known = ''
  let newestMs = performance.now()
  let nextReportMs = newestMs + quietMs
  while (how === null) {
    how = (await within(nodeClock, askEveryMs, ended.promise)) ?? null
    if (how !== null) break
    const progress = await Promise.race([ended.promise.then(() => null), progressOf(planned)])
    if (progress !== null && progress !== known) {
      known = progress
      newestMs = performance.now()
      if (newestMs > nextReportMs) {
        nextReportMs = newestMs + reportEveryMs
        onProgress(planned, progress)
      }
    }
    if (performance.now() - newestMs <= timeoutMs) continue
    handle.kill('SIGKILL')
    await ended.promise
    how = `killed after ${timeoutMs / 1000} s without progress`
  }
  const { name, role } = planned
  // A SIGTERM from elsewhere ends only a process that has not opened its data yet.
  return { name, role, isGraceful: handle.exitCode === 0 || handle.signalCode === 'SIGTERM', how }
}

/** Returns the last message, which says whether the next startup has to check the data. */
export function stoppedMessage(killed: readonly Stopped[]): string {
  const checked = killed.filter(({ role }) => role === 'broker' || role === 'server')
  if (checked.length === 0) return 'Stopped. Your data is kept for the next start.'
  const ends = checked.map(({ name, how }) => `${name} (${how})`).join(', ')
  return `Stopped, but not gracefully: ${ends}. Your data is kept. The next start checks it first, which takes longer.`
}
