import { pushTo } from '../collections.ts'

/** Comparing is almost as expensive as copying, so only the newest buffers of a length are candidates. */
const maxCandidates = 8

/** Reference-counted buffers, of which no two recent ones are equal. Many clients tend to read the same data. */
export class SharedBuffers {
  /** The size of all buffers, each counted once. */
  bytes = 0
  readonly #users = new Map<Buffer, number>()
  readonly #byLength = new Map<number, Buffer[]>()

  /** Returns a buffer with this content. Pass it to `release` afterwards. */
  take(content: Buffer): Buffer {
    const candidates = this.#byLength.get(content.length)?.slice(-maxCandidates)
    const buffer = candidates?.findLast(candidate => candidate.equals(content)) ?? this.#add(content)
    this.#users.set(buffer, (this.#users.get(buffer) ?? 0) + 1)
    return buffer
  }

  #add(content: Buffer): Buffer {
    // The content may be a view that keeps a much larger buffer in memory.
    const buffer = Buffer.from(content)
    pushTo(this.#byLength, buffer.length, buffer)
    this.bytes += buffer.length
    return buffer
  }

  release(buffer: Buffer): void {
    const users = this.#users.get(buffer)! - 1
    if (users > 0) return void this.#users.set(buffer, users)
    this.#users.delete(buffer)
    this.bytes -= buffer.length
    const sameLength = this.#byLength.get(buffer.length)!
    sameLength.splice(sameLength.indexOf(buffer), 1)
    if (sameLength.length === 0) this.#byLength.delete(buffer.length)
  }
}
