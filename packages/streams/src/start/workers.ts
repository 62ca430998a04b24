import { on, once } from 'node:events'
import { isMainThread, Worker } from 'node:worker_threads'
import type { Health } from '@vivarium/kafka-client'
import { healthy, notAlive } from '@vivarium/kafka-client/internal'
import { type CommitReport, diagnostics, report } from '../diagnostics.ts'
import type { Table } from '../dsl/table.ts'
import type { RemoteTable } from '../queries/remote.ts'
import { InstanceHealth } from '../runtime/instance-health.ts'
import {
  clusterOptionsOf,
  type QueryOptions,
  type StartOptions,
  type StreamsEvent,
} from '../runtime/options.ts'
import type { Topology } from '../topology.ts'
import { Reading } from './reading.ts'
import type { Running, TaskStatus } from './running.ts'
import { packOptions, type ThreadOptions } from './thread-options.ts'

export interface WorkerStart {
  readonly module: string
  readonly options: ThreadOptions
  /** Whether the client's log lines go to the main thread. */
  readonly hasLogger: boolean
}

export type WorkerOrder = 'pause' | 'resume' | 'close'

/** Messages of a worker thread. */
export type WorkerMessage =
  | { readonly type: 'started'; readonly address: string | null }
  | { readonly type: 'status'; readonly status: TaskStatus; readonly health: Health }
  | { readonly type: 'event'; readonly event: StreamsEvent }
  | { readonly type: 'log'; readonly level: 'warn' | 'info' | 'debug'; readonly text: string }
  | { readonly type: 'commit'; readonly report: CommitReport }

/** A thread that sends no status for this long hangs in a step. It equals a consumer's `maxPollIntervalMs`. */
const maxSilenceMs = 300_000

const script = new URL(import.meta.url.endsWith('.ts') ? './worker.ts' : './worker.js', import.meta.url)

/**
 * Runs an application in several threads of this process. Each thread is a separate instance, so they share
 * no data.
 */
export class Workers implements Running {
  readonly done: Promise<void>
  readonly #threads: readonly Worker[]
  readonly #status = new Map<Worker, TaskStatus>()
  readonly #threadHealth = new Map<Worker, { health: Health; atMs: number }>()
  /** Replaces the health of the threads once they are closing. */
  readonly #ending = new InstanceHealth()
  readonly #reading: Reading
  address: string | null = null
  #isClosing = false

  private constructor(topology: Topology, options: StartOptions, threads: readonly Worker[]) {
    this.#threads = threads
    this.#reading = new Reading(topology, { ...clusterOptionsOf(options), queries: options.queries ?? {} })
    const { applicationId } = topology
    const exits = threads.map(async thread => {
      const [code] = await once(thread, 'exit')
      if (code !== 0 && !this.#isClosing)
        throw new Error(`a thread of '${applicationId}' exited with code ${code}`)
    })
    const ended = Promise.all(exits)
    // If one thread fails, the others are stopped, too.
    ended.catch(() => this.close())
    ended.then(
      () => this.#ending.ended(),
      error => this.#ending.ended(error),
    )
    this.done = ended.then(() => this.#reading.close())
    for (const thread of threads)
      thread.on('message', (message: WorkerMessage) => {
        if (message.type === 'status') {
          this.#status.set(thread, message.status)
          this.#threadHealth.set(thread, { health: message.health, atMs: performance.now() })
        }
        if (message.type === 'commit') diagnostics.commit.publish(message.report)
        if (message.type === 'event') report(applicationId, message.event, options)
        if (message.type === 'log' && options.logger) options.logger[message.level]?.(message.text)
      })
  }

  static async start(topology: Topology, options: StartOptions): Promise<Workers> {
    const { workers, onEvent: _, logger, ...others } = options
    const { count, module } = workers!
    if (!isMainThread)
      throw new TypeError(`${module} starts the application; 'workers' needs a module that only describes it`)
    if (typeof others.onError === 'function')
      throw new TypeError(
        `functions cannot be passed to worker threads; export 'onError' from ${module} instead`,
      )
    const threads = Array.from({ length: count }, (_unused, i) => {
      const queries = i === 0 ? others.queries : others.queries && onAnyPort(others.queries)
      // A member that joins with the instance id of another would fence it.
      const instanceId = i === 0 ? others.instanceId : others.instanceId && `${others.instanceId}.thread-${i}`
      const own = { ...(queries && { queries }), ...(instanceId && { instanceId }) }
      const workerData: WorkerStart = {
        module,
        options: packOptions({ ...others, ...own }),
        hasLogger: logger !== undefined,
      }
      return new Worker(script, { workerData, transferList: [workerData.options.port] })
    })
    const running = new Workers(topology, options, threads)
    const started = threads.map(async thread => {
      // Startup events may arrive first.
      for await (const [message] of on(thread, 'message') as AsyncIterable<[WorkerMessage]>)
        if (message.type === 'started') return message.address
      return null
    })
    try {
      // A thread that fails during startup exits without a message.
      const addresses = await Promise.race([Promise.all(started), running.done.then(() => [null])])
      running.address = addresses[0] ?? null
      if (options.untilEnd) running.resume()
    } catch (error) {
      await running.close()
      throw error
    }
    return running
  }

  get status(): TaskStatus {
    const all = [...this.#status.values()]
    return {
      running: all.flatMap(({ running }) => running).sort(),
      restoring: all.flatMap(({ restoring }) => restoring).sort(),
      standby: all.flatMap(({ standby }) => standby).sort(),
    }
  }

  get health(): Health {
    if (this.#isClosing) return this.#ending.current
    const all = [...this.#threadHealth.values()].map(({ health, atMs }) =>
      performance.now() - atMs > maxSilenceMs
        ? notAlive(`a step has blocked its thread for more than ${maxSilenceMs} ms`)
        : health,
    )
    return all.find(({ isAlive }) => !isAlive) ?? all.find(({ isReady }) => !isReady) ?? healthy
  }

  table<K, V>(table: Table<K, V>): RemoteTable<K, V> {
    return this.#reading.table(table)
  }

  pause(): void {
    this.#tell('pause')
  }

  resume(): void {
    this.#tell('resume')
  }

  #tell(order: WorkerOrder): void {
    for (const thread of this.#threads) thread.postMessage(order)
  }

  async close(): Promise<void> {
    if (!this.#isClosing) {
      this.#tell('close')
      this.#ending.closing()
    }
    this.#isClosing = true
    await this.done.catch(() => {})
    await this.#reading.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Only the first thread has the configured port. */
function onAnyPort({ port: _port, advertisedPort: _advertised, ...others }: QueryOptions): QueryOptions {
  return others
}
