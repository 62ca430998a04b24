import type { RequestTimes } from '../metrics/request-times.ts'
import type { Block, BlockPool } from '../requests/block-pool.ts'
import type { Handler, PipelinedHandler, Reply, RequestContext } from '../requests/handler.ts'

/** The parts of a request that its response needs, and its measurements. */
export interface ServedRequest extends RequestContext {
  readonly times: RequestTimes
  readonly receivedMs: number
  /** When its handler was called. */
  readonly servedMs: number
}

/** A pending response. It must wait until the responses to all earlier requests have been sent. */
export class DueResponse implements Reply {
  readonly handler: Handler | PipelinedHandler
  readonly request: ServedRequest
  /** undefined until it is known; null if the client expects none. */
  response: unknown
  readonly #memory: BlockPool
  readonly #block: Block
  readonly #connection: { sendDue(): void; close(reason: string): void }

  constructor(
    handler: Handler | PipelinedHandler,
    request: ServedRequest,
    block: Block,
    memory: BlockPool,
    connection: { sendDue(): void; close(reason: string): void },
  ) {
    this.handler = handler
    this.request = request
    this.response = undefined
    this.#block = block
    this.#memory = memory
    this.#connection = connection
    block.users++
  }

  release(isReusable: boolean): void {
    this.#memory.release(this.#block, isReusable)
  }

  send(response: unknown): void {
    this.response = response
    this.#connection.sendDue()
  }

  close(reason: string): void {
    this.#connection.close(reason)
  }
}
