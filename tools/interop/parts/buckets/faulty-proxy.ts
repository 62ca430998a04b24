import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import type { StoreFault } from '../../../../packages/test-support/src/store-contract.ts'

/**
 * A proxy in front of an S3 service, which counts its traffic and can inject a fault into one step. A request
 * has four steps: its start, the middle of its body, the start of the response, and the middle of that. Empty
 * bodies have no middle.
 */
export class FaultyProxy implements AsyncDisposable {
  readonly #target: URL
  readonly #server = createServer((received, answer) => {
    this.#forward(received, answer).catch(() => answer.destroy())
  })
  #fault: StoreFault | null = null
  #stepsLeft = -1
  uploadsInFlight = 0
  /** Bytes in the bodies of all responses. */
  downloadedBytes = 0

  private constructor(target: string) {
    this.#target = new URL(target)
  }

  static async before(target: string): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(target)
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening')
    return proxy
  }

  get address(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Returns a function that tells whether the step was reached. */
  inject(fault: StoreFault, step: number): () => boolean {
    this.#fault = fault
    this.#stepsLeft = step
    return () => this.#stepsLeft < 0
  }

  /** Applies the fault if this is its step. Rejects if the request cannot continue. */
  async #step(answer: ServerResponse, rest: Buffer | null): Promise<void> {
    if (this.#stepsLeft-- !== 0) return
    if (this.#fault === 'delayed') return delay(100)
    if (this.#fault === 'corrupted') {
      if (rest !== null) rest[rest.length - 1]! ^= 1
      return
    }
    if (this.#fault === 'refused' && !answer.headersSent) {
      // This error is transient, but the SDK does not retry it, so the store sees it.
      answer.writeHead(409, { 'content-type': 'application/xml', connection: 'close' })
      answer.end(
        '<?xml version="1.0"?><Error><Code>OperationAborted</Code><Message>Try again</Message></Error>',
      )
      await once(answer, 'close')
    } else if (this.#fault === 'hanging') await once(answer, 'close')
    throw new Error('aborted')
  }

  async #forward(received: IncomingMessage, answer: ServerResponse): Promise<void> {
    if (received.method === 'PUT') {
      this.uploadsInFlight++
      answer.once('close', () => this.uploadsInFlight--)
    }
    await this.#step(answer, null)
    const { method, url: path, headers } = received
    const sent = request({
      host: this.#target.hostname,
      port: this.#target.port,
      method,
      path,
      headers,
      agent: false,
    })
    answer.once('close', () => sent.destroy())
    const responded = Promise.withResolvers<IncomingMessage>()
    sent.on('response', responded.resolve).on('error', () => answer.destroy())
    let isFirst = true
    for await (const piece of received as AsyncIterable<Buffer>) {
      const half = isFirst ? piece.length >> 1 : piece.length
      sent.write(piece.subarray(0, half))
      if (!isFirst) continue
      isFirst = false
      await this.#step(answer, piece.subarray(half))
      sent.write(piece.subarray(half))
    }
    sent.end()
    const response = await responded.promise
    const body = await buffer(response)
    this.downloadedBytes += body.length
    await this.#step(answer, null)
    answer.writeHead(response.statusCode!, response.headers)
    const half = body.length >> 1
    if (body.length > 0) {
      await new Promise(resolve => answer.write(body.subarray(0, half), resolve))
      await this.#step(answer, body.subarray(half))
    }
    answer.end(body.subarray(half))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise(resolve => this.#server.close(resolve))
  }
}
