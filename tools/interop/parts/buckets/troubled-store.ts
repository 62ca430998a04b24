import {
  type ClientRequest,
  createServer,
  type IncomingMessage,
  request,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'

const errors = { 500: 'InternalError', 503: 'SlowDown', 429: 'TooManyRequests' } as const
type Status = keyof typeof errors
const delayMs = 300

/**
 * Every second request has one of these, in turn. The others get through, because clients give up after a few
 * attempts.
 */
const troubles = [500, 'late', 503, 'request lost', 429, 'answer lost', 'answer cut'] as const
type Trouble = (typeof troubles)[number] | 'away' | null

/**
 * An HTTP proxy between clients and an object store, which injects the faults that stores and networks have.
 */
export class TroubledStore implements AsyncDisposable {
  readonly #counts = new Map<string, number>()
  readonly #target: URL
  readonly #server = createServer((received, answer) => this.#take(received, answer))
  /** Whether every request loses its connection. */
  isDown = false
  #next = 0

  private constructor(target: string) {
    this.#target = new URL(target)
  }

  static async before(target: string): Promise<TroubledStore> {
    const store = new TroubledStore(target)
    await new Promise<void>(resolve => store.#server.listen(0, '127.0.0.1', resolve))
    return store
  }

  get address(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** How often each fault was injected. */
  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts)
  }

  #nextTrouble(): Trouble {
    const at = this.#next++
    return at % 2 === 0 ? null : troubles[((at - 1) / 2) % troubles.length]!
  }

  #take(received: IncomingMessage, answer: ServerResponse): void {
    received.on('error', () => {})
    answer.on('error', () => {})
    const trouble = this.isDown ? 'away' : this.#nextTrouble()
    this.#counts.set(String(trouble), (this.#counts.get(String(trouble)) ?? 0) + 1)
    if (trouble === 'away' || trouble === 'request lost') received.socket.destroy()
    else if (trouble === 'late') setTimeout(() => this.#forward(received, answer, trouble), delayMs)
    else if (typeof trouble === 'number') refuse(received, answer, trouble)
    else this.#forward(received, answer, trouble)
  }

  #forward(received: IncomingMessage, answer: ServerResponse, trouble: Trouble): void {
    const { hostname: host, port } = this.#target
    const { method, url: path, headers } = received
    const sent: ClientRequest = request({ host, port, method, path, headers }, response => {
      if (trouble === 'answer lost') {
        response.resume()
        received.socket.destroy()
        return
      }
      answer.writeHead(response.statusCode!, response.headers)
      if (trouble !== 'answer cut') return response.pipe(answer)
      response.once('data', (piece: Buffer) => {
        response.pause()
        answer.write(piece.subarray(0, piece.length / 2), () => received.socket.destroy())
      })
      response.once('end', () => answer.end())
    })
    sent.on('error', () => received.socket.destroy())
    received.pipe(sent)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise(resolve => this.#server.close(resolve))
  }
}

function refuse(received: IncomingMessage, answer: ServerResponse, status: Status): void {
  received.resume()
  received.once('end', () => {
    const body = `<?xml version="1.0"?><Error><Code>${errors[status]}</Code><Message>Try again later</Message></Error>`
    answer.writeHead(status, { 'content-type': 'application/xml', 'content-length': body.length })
    answer.end(received.method === 'HEAD' ? '' : body)
  })
}
