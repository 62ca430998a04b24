import type { DiskFile } from './disk.ts'
import type { TlsClient, TlsIdentity, TlsServer } from './tls/settings.ts'

/** Access to the network: byte streams between addresses. */
export interface Network {
  /**
   * Listens on an address. Port 0 chooses a free port. Rejects with Node's error, for example with `code`
   * EADDRINUSE. With `tls`, `onConnection` is called after the TLS handshake. `admit` is called for each new
   * connection before anything is read from it, even before the TLS handshake. If `admit` returns false, the
   * connection is closed.
   */
  listen(
    address: Address,
    onConnection: (connection: Connection) => void,
    options?: { tls?: TlsServer | undefined; admit?: (host: string) => boolean | Promise<boolean> },
  ): Promise<Listener>
  /**
   * Connects to an address, the TLS handshake included. Rejects if that fails or takes longer than
   * `timeoutMs`. An implementation may also end the attempt when `signal` aborts.
   */
  connect(
    address: Address,
    options: { timeoutMs: number; tls?: TlsClient | undefined; signal?: AbortSignal | undefined },
  ): Promise<Connection>
}

export interface Address {
  host: string
  port: number
}

/** Formats an address as `host:port`, with brackets around an IPv6 host. */
export function formatAddress({ host, port }: Address): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

/**
 * Parses `host:port`, with an IPv6 host in brackets. The host may be empty. As in Java's client, a protocol such as
 * `PLAINTEXT://` is ignored, because people copy addresses from a broker's `listeners`. Returns null for other text.
 */
export function parseAddress(text: string): Address | null {
  const [, host, port] = /^(?:[\w.-]+:\/\/)?\[?([^[\]/@\s]*?)\]?:(\d{1,5})$/.exec(text) ?? []
  return host === undefined || Number(port) > 65_535 ? null : { host, port: Number(port) }
}

const wildcards: ReadonlySet<string> = new Set(['0.0.0.0', '::', '0:0:0:0:0:0:0:0'])

/** Whether the host is a wildcard address, such as 0.0.0.0. */
export function isWildcard(host: string): boolean {
  return wildcards.has(host)
}

export interface Listener {
  readonly address: Address
  /** The IP address that the name in `address` has on this machine. Simulated networks have none. */
  readonly ip?: string
  /** Accepts no more connections. Existing ones stay open. */
  close(): Promise<void>
  /** Uses a new key and certificates for new connections. Only listeners with TLS have it. */
  replaceIdentity?(identity: TlsIdentity): void
}

/** A byte stream. Set its callbacks as soon as you get it, before the first event. */
export interface Connection {
  readonly remote: Address
  readonly local: Address
  /**
   * The name in the client's certificate, such as `CN=app,O=Example`, provided that a trusted CA has signed
   * the certificate. Undefined if the connection does not use TLS, or if the client has no certificate.
   */
  readonly peerName?: string | undefined
  /**
   * The certificate's former name (`tls/former-names.ts`), if it differs from `peerName`. It can never
   * be the `peerName` of another subject, because Java writes no such attribute names or unescaped characters.
   * @internal
   */
  readonly formerPeerName?: string | undefined
  /**
   * Whether the peer has a trusted certificate that is valid for `host`.
   * @internal
   */
  isCertifiedAs?(host: string): boolean
  /**
   * The time, on the monotonic clock, after which callers should switch to a new connection, because this
   * connection's authentication is about to expire.
   */
  replaceAfterMs?: number
  /** Called with each received chunk, which the receiver may keep. */
  onData: (chunk: Buffer) => void
  /**
   * Reads into the memory of `receiver` from now on, instead of calling `onData`. Not every implementation
   * has this method, so callers should use this module's exported function `receiveInto`, which has a
   * fallback.
   */
  receiveInto?(receiver: Receiver): void
  /** Called once when the connection has closed, with an error if it broke. */
  onClose: (error: Error | null) => void
  /** Called when writing is possible again after `write` returned false. */
  onDrain: () => void
  /**
   * Sends bytes, batched with all other writes in this turn of the event loop. Returns false on backpressure.
   * `onDone` is called once the connection no longer refers to `bytes`, because they have been sent or will
   * never be sent.
   */
  write(bytes: Uint8Array, onDone?: () => void): boolean
  /**
   * Sends bytes immediately, without batching. This is cheaper than `write` if the caller has already
   * collected all its data in one buffer.
   */
  writeNow(bytes: Uint8Array): boolean
  /**
   * Sends `head` and then a part of a file. Stops when the socket would block, or at the first bytes that are
   * not in the page cache. Returns the number of bytes sent, which may be 0; send the rest with `write`. The
   * file may be deleted immediately afterwards, but the sent part must not change until the peer has received
   * it. Not every implementation has this method.
   */
  sendFile?(head: Uint8Array, part: FilePart): number
  /**
   * Like `sendFile`, but uses another thread where that helps, and so can also send data that is not in the
   * page cache. Until the promise resolves, keep the file open and write nothing else to the connection.
   */
  sendFileInBackground?(head: Uint8Array, part: FilePart): Promise<number>
  /** Number of bytes that the kernel has not accepted yet. */
  readonly pendingBytes: number
  /**
   * The rest of the write that is in progress. `pendingBytes` falls only when a whole write has completed, so
   * this number shows sooner that a slow peer is reading.
   * @internal
   */
  readonly unwrittenBytes?: number
  /**
   * The bytes that the kernel has accepted, and the peer has not acknowledged; undefined if the system cannot
   * tell. Reading it costs a system call.
   * @internal
   */
  readonly unacknowledgedBytes?: number | undefined
  /**
   * Whether the connection uses TLS, and so keeps its own copy of all unsent bytes.
   * @internal
   */
  readonly isEncrypted?: boolean
  /**
   * Stops reading until `resume`, so that TCP applies backpressure to the peer. Writing stays possible, even
   * if the peer has half-closed.
   */
  pause(): void
  resume(): void
  /** Closes the connection after all written bytes have been sent, even if the peer never closes its side. */
  end(): void
  /** Closes the connection immediately. Unsent bytes are lost. */
  destroy(): void
}

export interface FilePart {
  readonly file: DiskFile
  readonly position: number
  readonly length: number
}

/** Provides reusable memory for received bytes, which is cheaper than a new buffer for each read. */
export interface Receiver {
  /**
   * Returns a buffer of at least one byte, into which the connection reads next. Nothing else may use that
   * buffer until `received` is called.
   */
  room(): Buffer
  /** Called when `byteCount` bytes are at the start of the memory that `room` returned last. */
  received(byteCount: number): void
}

/**
 * Makes a connection read directly into the memory of `receiver`. If the connection does not support that,
 * the received bytes are copied into that memory instead.
 */
export function receiveInto(connection: Connection, receiver: Receiver): void {
  if (connection.receiveInto === undefined) copyInto(connection, receiver)
  else connection.receiveInto(receiver)
}

/** Copies received bytes to the memory of `receiver`. */
export function copyInto(connection: Connection, receiver: Receiver): void {
  connection.onData = chunk => {
    for (let at = 0; at < chunk.length; ) {
      const count = chunk.copy(receiver.room(), 0, at)
      at += count
      receiver.received(count)
    }
  }
}
