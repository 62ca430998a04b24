import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { BufferFullError, KafkaError } from '../common/errors.ts'

const warningBytes = 256 * 1024 * 1024

/** Counts a producer's unacknowledged bytes, and refuses more records while they reach the limit. */
export class BufferLimit {
  readonly #cluster: Cluster
  readonly #maxBytes: number
  #bytes = 0
  /** The size from which `admit` has something to do. */
  #alarmBytes: number
  #room: ReturnType<typeof Promise.withResolvers<void>> | null = null
  /** Callers to whom `ready` has promised room in this turn of the event loop. */
  #permits = 0
  #isExpiryDue = false

  constructor(cluster: Cluster, maxBytes: number | null) {
    this.#cluster = cluster
    this.#maxBytes = maxBytes ?? Number.POSITIVE_INFINITY
    this.#alarmBytes = maxBytes ?? warningBytes
  }

  get bytes(): number {
    return this.#bytes
  }

  get isFull(): boolean {
    return this.#bytes >= this.#maxBytes
  }

  add(bytes: number): void {
    this.#bytes += bytes
  }

  release(bytes: number): void {
    this.#bytes -= bytes
    if (this.#room === null || this.isFull) return
    this.#room.resolve()
    this.#room = null
  }

  /** Call it before records are added. Throws a BufferFullError if there is no room. */
  admit(): void {
    if (this.#permits > 0) this.#permits--
    else if (this.#bytes >= this.#alarmBytes) this.#alarm()
  }

  #alarm(): void {
    if (this.isFull)
      throw new BufferFullError(
        `the producer's buffer is full (maxBufferedBytes is ${this.#maxBytes}); await producer.ready() before sending`,
      )
    this.#alarmBytes = Number.POSITIVE_INFINITY
    logOf(this.#cluster).warn(
      new KafkaError(
        'a producer holds 256 MB of unacknowledged records and has no limit: set maxBufferedBytes, and await producer.ready() before sending',
      ),
    )
  }

  /**
   * Resolves when the buffer has free space. The caller's next records are then accepted, even if another
   * caller fills the buffer first.
   */
  async ready(): Promise<void> {
    if (this.#maxBytes === Number.POSITIVE_INFINITY) return
    while (this.isFull) {
      this.#room ??= Promise.withResolvers()
      await this.#room.promise
    }
    this.#permits++
    if (this.#isExpiryDue) return
    this.#isExpiryDue = true
    this.#cluster.clock.soon(() => {
      this.#isExpiryDue = false
      this.#permits = 0
    })
  }
}
