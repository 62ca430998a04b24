import { Fifo } from '@vivarium/platform'
import { errorCode, opCode } from '@vivarium/zookeeper-protocol'
import type { ServerSettings } from '../settings.ts'
import type { ServerStats } from '../stats.ts'
import type { ClientConnection } from './connection.ts'
import type { PendingOperation } from './requests.ts'

interface Waiting {
  connection: ClientConnection
  operation: PendingOperation
  sinceMs: number
}

/**
 * Limits the number of requests in flight (`request_throttle_max_requests`). Further requests wait in arrival
 * order. A request that has waited too long (`throttled_op_wait_time`) is rejected with THROTTLEDOP, and a
 * request whose client has disconnected is dropped.
 */
export class RequestThrottle {
  readonly #values: ServerSettings['values']
  /** Maximum number of requests in flight; 0: no limit. */
  readonly #max: number
  readonly #stats: ServerStats
  readonly #nowMs: () => number
  readonly #process: (connection: ClientConnection, operation: PendingOperation) => void
  readonly #inProcess = new Set<PendingOperation>()
  readonly #waiting = new Fifo<Waiting>()

  /** `process` continues with a request that had to wait. */
  constructor(
    settings: ServerSettings,
    stats: ServerStats,
    nowMs: () => number,
    process: (connection: ClientConnection, operation: PendingOperation) => void,
  ) {
    this.#process = process
    this.#values = settings.values
    this.#max = settings.values.request_throttle_max_requests
    this.#stats = stats
    this.#nowMs = nowMs
  }

  #hasRoom(): boolean {
    return this.#inProcess.size < this.#max
  }

  /** Whether the request may be processed now. Otherwise it waits, and is passed to `process` later. */
  admits(connection: ClientConnection, operation: PendingOperation): boolean {
    if (this.#max <= 0) return true
    if (this.#waiting.length > 0 || !this.#hasRoom()) {
      this.#stats.requestsThrottled++
      this.#waiting.push({ connection, operation, sinceMs: this.#nowMs() })
      return false
    }
    this.#inProcess.add(operation)
    return true
  }

  /** Call when the request was answered, or its client has disconnected. */
  finished(operation: PendingOperation): void {
    if (this.#max <= 0 || !this.#inProcess.delete(operation)) return
    while (this.#waiting.length > 0 && this.#hasRoom()) this.#next(this.#waiting.shift()!)
  }

  #next({ connection, operation, sinceMs }: Waiting): void {
    if (!connection.hasSession) {
      this.#stats.staleRequests++
      if (this.#values.request_throttle_drop_stale && this.#values.request_stale_connection_check) {
        this.#stats.staleRequestsDropped++
        return
      }
    }
    const waitedMs = this.#nowMs() - sinceMs
    if (this.#values.request_stale_latency_check && waitedMs > connection.sessionTimeoutMs) {
      this.#stats.staleRequests++
      if (this.#values.request_throttle_drop_stale) {
        this.#stats.staleRequestsDropped++
        connection.close()
        return
      }
    }
    const mostMs = this.#values.throttled_op_wait_time
    if (mostMs > 0 && waitedMs > mostMs && operation.opCode !== opCode.closeSession) {
      this.#stats.throttledOperations++
      connection.requests.settled(operation, errorCode.THROTTLEDOP)
      return
    }
    // If the client has disconnected, `finished` will not be called for this request.
    if (connection.hasSession) this.#inProcess.add(operation)
    this.#process(connection, operation)
  }
}
