import { channel } from 'node:diagnostics_channel'
import { stackWithCauses } from '@vivarium/kafka-client/internal'
import { clearProgress, showProgress } from './runtime/bounded/progress-line.ts'
import type { StartOptions, StreamsEvent } from './runtime/options.ts'
import { isLogged } from './runtime/rollbacks.ts'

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
export function report(applicationId: string, event: StreamsEvent, options: StartOptions): void {
  const { onEvent, logger } = options
  onEvent?.(event)
  diagnostics.event.publish({ applicationId, event })
  if (onEvent !== undefined || logger === false) return
  if (event.type === 'progress') return showProgress(applicationId, event, options)
  const warning = warningOf(event, options)
  if (warning === null) return
  clearProgress(options)
  const message = `stream application ${applicationId}: ${warning}`
  if (logger !== undefined) logger.warn(message)
  else if (!diagnostics.event.hasSubscribers) process.emitWarning(message, 'StreamsWarning')
}

/** The number of failed records so far, by the options of their instance. */
const failedRecords = new WeakMap<StartOptions, number>()

function warningOf(event: StreamsEvent, options: StartOptions): string | null {
  if (event.type === 'retrying' && isLogged(event.rollbacks))
    return `goes back to its last commit, and repeats the work since then: ${event.error.message}`
  if (event.type !== 'record-failed') return event.type === 'warning' ? event.message : null
  const count = (failedRecords.get(options) ?? 0) + 1
  failedRecords.set(options, count)
  // Only failures 1, 2, 4, 8 and so on are logged, so that a topic of bad records cannot flood the log.
  if (!Number.isInteger(Math.log2(count))) return null
  const { error } = event
  return `${error.message} (failed records so far: ${count})\n${stackWithCauses(error.cause ?? error)}`
}
