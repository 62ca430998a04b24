/**
 * Bounds the bytes that a server has written to all its clients, and that these have not read yet.
 *
 * Each connection has its own bound, but a thousand connections would still fill the memory, whether they never
 * read or merely share a thin link. The two are hard to tell apart: on a congested link, one connection can
 * go without progress for many seconds. So the bound is kept without closing anything, as far as possible:
 *
 *     from this part of the bound
 *     1/8    equal replies share their bytes
 *     1/2    large replies wait, if their client still has unread bytes
 *     1      all large replies wait
 *
 * Waiting clients get room in the order in which they began to wait. Otherwise a client that pipelines its requests
 * would take back the room that it has just freed, and the others would receive nothing until their timeouts.
 *
 * A connection is closed in only three cases:
 * - A reply is waiting, and the client has read nothing for as long as its own timeout.
 * - A client that has read everything is waiting, and almost none of the bytes have moved for 5 s. A thin link
 *   always serves some of its connections, so these clients are not reading, or their link is down.
 * - Bytes that cannot be postponed, such as watch events, have grown far beyond the bound.
 */
import type { Clock, Timer } from '../../clock.ts'
import { Backlog, type Socket } from './backlog.ts'
import { SharedBuffers } from './shared-buffers.ts'

/** A smaller part of a reply is not worth sharing. */
export const minSharedBytes: number = 32 * 1024
const checkEveryMs = 20
const standstillMs = 5_000
/** The part of all unread bytes that must stand still. */
const standstillShare = 0.9
const overflowFactor = 1.5
const nothingShared: readonly Buffer[] = []

/** The owner of a socket. */
export interface Sender {
  /** The time after which a client that has received nothing gives up by itself. */
  readonly readTimeoutMs: number
  /** Must destroy the socket. `reason` completes a sentence about the client. */
  evict(reason: string): void
}

interface WritableSocket extends Socket {
  readonly isEncrypted?: boolean
  write(bytes: Uint8Array): unknown
}

interface Entry {
  readonly socket: Socket
  readonly sender: Sender
  readonly backlog: Backlog
}

export class UnsentBytes {
  /** Bytes of replies that are being built, and have not been written yet. */
  reservedBytes = 0
  readonly #clock: Clock
  readonly #maxBytes: number
  readonly #entries = new Map<Socket, Entry>()
  readonly #shared = new SharedBuffers()
  /** Sums over the backlogs. They are never less than the truth, and exact after each check. */
  #ownBytes = 0
  #forcedBytes = 0
  readonly #waiting = new Map<Socket, { listener: () => void; hadBacklog: boolean }>()
  /** Each client's place in the queue for room. It keeps that place until it gets a large reply. */
  readonly #places = new WeakMap<Socket, number>()
  #nextPlace = 0
  #timer: Timer | null = null

  constructor(clock: Clock, maxBytes: number) {
    this.#clock = clock
    this.#maxBytes = maxBytes
  }

  /** The memory that unread replies take. */
  get bytes(): number {
    return this.#ownBytes + this.#shared.bytes
  }

  /** Whether large replies should be written with `writeShared`. */
  get isScarce(): boolean {
    return this.bytes >= this.#maxBytes / 8
  }

  /** Whether a large reply may be built for this socket now. */
  hasRoomFor(socket: Socket): boolean {
    const bytes = this.bytes + this.reservedBytes
    return bytes < this.#maxBytes / 2 || (bytes < this.#maxBytes && socket.pendingBytes === 0)
  }

  /**
   * Calls `listener` once, when there is room for the socket, or when the socket has drained or closed.
   * Replaces the socket's previous listener. Returns a function that ends the wait.
   */
  whenRoom(socket: Socket, listener: () => void): () => void {
    const waiter = { listener, hadBacklog: socket.pendingBytes > 0 }
    this.#waiting.set(socket, waiter)
    if (!this.#places.has(socket)) this.#places.set(socket, this.#nextPlace++)
    this.#planCheck()
    return () => {
      if (this.#waiting.get(socket) === waiter) this.#waiting.delete(socket)
    }
  }

  /** Call after writing `writtenBytes` to the socket. `forcedBytes` of them could not be postponed. */
  wrote(socket: Socket, writtenBytes: number, sender: Sender, forcedBytes = 0): void {
    if (socket.pendingBytes === 0) this.#drop(socket)
    else this.#add(socket, sender, writtenBytes, forcedBytes, nothingShared)
  }

  /** Writes `pieces`, and calls `wrote`. The socket keeps no reference to them. */
  writeShared(socket: WritableSocket, pieces: readonly Buffer[], sender: Sender, forcedBytes = 0): void {
    const shared: Buffer[] = []
    let writtenBytes = 0
    for (const piece of pieces) {
      const isShared = piece.length >= minSharedBytes && socket.isEncrypted !== true
      const bytes = isShared ? this.#shared.take(piece) : Buffer.from(piece)
      if (isShared) shared.push(bytes)
      socket.write(bytes)
      writtenBytes += bytes.length
    }
    this.#add(socket, sender, writtenBytes, forcedBytes, shared)
  }

  #add(socket: Socket, sender: Sender, written: number, forced: number, shared: readonly Buffer[]): void {
    const nowMs = this.#clock.monotonicMs()
    const entry = this.#entries.get(socket) ?? {
      socket,
      sender,
      backlog: new Backlog(socket, this.#shared, nowMs),
    }
    this.#entries.set(socket, entry)
    if (written >= minSharedBytes) this.#places.delete(socket)
    this.#change(entry, backlog => {
      backlog.add(written, forced, shared)
      backlog.update(nowMs)
    })
    if (this.#isOverflowing) this.#closeFlooded()
    this.#planCheck()
  }

  /** Call when the socket has closed. */
  forget(socket: Socket): void {
    this.#drop(socket)
    this.#wake(socket)
  }

  /** Returns for how long the client has left bytes unread without reading any; 0 if it has read all. */
  stalledMs(socket: Socket): number {
    const entry = this.#entries.get(socket)
    if (entry === undefined) return 0
    const nowMs = this.#clock.monotonicMs()
    this.#change(entry, backlog => backlog.update(nowMs))
    return entry.backlog.bytes === 0 ? 0 : nowMs - entry.backlog.lastReadMs
  }

  #drop(socket: Socket): void {
    const entry = this.#entries.size === 0 ? undefined : this.#entries.get(socket)
    if (entry !== undefined) this.#change(entry, backlog => backlog.clear())
  }

  /** Changes a backlog, and keeps the sums up to date. */
  #change({ socket, backlog }: Entry, change: (backlog: Backlog) => void): void {
    const { ownBytes, forcedBytes } = backlog
    change(backlog)
    this.#ownBytes += backlog.ownBytes - ownBytes
    this.#forcedBytes += backlog.forcedBytes - forcedBytes
    if (backlog.bytes === 0) this.#entries.delete(socket)
  }

  #wake(socket: Socket): void {
    const waiter = this.#waiting.get(socket)
    if (waiter === undefined) return
    this.#waiting.delete(socket)
    this.#clock.soon(waiter.listener)
  }

  #planCheck(): void {
    if (this.isScarce || this.#waiting.size > 0) this.#timer ??= this.#clock.after(checkEveryMs, this.#check)
  }

  readonly #check = (): void => {
    this.#timer = null
    const nowMs = this.#updateAll()
    const blocked = [...this.#waiting.keys()].filter(socket => !this.hasRoomFor(socket))
    const isStarving = blocked.some(({ pendingBytes }) => pendingBytes === 0)
    if (blocked.length > 0) this.#closeStalled(nowMs, isStarving && this.#isAtStandstill(nowMs))
    this.#wakeInOrder()
    this.#planCheck()
  }

  #wakeInOrder(): void {
    const ready: Socket[] = []
    for (const [socket, { hadBacklog }] of this.#waiting)
      if (this.hasRoomFor(socket) || (hadBacklog && socket.pendingBytes === 0)) ready.push(socket)
    const placeOf = (socket: Socket) => this.#places.get(socket) ?? this.#nextPlace
    for (const socket of ready.sort((a, b) => placeOf(a) - placeOf(b))) this.#wake(socket)
  }

  /** Returns the current time. */
  #updateAll(): number {
    const nowMs = this.#clock.monotonicMs()
    const update = (backlog: Backlog) => backlog.update(nowMs)
    for (const entry of this.#entries.values()) this.#change(entry, update)
    return nowMs
  }

  #isAtStandstill(nowMs: number): boolean {
    let movingBytes = this.reservedBytes
    for (const { backlog } of this.#entries.values())
      if (nowMs - backlog.lastReadMs < standstillMs) movingBytes += backlog.bytes
    return movingBytes <= (1 - standstillShare) * this.bytes
  }

  #closeStalled(nowMs: number, isAtStandstill: boolean): void {
    for (const entry of [...this.#entries.values()]) {
      const timeoutMs = isAtStandstill ? standstillMs : entry.sender.readTimeoutMs
      if (nowMs - entry.backlog.lastReadMs >= timeoutMs) this.#close(entry, nowMs)
    }
  }

  get #isOverflowing(): boolean {
    return this.#forcedBytes >= this.#maxBytes / 2 && this.bytes >= this.#maxBytes * overflowFactor
  }

  /** Closes connections with many forced bytes, first those that have read nothing for longest. */
  #closeFlooded(): void {
    const nowMs = this.#updateAll()
    const averageBytes = this.#forcedBytes / this.#entries.size
    const flooded = [...this.#entries.values()].filter(({ backlog }) => backlog.forcedBytes >= averageBytes)
    for (const entry of flooded.sort((a, b) => a.backlog.lastReadMs - b.backlog.lastReadMs))
      if (this.#isOverflowing) this.#close(entry, nowMs)
  }

  #close({ socket, sender, backlog }: Entry, nowMs: number): void {
    const { bytes, lastReadMs } = backlog
    this.forget(socket)
    sender.evict(
      `it has not read any of its ${bytes} pending bytes for ${Math.round(nowMs - lastReadMs)} ms, and the unread bytes of all clients leave no room within the limit of ${this.#maxBytes}`,
    )
  }
}
