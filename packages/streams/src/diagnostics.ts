import { channel } from 'node:diagnostics_channel'
import type { StartOptions, StreamsEvent } from './runtime/options.ts'

/** Progress of a task. Counts begin when an instance takes over the task. */
export interface TaskProgress {
  /** Sub-topology and partition, such as `0_3`. */
  task: string
  processed: number
  /** Records dropped because they were late, from the future, or lacked a key or value. */
  dropped: number
  /** Records known to wait in its input topics. */
  lag: number
  /** Largest timestamp seen; −1 at first. */
  streamTimeMs: number
}

/** An instance has committed offsets, state and results. */
export interface CommitReport {
  applicationId: string
  ms: number
  tasks: TaskProgress[]
}

const prefix = 'vivarium:streams'

/** Channels on which programs can follow applications. Without subscribers they cost nothing. */
export const diagnostics = {
  event: channel<{ applicationId: string; event: StreamsEvent }>(`${prefix}:event`),
  commit: channel<CommitReport>(`${prefix}:commit`),
}

/** Passes an event to the program. A warning that nobody listens for is logged. */
export function report(applicationId: string, event: StreamsEvent, { onEvent, logger }: StartOptions): void {
  onEvent?.(event)
  diagnostics.event.publish({ applicationId, event })
  if (event.type !== 'warning' || onEvent !== undefined || logger === false) return
  const message = `stream application ${applicationId}: ${event.message}`
  if (logger !== undefined) logger.warn(message)
  else if (!diagnostics.event.hasSubscribers) process.emitWarning(message, 'StreamsWarning')
}
