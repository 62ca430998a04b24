import type { Worker } from 'node:worker_threads'
import { Fifo } from '../fifo.ts'

/** An idle thread exits after this time, to free its memory. */
const idleMs = 30_000

/**
 * A worker thread that answers requests in order, and keeps the process alive only while some are pending. It posts 'ready' first, and
 * then lists of answers.
 */
export class HelperThread<Answer> {
  readonly worker: Worker
  readonly #pending = new Fifo<PromiseWithResolvers<Answer>>()
  readonly #idle = setTimeout(() => this.#exitIfIdle(), idleMs).unref()
  #hasStarted = false
  #hasEnded = false

  /** A function runs as text, so that this works from the sources and from a bundle. It must not refer to anything outside itself. */
  constructor(name: string, program: URL | (() => void), workerData?: unknown) {
    const { Worker } = process.getBuiltinModule('node:worker_threads')
    const options = program instanceof URL ? {} : { eval: true, execArgv: [] }
    this.worker = new Worker(program instanceof URL ? program : `(${program})()`, { ...options, workerData })
    const end = (cause: unknown) => {
      this.#hasEnded = true
      clearTimeout(this.#idle)
      for (const { reject } of this.#pending.takeAll())
        reject(new Error(`the ${name} thread has exited`, { cause }))
    }
    this.worker.on('error', end).on('exit', end)
    this.worker.on('error', ({ message }: Error) =>
      process.emitWarning(`The ${name} thread has failed: ${message}`),
    )
    this.worker.on('message', (answers: 'ready' | readonly Answer[]) => {
      if (answers === 'ready') this.#hasStarted = true
      else for (const answer of answers) this.answer(answer)
    })
    this.worker.unref()
  }

  get isReady(): boolean {
    return this.#hasStarted && !this.#hasEnded
  }

  /** Whether another thread should take its place. If it could not even start, the next would fail, too. */
  get isRetired(): boolean {
    return this.#hasStarted && this.#hasEnded
  }

  get pendingCount(): number {
    return this.#pending.length
  }

  /** Call for each request. */
  expect(): Promise<Answer> {
    const waiter = Promise.withResolvers<Answer>()
    this.#pending.push(waiter)
    if (this.#pending.length === 1) this.worker.ref()
    return waiter.promise
  }

  /** Settles the oldest request. */
  answer(answer: Answer): void {
    this.#pending.shift()?.resolve(answer)
    if (this.#pending.length > 0) return
    this.worker.unref()
    this.#idle.refresh()
  }

  #exitIfIdle(): void {
    if (this.#pending.length > 0) return
    this.#hasEnded = true
    void this.worker.terminate()
  }
}
