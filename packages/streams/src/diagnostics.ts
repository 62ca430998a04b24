import { channel } from 'node:diagnostics_channel'
import type { StartOptions, StreamsEvent } from './runtime/options.ts'

/** How far event time has advanced in all inputs of a task, and the input that holds it back. */
export interface TaskWatermark {
  /** The watermark; −1 until every input has one. */
  readonly timeMs: number
  /** The topic of the input with the lowest watermark. */
  readonly topic: string
  readonly partition: number
  /** If that input is a repartition topic, the slowest of the tasks that write to it. */
  readonly upstreamTask: string | null
}

/** Progress of a task. Counts restart when the task is assigned to an instance. */
export interface TaskProgress {
  /** Sub-topology and partition, such as `0_3`. */
  task: string
  processed: number
  /** Records dropped because they were late, from the future, or lacked a key or value. */
  dropped: number
  /** Consumer lag: known unprocessed records in its input topics. */
  lag: number
  /** Stream time: the largest timestamp seen; −1 initially. */
  streamTimeMs: number
  /** Null if no step depends on the task's event time, or an instance does not support watermarks. */
  watermark?: TaskWatermark | null
}

/** Published when an instance has committed offsets, state and output. */
export interface CommitReport {
  applicationId: string
  ms: number
  tasks: TaskProgress[]
}

const prefix = 'vivarium:streams'

/** The `diagnostics_channel` channels for monitoring applications. Without subscribers they cost nothing. */
export const diagnostics = {
  event: channel<{ applicationId: string; event: StreamsEvent }>(`${prefix}:event`),
  commit: channel<CommitReport>(`${prefix}:commit`),
}

/** Delivers an event to the program. A warning is logged if there is no listener. */
export function report(applicationId: string, event: StreamsEvent, { onEvent, logger }: StartOptions): void {
  onEvent?.(event)
  diagnostics.event.publish({ applicationId, event })
  if (event.type !== 'warning' || onEvent !== undefined || logger === false) return
  const message = `stream application ${applicationId}: ${event.message}`
  if (logger !== undefined) logger.warn(message)
  else if (!diagnostics.event.hasSubscribers) process.emitWarning(message, 'StreamsWarning')
}
