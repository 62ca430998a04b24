import { ByteWriter } from '@vivarium/bytes'
import type { Connection } from '@vivarium/platform'
import {
  type FairShares,
  minSharedBytes,
  type Sender,
  Share,
  type UnsentBytes,
} from '@vivarium/platform/internal/base'
import { keeperState, replyHeader, specialXid, watcherEvent } from '@vivarium/zookeeper-protocol'
import type { ServerStats } from '../stats.ts'

/** A writer that has grown above this size is not kept. */
const keptBytes = 256 * 1024
const keptWriters = 64
const maxWaitingEvents = 1000
/** The length of a frame and the header of a reply, which differ between replies with equal bodies. */
const headBytes = 20

/**
 * A pool of reply buffers that all connections share. Sharing saves memory, because only a few connections
 * have replies to send at any one time.
 */
export class ReplyWriters {
  readonly #idle: ByteWriter[] = []
  #lastEvent: { type: number; path: string; zxid: bigint; frame: Buffer } | null = null

  take(): ByteWriter {
    return this.#idle.pop() ?? new ByteWriter(4096)
  }

  /** Takes back a writer, for use by any connection. */
  release(writer: ByteWriter): void {
    if (this.#idle.length === keptWriters) return
    writer.reset(keptBytes)
    this.#idle.push(writer)
  }

  /** Returns the frame of a watch event. All watchers of one change share it. */
  eventFrame(type: number, path: string, zxid: bigint): Buffer {
    const last = this.#lastEvent
    if (last?.type === type && last.zxid === zxid && last.path === path) return last.frame
    const event = new ByteWriter(32 + path.length)
    event.int32(0)
    replyHeader.write(event, { xid: specialXid.notification, zxid, err: 0 })
    watcherEvent.write(event, { type, state: keeperState.SyncConnected, path })
    event.patchInt32(0, event.length - 4)
    this.#lastEvent = { type, path, zxid, frame: event.written() }
    return this.#lastEvent.frame
  }
}

/** The parts of the server that all reply streams share. */
export interface ReplyHost {
  readonly stats: ServerStats
  readonly writers: ReplyWriters
  readonly shares: FairShares
  readonly unsent: UnsentBytes
}

/**
 * Sends a client its replies in the order in which they are written. Each event is sent before the first
 * reply that could show its change. Everything written in one event-loop tick is sent together.
 *
 * One change can notify thousands of clients, and each costs a system call. So events that no reply follows
 * wait for a later turn if the current turn has used up its budget.
 */
export class ReplyStream {
  /** Number of sent frames, for `cons`. */
  sent = 0
  /** The part of `bufferedBytes` that the server could not postpone. */
  forcedBytes = 0
  readonly #socket: Connection
  readonly #stats: ServerStats
  readonly #writers: ReplyWriters
  readonly #host: ReplyHost
  readonly #sender: Sender
  readonly #onLeaving: () => void
  readonly #eventShare = new Share(() => this.flush())
  #out: ByteWriter | null = null
  /**
   * Events to be sent before the current reply, because a client must be notified of a change before it can
   * read it.
   */
  #events: Buffer[] = []
  /** The start and end of each large body in `#out`. They are recorded only while memory is scarce. */
  #cuts: number[] = []
  #isFlushQueued = false

  /** `onLeaving` is called just before the written replies are sent. */
  constructor(socket: Connection, host: ReplyHost, sender: Sender, onLeaving: () => void) {
    this.#socket = socket
    this.#stats = host.stats
    this.#writers = host.writers
    this.#host = host
    this.#sender = sender
    this.#onLeaving = onLeaving
  }

  /** The bytes of the replies that are written, but not yet passed to the socket. */
  get bufferedBytes(): number {
    return this.#out?.length ?? 0
  }

  /** The writer for the current reply. */
  get out(): ByteWriter {
    this.#out ??= this.#writers.take()
    return this.#out
  }

  /** Begins a frame and returns its position, for `end`. */
  begin(): number {
    // Events queued so far must precede this reply.
    this.#moveEvents()
    return this.out.reserve(4)
  }

  end(start: number): void {
    const length = this.out.length - start - 4
    this.out.patchInt32(start, length)
    if (this.#events.length > 0) this.#putEventsBefore(start)
    if (length >= minSharedBytes + headBytes && this.#host.unsent.isScarce)
      this.#cuts.push(this.out.length - 4 - length + headBytes, this.out.length)
    this.sent++
    this.#stats.packetsSent++
    this.#stats.lastResponseBytes = length
    this.#stats.responseBytes.add(length)
    this.#queueFlush()
  }

  /** Writes a complete reply without a body. */
  header(xid: number, zxid: bigint, err: number): void {
    const start = this.begin()
    replyHeader.write(this.out, { xid, zxid, err })
    this.end(start)
  }

  event(type: number, path: string, zxid: bigint): void {
    this.#events.push(this.#writers.eventFrame(type, path, zxid))
    this.#queueFlush()
  }

  #moveEvents(): void {
    if (this.#events.length === 0) return
    for (const event of this.#events) {
      this.#stats.watchBytes += event.length
      this.forcedBytes += event.length
      this.out.bytes(event)
      this.sent++
      this.#stats.packetsSent++
    }
    this.#events = []
  }

  #putEventsBefore(start: number): void {
    const reply = Buffer.from(this.out.written().subarray(start))
    this.out.truncate(start)
    this.#moveEvents()
    this.out.bytes(reply)
  }

  #queueFlush(): void {
    if (this.#isFlushQueued) return
    this.#isFlushQueued = true
    queueMicrotask(this.#flushIfDue)
  }

  readonly #flushIfDue = (): void => {
    this.#isFlushQueued = false
    const { shares } = this.#host
    const mayWait = this.#out === null && this.#events.length > 0 && this.#events.length < maxWaitingEvents
    if (mayWait && !shares.hasTime(this.#eventShare)) shares.wait(this.#eventShare)
    else this.flush()
  }

  /** Sends the written replies. */
  flush(): void {
    this.#moveEvents()
    const out = this.#out
    if (out === null) return
    this.#onLeaving()
    const { forcedBytes } = this
    this.forcedBytes = 0
    this.#out = null
    if (this.#cuts.length > 0) return this.#flushShared(out, forcedBytes)
    // The socket may keep the bytes after this tick, so they are copied if the writer is reused.
    const isReused = out.length <= keptBytes
    const bytes = isReused ? Buffer.from(out.written()) : out.written()
    if (isReused) this.#writers.release(out)
    this.#socket.writeNow(bytes)
    this.#host.unsent.wrote(this.#socket, bytes.length, this.#sender, forcedBytes)
  }

  #flushShared(out: ByteWriter, forcedBytes: number): void {
    const bytes = out.written()
    const cuts = [0, ...this.#cuts]
    this.#cuts = []
    const pieces = cuts.map((cut, at) => bytes.subarray(cut, cuts[at + 1])).filter(({ length }) => length > 0)
    this.#host.unsent.writeShared(this.#socket, pieces, this.#sender, forcedBytes)
    this.#writers.release(out)
  }
}
