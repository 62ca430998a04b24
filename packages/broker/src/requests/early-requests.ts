import type { UpdateMetadataRequest } from '@vivarium/kafka-protocol'
import { background, type Clock, type Log, type Timer } from '@vivarium/platform'
import { CloseConnection } from './late-requests.ts'

/** Most requests that may wait, and their total size. Clients that find no room must connect again. */
const maxWaiting = 5_000
const maxBytes = 16 * 1024 * 1024

/** After this time a client is sent away, because another broker may know the cluster. */
const longestWaitMs = 5_000

/** Pause before checking again whether the controller still has topics to send. */
const lookAgainMs = 5_000

const shuttingDown = 'this broker is shutting down'

export interface EarlyRequestsOptions {
  clock: Clock
  log: Log
  /** Whether ZooKeeper has a topic that the controller must name before clients are served. */
  hasTopics: () => Promise<boolean>
}

/**
 * Requests of clients that come before this broker knows the cluster. They wait, because clients believe the first answer they get: some
 * forget all brokers when a list is empty, and some drop records of a topic that is unknown.
 */
export class EarlyRequests {
  readonly #options: EarlyRequestsOptions
  readonly #waiting = new Set<(error: CloseConnection | null) => void>()
  #waitingBytes = 0
  #isClusterKnown = false
  #timer: Timer | null = null
  #hasTopics = false
  #isStopped = false

  constructor(options: EarlyRequestsOptions) {
    this.#options = options
  }

  /** Call this before the controller knows of this broker. */
  async start(): Promise<void> {
    this.#hasTopics = await this.#options.hasTopics()
  }

  /** Whether the controller has told this broker about all brokers and topics. */
  get isClusterKnown(): boolean {
    return this.#isClusterKnown
  }

  /** Resolves when the cluster is known. Rejects if that takes too long, or too many others wait. */
  wait(sizeBytes: number): Promise<void> {
    if (this.#isStopped) return Promise.reject(new CloseConnection(shuttingDown))
    if (this.#waiting.size >= maxWaiting || this.#waitingBytes + sizeBytes > maxBytes)
      return Promise.reject(new CloseConnection('too many clients wait until this broker knows the cluster'))
    return new Promise((resolve, reject) => {
      const settle = (error: CloseConnection | null) => {
        timer.cancel()
        this.#waiting.delete(settle)
        this.#waitingBytes -= sizeBytes
        if (error === null) resolve()
        else reject(error)
      }
      const timer = this.#options.clock.after(longestWaitMs, () =>
        settle(new CloseConnection('no controller has told this broker about the cluster yet')),
      )
      this.#waiting.add(settle)
      this.#waitingBytes += sizeBytes
    })
  }

  /**
   * Call it with each update of the controller. A broker that joins gets everything at once. A new controller first sends only the
   * brokers, and later all topics together, which may take long in a large cluster.
   */
  told({
    topicStates,
    ungroupedPartitionStates,
  }: Pick<UpdateMetadataRequest, 'topicStates' | 'ungroupedPartitionStates'>): void {
    if (this.#isClusterKnown || this.#isStopped) return
    if (!this.#hasTopics || topicStates.length + ungroupedPartitionStates.length > 0) this.#serveAll()
    else if (this.#timer === null) this.#lookLater()
  }

  /** The topics may have been deleted before the controller named them. */
  #lookLater(): void {
    const { clock, log, hasTopics } = this.#options
    const decide = (areThere: boolean) => {
      if (this.#isClusterKnown || this.#isStopped) return
      if (areThere) this.#lookLater()
      else this.#serveAll()
    }
    const look = () =>
      background(hasTopics().then(decide), error => {
        log.warn(`Clients wait until the controller names the topics: ${error.message}`)
        decide(true)
      })
    this.#timer = clock.after(lookAgainMs, look)
  }

  #serveAll(): void {
    this.#isClusterKnown = true
    this.#timer?.cancel()
    for (const settle of [...this.#waiting]) settle(null)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const settle of [...this.#waiting]) settle(new CloseConnection(shuttingDown))
  }
}
