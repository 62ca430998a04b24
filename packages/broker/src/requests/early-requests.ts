import { type UpdateMetadataRequest, updateMetadataType } from '@vivarium/kafka-protocol'
import { background, type Clock, type Log, type Timer } from '@vivarium/platform'
import { onlyIfBug } from '@vivarium/platform/internal/base'
import { CloseConnection } from './late-requests.ts'

/** Maximum number and total size of waiting requests. Clients beyond that must reconnect. */
const maxWaiting = 5_000
const maxBytes = 16 * 1024 * 1024

/** After this time the client is disconnected, because another broker may have the cluster metadata. */
const maxWaitMs = 5_000

/** Interval between checks of whether the controller still has topics to send. */
const recheckMs = 5_000

const shuttingDown = 'this broker is shutting down'

export interface EarlyRequestsOptions {
  clock: Clock
  log: Log
  /** Whether ZooKeeper has a topic whose metadata the controller must send before clients are served. */
  hasTopics: () => Promise<boolean>
}

/**
 * Holds client requests that arrive before this broker has the cluster metadata. Clients trust the first
 * response they get: some forget all brokers when the list is empty, and some drop records for a topic that
 * is reported as unknown.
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

  /** Whether the controller has sent the metadata of all brokers and topics. */
  get isClusterKnown(): boolean {
    return this.#isClusterKnown
  }

  /**
   * Resolves when the cluster metadata has arrived. Rejects on timeout, or if too many requests are waiting.
   */
  wait(sizeBytes: number): Promise<void> {
    if (this.#isStopped) return Promise.reject(new CloseConnection(shuttingDown))
    if (this.#waiting.size >= maxWaiting || this.#waitingBytes + sizeBytes > maxBytes)
      return Promise.reject(
        new CloseConnection('too many clients are waiting for this broker to receive the cluster metadata'),
      )
    return new Promise((resolve, reject) => {
      const settle = (error: CloseConnection | null) => {
        timer.cancel()
        this.#waiting.delete(settle)
        this.#waitingBytes -= sizeBytes
        if (error === null) resolve()
        else reject(error)
      }
      const timer = this.#options.clock.after(maxWaitMs, () =>
        settle(new CloseConnection('no controller has sent the cluster metadata to this broker yet')),
      )
      this.#waiting.add(settle)
      this.#waitingBytes += sizeBytes
    })
  }

  /**
   * Call this for each UpdateMetadata request. A broker that joins the cluster gets all metadata in one
   * request. A new controller, however, first sends only the list of brokers, and sends all topics later,
   * which can take long in a large cluster. Vivarium's controller marks that full list, which may be empty.
   */
  onMetadataUpdate({
    type,
    topicStates,
    ungroupedPartitionStates,
  }: Pick<UpdateMetadataRequest, 'type' | 'topicStates' | 'ungroupedPartitionStates'>): void {
    if (this.#isClusterKnown || this.#isStopped) return
    const isWhole =
      type === updateMetadataType.full || topicStates.length + ungroupedPartitionStates.length > 0
    if (!this.#hasTopics || isWhole) this.#serveAll()
    else if (this.#timer === null) this.#scheduleRecheck()
  }

  /** The topics may have been deleted before the controller sent them. */
  #scheduleRecheck(): void {
    const { clock, log, hasTopics } = this.#options
    const decide = (areThere: boolean) => {
      if (this.#isClusterKnown || this.#isStopped) return
      if (areThere) this.#scheduleRecheck()
      else this.#serveAll()
    }
    const check = () =>
      background(hasTopics().then(decide), error => {
        log.warn(
          `Clients are waiting for the controller to send the topic metadata: ${error.message}`,
          onlyIfBug(error),
        )
        decide(true)
      })
    this.#timer = clock.after(recheckMs, check)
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
