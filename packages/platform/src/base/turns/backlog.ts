import { Fifo } from '../../fifo.ts'
import type { SharedBuffers } from './shared-buffers.ts'

/** The part of a `Connection` that shows what its peer has not read. */
export interface Socket {
  readonly pendingBytes: number
  readonly unwrittenBytes?: number
  readonly unacknowledgedBytes?: number | undefined
}

/** Asking the kernel costs a system call, so only a socket without other signs of progress is asked, this often. */
const kernelCheckEveryMs = 500

/** The bytes that one client has not read yet, and the time at which it last read any. */
export class Backlog {
  bytes = 0
  /** The part of `bytes` that the server could not postpone. It is never less than the truth. */
  forcedBytes = 0
  lastReadMs: number
  readonly #socket: Socket
  readonly #buffers: SharedBuffers
  /** The shared buffers in the backlog, each with the value that `#writtenBytes` had after its write. */
  readonly #shared = new Fifo<{ buffer: Buffer; end: number }>()
  #sharedBytes = 0
  #writtenBytes = 0
  /** Changes when the kernel has accepted a part of one large write. */
  #partialBytes = 0
  #inKernel: { bytes: number | undefined; checkedMs: number } | null = null

  constructor(socket: Socket, buffers: SharedBuffers, nowMs: number) {
    this.#socket = socket
    this.#buffers = buffers
    this.lastReadMs = nowMs
  }

  /** The bytes that are not in shared buffers. */
  get ownBytes(): number {
    return Math.max(0, this.bytes - this.#sharedBytes)
  }

  /** Records a write, which includes the buffers in `shared`. Call `update` afterwards. */
  add(writtenBytes: number, forcedBytes: number, shared: readonly Buffer[]): void {
    this.bytes += writtenBytes
    this.forcedBytes += forcedBytes
    this.#writtenBytes += writtenBytes
    for (const buffer of shared) {
      this.#shared.push({ buffer, end: this.#writtenBytes })
      this.#sharedBytes += buffer.length
    }
  }

  update(nowMs: number): void {
    const { pendingBytes, unwrittenBytes = 0 } = this.#socket
    if (pendingBytes < this.bytes || unwrittenBytes < this.#partialBytes) {
      this.lastReadMs = nowMs
      this.#inKernel = null
    } else {
      this.#checkKernel(nowMs)
    }
    this.#partialBytes = unwrittenBytes
    this.#shrinkTo(pendingBytes)
  }

  /** The kernel takes more bytes only when a third of its buffer is free, which can take a slow link very long. */
  #checkKernel(nowMs: number): void {
    if (nowMs - (this.#inKernel?.checkedMs ?? this.lastReadMs) < kernelCheckEveryMs) return
    const bytes = this.#socket.unacknowledgedBytes
    if (this.#inKernel !== null && bytes !== this.#inKernel.bytes) this.lastReadMs = nowMs
    this.#inKernel = { bytes, checkedMs: nowMs }
  }

  clear(): void {
    this.#shrinkTo(0)
  }

  #shrinkTo(bytes: number): void {
    this.bytes = bytes
    this.forcedBytes = Math.min(this.forcedBytes, bytes)
    while (this.#shared.length > 0 && this.#shared.peek()!.end <= this.#writtenBytes - bytes) {
      const { buffer } = this.#shared.shift()!
      this.#sharedBytes -= buffer.length
      this.#buffers.release(buffer)
    }
  }
}
