import { logOf } from '../../cluster/internals.ts'
import { diagnostics, traceProcess } from '../../common/diagnostics.ts'
import { messageWithCauses, stackWithCauses } from '../../common/error-text.ts'
import { asError } from '../../common/errors.ts'
import { faultOf } from '../../common/faults.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import type { DecoderError } from '../../formats/decoding.ts'
import type { ConsumerContext } from '../context.ts'
import type { Position } from '../progress/positions.ts'
import { DeadLetters } from './dead-letters.ts'
import { Failures } from './failures.ts'
import { type BatchAttempt, breakerLimitsOf, type ProcessingOptions } from './options.ts'
import { Outages } from './outages.ts'
import type { AttemptStep } from './partition-task.ts'
import type { RunningAttempt } from './running-attempt.ts'

export type Processor = (records: ReceivedRecord<unknown, unknown>[], attempt: BatchAttempt) => unknown

/** The delay before an unavailable schema registry is asked again. */
export const schemaRetryMs = 1_000

/** Makes single attempts with records, and counts their failures, in whatever order a loop chooses them. */
export class Attempts {
  readonly failures: Failures
  readonly outages: Outages | null
  readonly deadLetters: DeadLetters | null
  readonly #context: ConsumerContext
  readonly #process: Processor

  constructor(context: ConsumerContext, process: Processor, options: ProcessingOptions) {
    const { cluster } = context
    const { retries = 5, retryBackoffMs = 1_000, deadLetters, exactlyOnce = null, orderBy } = options
    this.#context = context
    this.#process = process
    this.failures = new Failures(retries, retryBackoffMs)
    const breaker = breakerLimitsOf(cluster, options)
    this.outages = breaker && new Outages(context, this.failures, breaker, orderBy === 'key')
    this.deadLetters =
      deadLetters === undefined
        ? null
        : new DeadLetters(cluster, deadLetters, context.options.groupId, exactlyOnce)
  }

  /** Calls the handler with records, or writes a dead letter. */
  call(step: AttemptStep, position: Position, attempt: RunningAttempt): unknown {
    const { records, failures } = step
    if (step.type === 'dead-letter') {
      attempt.leaveProgram()
      return this.deadLetters!.add(records[0]!, step.error, failures)
    }
    if (this.outages === null) return this.handle(records, attempt)
    const rest = this.outages.unprocessed(position, records)
    return rest.length === 0 ? null : this.outages.observe(rest[0]!, () => this.handle(rest, attempt))
  }

  handle(records: ReceivedRecord[], attempt: BatchAttempt): unknown {
    if (!diagnostics.process.hasSubscribers) return this.#process(this.#decode(records), attempt)
    const run = () => this.#process(this.#decode(records), attempt)
    return traceProcess({ ...this.#context.events.source, records, failures: attempt.failures, run })
  }

  #decode(records: ReceivedRecord[]): ReceivedRecord<unknown, unknown>[] {
    const { decoder } = this.#context.options
    return decoder === null ? records : records.map(record => decoder.decode(record))
  }

  /** Counts a failed call of the handler, and lets the circuit breaker judge it. */
  handlerFailed(records: readonly ReceivedRecord[], thrown: unknown): void {
    const error = asError(thrown)
    this.countFailure(records, error)
    if (records.length === 1) this.outages?.judge(records[0]!, error)
  }

  /** Throws unless a later attempt may succeed. No record is at fault. */
  decoderFailed(error: DecoderError): void {
    if (!error.isRetriable) throw error
    logOf(this.#context.cluster).retrying(error)
  }

  /** Throws unless a later attempt may succeed. No record is at fault. */
  deadLetterFailed(thrown: unknown): void {
    const { cluster, refusals } = this.#context
    if (faultOf(thrown) === 'outage' && !cluster.isClosed) logOf(cluster).warn(asError(thrown))
    else if (!refusals.tolerate(thrown)) throw asError(thrown)
  }

  countFailure(records: readonly ReceivedRecord[], error: Error): void {
    // The error is kept for the dead letter. Until V8 has formatted its stack, that keeps the call's records in memory.
    const stack = stackWithCauses(error)
    const attempt = this.failures.add(records, error, this.#context.cluster.clock.monotonicMs())
    if (this.outages?.holdOf(records[0]!)?.verdict === 'probe') return this.warnOfOutage(error)
    const { topic, partition, offset } = records[0]!
    const subject = records.length === 1 ? 'the record' : `${records.length} records`
    this.#context.events.warn(
      `attempt ${attempt} with ${subject} of ${topic}-${partition} at offset ${offset} has failed: ${messageWithCauses(error)}`,
      error,
      attempt === 1 ? stack : undefined,
    )
  }

  /** The message names no record, so that the log repeats it at intervals instead of for each probe. */
  warnOfOutage(error: unknown): void {
    this.#context.events.warn(`the circuit breaker's probe has failed: ${messageWithCauses(error)}`, error)
  }
}
