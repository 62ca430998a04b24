import type { LogSlice } from '@vivarium/log-storage'
import type { Block, BlockPool } from './block-pool.ts'

/** Memory that each connection may always use, even if many others read their responses slowly. */
export const guaranteedBytes = 64 * 1024

/**
 * Memory for the response that a connection is preparing. It is reused as soon as the response has been sent.
 */
export class ResponseMemory {
  readonly #pool: BlockPool
  #parts: ResponseParts

  constructor(pool: BlockPool) {
    this.#pool = pool
    this.#parts = new ResponseParts(pool)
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
    this.#parts.blocks.push(block)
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
    this.#parts = new ResponseParts(this.#pool)
    return parts
  }
}

/** The memory and files that a response needs until it has been sent. */
export class ResponseParts {
  readonly #pool: BlockPool
  readonly blocks: Block[] = []
  /** The records that are still in a file, by the memory reserved for them. */
  readonly stored = new Map<Buffer, LogSlice>()

  constructor(pool: BlockPool) {
    this.#pool = pool
  }

  release(): void {
    for (const slice of this.stored.values()) slice.release()
    for (const block of this.blocks) this.#pool.release(block)
  }
}
