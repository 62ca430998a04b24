import { ByteReader, ByteWriter } from '@vivarium/bytes'
import { assert, Fifo } from '@vivarium/platform'
import { nextCount } from '@vivarium/platform/internal/base'
import { errorCode } from '@vivarium/zookeeper-protocol'

/** Limits for requests that wait for a connection or a reply. Beyond them, new requests are rejected. */
const maxRequests = 100_000
const maxRequestBytes = 256 * 1024 * 1024

/**
 * Called once per request, with code 0 and the reply's body, or with an error code. May throw a
 * MalformedBytesError.
 */
export type Settle = (code: number, body: ByteReader) => void

interface Request {
  op: number
  body: Buffer
  settle: Settle
  /** Time at which the request fails if there is still no connection. */
  waitUntilMs: number
}

export const noBody: ByteReader = new ByteReader(Buffer.alloc(0))

/**
 * The pending requests of a session. Each request first waits for a connection, and then for its reply.
 * Replies arrive in request order.
 */
export class PendingRequests {
  readonly #waiting = new Fifo<Request>()
  readonly #sent = new Fifo<Request & { xid: number }>()
  #bytes = 0
  #nextXid: number

  constructor(firstXid: number) {
    this.#nextXid = firstXid
  }

  get isFull(): boolean {
    return this.#waiting.length + this.#sent.length >= maxRequests || this.#bytes >= maxRequestBytes
  }

  get isAnyWaiting(): boolean {
    return this.#waiting.length > 0
  }

  /** Time at which the first request stops waiting for a connection. */
  get nextDeadlineMs(): number {
    return this.#waiting.peek()?.waitUntilMs ?? Infinity
  }

  /** The request to which the next reply belongs; null if there is none. */
  get expectedXid(): number | null {
    return this.#sent.peek()?.xid ?? null
  }

  add(request: Request): void {
    this.#bytes += request.body.length
    this.#waiting.push(request)
  }

  /** Returns the next waiting request, which now expects a reply. */
  takeToSend(): { xid: number; op: number; body: Buffer } {
    const request = this.#waiting.shift()
    assert(request !== undefined, 'a request is waiting')
    const { op, body, settle, waitUntilMs } = request
    const sent = { xid: this.takeXid(), op, body, settle, waitUntilMs }
    this.#sent.push(sent)
    return sent
  }

  /** Returns the next positive xid. Others have special meanings. */
  takeXid(): number {
    const xid = this.#nextXid
    this.#nextXid = nextCount(xid)
    return xid
  }

  /** Settles the request that expects the next reply. */
  answer(code: number, body: ByteReader): void {
    const request = this.#sent.shift()
    assert(request !== undefined, 'a reply was expected')
    this.#finish(request, code, body)
  }

  /** Fails the requests that have waited too long for a connection. */
  giveUp(nowMs: number): void {
    while (this.nextDeadlineMs <= nowMs)
      this.#finish(this.#waiting.shift()!, errorCode.CONNECTIONLOSS, noBody)
  }

  failAll(code: number): void {
    const requests = [...this.#sent.takeAll(), ...this.#waiting.takeAll()]
    for (const request of requests) this.#finish(request, code, noBody)
  }

  #finish(request: Request, code: number, body: ByteReader): void {
    this.#bytes -= request.body.length
    assert(this.#bytes >= 0, 'every request is finished once')
    request.settle(code, body)
  }
}

/** Prefixes bytes with their length, as both sides do with every message. */
export function framed(length: number, fill: (writer: ByteWriter) => void): Buffer {
  const writer = new ByteWriter(4 + length)
  writer.int32(length)
  fill(writer)
  return writer.written()
}
