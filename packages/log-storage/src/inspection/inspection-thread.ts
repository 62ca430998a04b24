import type { MessagePort } from 'node:worker_threads'
import { BatchCursor } from '@vivarium/kafka-protocol'
import { HelperThread } from '@vivarium/platform/internal'
import { type Findings, type Inspect, inspectRecords, type RecordRules } from './inspection.ts'

/**
 * The worker thread is started once this many compressed bytes arrive within a second. Below that rate, the
 * thread would cost more than it saves.
 */
const busyBytes = 1024 * 1024
/** The cost of inspecting an uncompressed byte, relative to a compressed byte. */
const uncompressedWeight = 1 / 64
const windowMs = 1_000
/** Size of the ring buffer through which the thread gets its batches. */
const ringBytes = 8 * 1024 * 1024

/** Tells a program that it runs as an inspection thread. */
export const inspectionRole = 'inspection'

type InspectionRequest = readonly [start: number, end: number, rules: RecordRules]

/**
 * Decompresses and inspects batches on a worker thread when the load is high, to keep the event loop
 * responsive. While the worker is starting or overloaded, batches are inspected on the calling thread.
 *
 * `program` is the worker's entry file. It must call `serveInspections` if its worker data is
 * `inspectionRole`.
 */
export function inspectInThread(program: URL): Inspect {
  let thread: InspectionThread | null = null
  let recentBytes = 0
  let windowEndMs = 0
  return (batch, rules) => {
    if (thread !== null && !thread.isRetired) return thread.isReady ? thread.ask(batch, rules) : null
    const nowMs = performance.now()
    if (nowMs > windowEndMs) {
      recentBytes = 0
      windowEndMs = nowMs + windowMs
    }
    recentBytes += batch.length * (new BatchCursor(batch).compression === 0 ? uncompressedWeight : 1)
    if (recentBytes >= busyBytes) thread = new InspectionThread(program)
    return null
  }
}

class InspectionThread extends HelperThread<Findings> {
  /**
   * A shared ring buffer into which batches are copied for the worker thread. Transferring a batch would
   * detach the whole request buffer, and allocating a new buffer for each batch would cause page faults.
   */
  readonly #ring = Buffer.from(new SharedArrayBuffer(ringBytes))
  /** The requests whose batches are in the ring, oldest first. */
  readonly #held: InspectionRequest[] = []
  /** Requests of this event-loop tick. They are sent in one message, because each message has a cost. */
  readonly #unsent: InspectionRequest[] = []

  constructor(program: URL) {
    super('inspection', program, inspectionRole)
    this.worker.postMessage(this.#ring.buffer)
  }

  ask(batch: Buffer, rules: RecordRules): Promise<Findings> | null {
    const start = this.#roomFor(batch.length)
    if (start === null) return null
    const request = [start, start + batch.length, rules] as const
    this.#ring.fill(batch, start, start + batch.length)
    this.#held.push(request)
    if (this.#unsent.push(request) === 1) setImmediate(() => this.worker.postMessage(this.#unsent.splice(0)))
    return this.expect()
  }

  override answer(findings: Findings): void {
    this.#held.shift()
    super.answer(findings)
  }

  /**
   * Returns a position in the ring buffer with `sizeBytes` of free space, or null if the buffer is too full.
   */
  #roomFor(sizeBytes: number): number | null {
    const oldest = this.#held[0]?.[0]
    const end = this.#held.at(-1)?.[1] ?? 0
    const hasWrapped = oldest !== undefined && end <= oldest
    if (end + sizeBytes <= (hasWrapped ? oldest : ringBytes)) return end
    return !hasWrapped && sizeBytes <= (oldest ?? 0) ? 0 : null
  }
}

/** Runs in the thread, and serves the requests. */
export function serveInspections(port: MessagePort): void {
  port.once('message', (ring: SharedArrayBuffer) => {
    const answerTo = ([start, end, rules]: InspectionRequest): Findings => {
      const bytes = Buffer.from(ring, start, end - start)
      return { ...inspectRecords(bytes, rules), isValidated: isValid(new BatchCursor(bytes)) }
    }
    // Handle each message in an event-loop tick of its own. Otherwise memory would pile up, because Node
    // delivers up to a thousand messages in one tick, and frees the results of native codecs only between
    // ticks.
    port.on('message', (requests: readonly InspectionRequest[]) =>
      setImmediate(() => port.postMessage(requests.map(answerTo))),
    )
    port.postMessage('ready')
  })
}

function isValid(batch: BatchCursor): boolean {
  try {
    if (!batch.next()) return false
    batch.validate()
    return true
  } catch {
    // The error can be dropped here, because the log validates the batch again and reports the same error.
    return false
  }
}
