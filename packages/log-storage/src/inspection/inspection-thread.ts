import { type MessagePort, Worker } from 'node:worker_threads'
import { type Findings, free, type Inspect, inspectRecords, type RecordRules } from './inspection.ts'

/** An idle thread exits after this time, to free its memory. */
const idleMs = 30_000
/** A thread starts when this many compressed bytes arrive within a second. For fewer, it would cost more than it saves. */
const busyBytes = 1024 * 1024
const windowMs = 1_000

/** Tells a program that it runs as an inspection thread. */
export const inspectionRole = 'inspection'

type InspectionRequest = readonly [batch: Uint8Array<ArrayBuffer>, rules: RecordRules]

interface Asked {
  resolve: (findings: Findings) => void
  reject: (error: Error) => void
}

/**
 * Decompresses and inspects batches in a thread while many arrive, so that the event loop stays free. `program` is a file that
 * calls `serveInspections` when it runs in a thread with `inspectionRole` as its data. While the thread starts, batches are
 * inspected here.
 */
export function inspectInThread(program: URL): Inspect {
  let thread: InspectionThread | null = null
  let recentBytes = 0
  let windowEndMs = 0
  return (batch, rules) => {
    if (thread !== null && !thread.hasEnded) return thread.hasStarted ? thread.ask(batch, rules) : null
    const nowMs = performance.now()
    if (nowMs > windowEndMs) {
      recentBytes = 0
      windowEndMs = nowMs + windowMs
    }
    recentBytes += batch.length
    // If a thread could not start, do not try again.
    if (recentBytes >= busyBytes && thread?.hasStarted !== false) thread = new InspectionThread(program)
    return null
  }
}

class InspectionThread {
  readonly #thread: Worker
  hasStarted = false
  hasEnded = false
  /** Pending requests, oldest first. Responses arrive in the same order. */
  #asked: Asked[] = []
  /** Batches of this event-loop tick. They are sent in one message, because each message has a cost. */
  #requests: InspectionRequest[] = []
  readonly #idle: NodeJS.Timeout

  constructor(program: URL) {
    this.#thread = new Worker(program, { workerData: inspectionRole })
    this.#thread.unref()
    this.#idle = setTimeout(() => {
      if (this.#asked.length > 0) return void this.#idle.refresh()
      this.#end(new Error('the inspection thread was idle'))
      void this.#thread.terminate()
    }, idleMs)
    this.#idle.unref()
    this.#thread.on('message', (answers: 'ready' | readonly Findings[]) => {
      if (answers === 'ready') this.hasStarted = true
      else for (const findings of answers) this.#asked.shift()!.resolve(findings)
      if (this.#asked.length === 0) this.#thread.unref()
    })
    this.#thread.on('error', (error: Error) => this.#end(error))
    this.#thread.on('exit', () => this.#end(new Error('the inspection thread exited')))
  }

  ask(batch: Buffer, rules: RecordRules): Promise<Findings> {
    // Copy the batch, because the memory of the request is reused, and a transfer would take all of it.
    const copy = new Uint8Array(batch.length)
    copy.set(batch)
    if (this.#requests.length === 0) setImmediate(() => this.#send())
    this.#requests.push([copy, rules])
    if (this.#asked.length === 0) this.#thread.ref()
    this.#idle.refresh()
    return new Promise((resolve, reject) => this.#asked.push({ resolve, reject }))
  }

  #send(): void {
    const requests = this.#requests
    this.#requests = []
    const transferred = requests.map(([batch]) => batch.buffer)
    if (!this.hasEnded) this.#thread.postMessage(requests, transferred)
  }

  #end(error: Error): void {
    this.hasEnded = true
    clearTimeout(this.#idle)
    const asked = this.#asked
    this.#asked = []
    for (const { reject } of asked) reject(error)
  }
}

/** Runs in the thread, and serves the requests. */
export function serveInspections(port: MessagePort): void {
  // Node frees the results of native codecs only between event-loop ticks, and delivers up to a thousand messages in one.
  port.on('message', (requests: readonly InspectionRequest[]) =>
    setImmediate(() => port.postMessage(requests.map(answerTo))),
  )
  port.postMessage('ready')
}

function answerTo([batch, rules]: InspectionRequest): Findings {
  const findings = inspectRecords(Buffer.from(batch.buffer), rules)
  free(batch)
  return findings
}
