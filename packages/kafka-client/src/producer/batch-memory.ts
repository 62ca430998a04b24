import { pushTo } from '@vivarium/platform/internal/base'

/** Node takes smaller buffers from memory that it shares between them, which is cheap. */
const smallestBytes = 16 * 1024
/** Most memory that is kept for reuse. */
const maxKeptBytes = 16 * 1024 * 1024

/**
 * A pool that reuses the buffers of written batches. Allocating a buffer costs more than writing records to
 * it: the operating system must zero the memory, and the allocations trigger garbage collections just as
 * objects do.
 */
export class BatchMemory {
  readonly #free = new Map<number, Buffer[]>()
  #keptBytes = 0

  /** Returns a buffer of at least `bytes` with any contents. */
  take(bytes: number): Buffer {
    if (bytes < smallestBytes) return Buffer.allocUnsafe(bytes)
    const size = 2 ** Math.ceil(Math.log2(bytes))
    const known = this.#free.get(size)?.pop()
    if (known === undefined) return Buffer.allocUnsafeSlow(size)
    this.#keptBytes -= size
    return known
  }

  /** Takes back a buffer that is no longer in use. */
  give(buffer: Buffer): void {
    const size = buffer.length
    if (size < smallestBytes || this.#keptBytes + size > maxKeptBytes) return
    this.#keptBytes += size
    pushTo(this.#free, size, buffer)
  }
}
