import { Duplex } from 'node:stream'

/** One end of a connection inside a process. It has the parts of `net.Socket` that HTTP libraries use. */
export class MemorySocket extends Duplex {
  readonly remoteAddress = '127.0.0.1'
  readonly connecting = false
  #peer!: MemorySocket
  #idleTimer: NodeJS.Timeout | undefined

  static pair(): [MemorySocket, MemorySocket] {
    const first = new MemorySocket()
    const second = new MemorySocket()
    first.#peer = second
    second.#peer = first
    return [first, second]
  }

  override _read(): void {}

  override _write(chunk: Buffer, _: string, done: () => void): void {
    this.#idleTimer?.refresh()
    // HTTP parsers are not reentrant, so the peer must not get the bytes during the call of `write`.
    process.nextTick(() => this.#peer.push(chunk))
    done()
  }

  override _final(done: () => void): void {
    process.nextTick(() => this.#peer.push(null))
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#idleTimer)
    this._final(() => done(error))
  }

  setTimeout(ms: number, onTimeout?: () => void): this {
    clearTimeout(this.#idleTimer)
    if (ms === 0 || this.destroyed) return this
    this.#idleTimer = setTimeout(() => this.emit('timeout'), ms).unref()
    return onTimeout === undefined ? this : this.once('timeout', onTimeout)
  }

  address() {
    return { address: this.remoteAddress, family: 'IPv4', port: 0 }
  }

  // These options of TCP and of the event loop have no meaning in memory.
  readonly setNoDelay = () => this
  readonly setKeepAlive = () => this
  readonly ref = () => this
  readonly unref = () => this
}
