import type { LogSlice } from '@vivarium/log-storage'
import type { Connection } from '@vivarium/platform'
import type { UnsentBytes } from '@vivarium/platform/internal/base'
import type { Block, BlockPool } from './block-pool.ts'

/** Memory that each connection may always use, even if many others read their responses slowly. */
export const guaranteedBytes = 64 * 1024

/**
 * Memory for the response that a connection is preparing. It is reused as soon as the response has been sent.
 */
export class ResponseMemory {
  /** Whether the client is another broker. Its responses neither wait for the shared bound nor count in it. */
  isForPeer = false
  readonly #pool: BlockPool
  readonly #unsent: UnsentBytes
  readonly #connection: Connection
  #parts: ResponseParts

  constructor(pool: BlockPool, unsent: UnsentBytes, connection: Connection) {
    this.#pool = pool
    this.#unsent = unsent
    this.#connection = connection
    this.#parts = new ResponseParts(pool, unsent)
  }

  /** Whether a response of this size may be built now. */
  hasRoomFor(sizeBytes: number): boolean {
    return sizeBytes <= guaranteedBytes || this.isForPeer || this.#unsent.hasRoomFor(this.#connection)
  }

  /** Calls `listener` once, when `hasRoomFor` is worth asking again. Returns a function that ends the wait. */
  whenRoom(listener: () => void): () => void {
    return this.#unsent.whenRoom(this.#connection, listener)
  }

  /**
   * The current maximum response size. It shrinks while clients read slowly, so that their responses together
   * hold at most the pool's limit plus 64 KB per client.
   */
  get fairBytes(): number {
    return Math.max(guaranteedBytes, Math.floor(this.#pool.unusedBytes / 4))
  }

  allocate(sizeBytes: number): Buffer {
    const block = this.#pool.take(sizeBytes)
    this.#parts.add(block)
    return block.bytes.subarray(0, sizeBytes)
  }

  /**
   * Reserves memory for records that stay in their file until the response is sent. The memory is filled only
   * with the records that `sendfile` does not send. Takes ownership of the slice, which is released with the
   * response.
   */
  reserve(slice: LogSlice): Buffer {
    const bytes = this.allocate(slice.length)
    this.#parts.stored.set(bytes, slice)
    return bytes
  }

  /**
   * Call when the response is complete. Returns the memory and files that the response uses, or null if it
   * uses none. Release them when the response has been sent.
   */
  finish(): ResponseParts | null {
    const parts = this.#parts
    if (parts.blocks.length === 0) return null
    this.#parts = new ResponseParts(this.#pool, this.#unsent)
    return parts
  }
}

/** The memory and files that a response needs until it has been sent. */
export class ResponseParts {
  readonly #pool: BlockPool
  readonly blocks: Block[] = []
  /** The records that are still in a file, by the memory reserved for them. */
  readonly stored = new Map<Buffer, LogSlice>()

  readonly #unsent: UnsentBytes
  #reservedBytes = 0

  constructor(pool: BlockPool, unsent: UnsentBytes) {
    this.#pool = pool
    this.#unsent = unsent
  }

  /** The block counts in the shared bound at once, because many responses are built at the same time. */
  add(block: Block): void {
    this.blocks.push(block)
    this.#reservedBytes += block.bytes.length
    this.#unsent.reservedBytes += block.bytes.length
  }

  /** Call when the socket's pending bytes include the response. */
  endReservation(): void {
    this.#unsent.reservedBytes -= this.#reservedBytes
    this.#reservedBytes = 0
  }

  release(): void {
    this.endReservation()
    for (const slice of this.stored.values()) slice.release()
    for (const block of this.blocks) this.#pool.release(block)
  }
}
