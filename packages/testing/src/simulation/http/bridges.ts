// Converts between node:http, which reads and writes sockets, and the Request and Response objects of
// `fetch`.
import http, { type IncomingMessage } from 'node:http'
import type { Server } from 'node:net'
import type { Duplex } from 'node:stream'
import { brotliDecompressSync, unzipSync, zstdDecompressSync } from 'node:zlib'
import type { Actor } from '../actor.ts'
import { MemorySocket } from './memory-socket.ts'

/**
 * Headers that are not forwarded, because they apply to a single connection or, like Date, contain the real
 * time.
 */
const localHeaders = /^(connection|keep-alive|transfer-encoding|content-length|expect|host|date)$/i

const decompressors = new Map<string | null, (body: ArrayBuffer) => Buffer<ArrayBuffer>>([
  ['gzip', unzipSync],
  ['deflate', unzipSync],
  ['br', brotliDecompressSync],
  ['zstd', zstdDecompressSync],
])

/**
 * Decompresses the body of a response, as `fetch` does. Clients of node:http decompress bodies themselves.
 */
export async function decompressed(response: Response): Promise<Response> {
  const decompress = decompressors.get(response.headers.get('content-encoding'))
  if (decompress === undefined || response.body === null) return response
  const plain = new Response(decompress(await response.arrayBuffer()), response)
  return Object.defineProperty(plain, 'url', { value: response.url })
}

/**
 * Returns a socket for an HTTP client. If the client writes a protocol upgrade request to the socket,
 * `upgrade` gets that request and the server's end of the socket. `send` gets every other request.
 */
export function socketTo(
  origin: string,
  send: (url: string, init: RequestInit) => Promise<Response>,
  upgrade: (request: IncomingMessage, socket: Duplex) => void,
): MemorySocket {
  const [clientSide, serverSide] = MemorySocket.pair()
  const server = http.createServer(async (incoming, outgoing) => {
    try {
      const url = incoming.url!.startsWith('/') ? origin + incoming.url : incoming.url!
      const response = await send(url, {
        method: incoming.method!,
        headers: headersOf(incoming),
        body: await bodyOf(incoming),
      })
      const body = Buffer.from(await response.arrayBuffer())
      outgoing.sendDate = false
      outgoing.statusCode = response.status
      for (const [name, value] of response.headers)
        if (!localHeaders.test(name)) outgoing.appendHeader(name, value)
      // Disable keep-alive, because a shared HTTP agent could hand the connection to another simulated
      // process.
      outgoing.setHeader('connection', 'close').end(body)
    } catch (error) {
      // Unwrap the error: `fetch` puts a connection error in `cause`, but node:http clients expect the error
      // itself.
      clientSide.destroy(Object(error).cause ?? error)
    }
  })
  server.on('upgrade', upgrade)
  server.emit('connection', serverSide)
  return clientSide
}

/** Sends a request to a server of node:http, as if a client had connected to the server. */
export async function askServer(actor: Actor, server: Server, request: Request): Promise<Response> {
  const body = Buffer.from(await request.arrayBuffer())
  const { host, pathname, search } = new URL(request.url)
  const [clientSide, serverSide] = MemorySocket.pair()
  server.emit('connection', serverSide)
  const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
    const headers = { ...Object.fromEntries(request.headers), host, 'content-length': body.length }
    const options = {
      method: request.method,
      path: pathname + search,
      headers,
      createConnection: () => clientSide,
    }
    new http.ClientRequest(options, resolve).on('error', reject).end(body)
  })
  if (incoming.headers['content-type']?.startsWith('text/event-stream'))
    actor.run.history.add(
      actor,
      'notice',
      () =>
        `${actor.name} began an event stream at ${pathname}, but the simulation delivers a response only when it has ended`,
    )
  return new Response(await bodyOf(incoming), {
    status: incoming.statusCode!,
    statusText: incoming.statusMessage!,
    headers: headersOf(incoming),
  })
}

function headersOf({ headersDistinct }: IncomingMessage): [string, string][] {
  return Object.entries(headersDistinct)
    .filter(([name]) => !localHeaders.test(name))
    .flatMap(([name, values = []]) => values.map((value): [string, string] => [name, value]))
}

async function bodyOf(message: IncomingMessage): Promise<Buffer<ArrayBuffer> | null> {
  const body = Buffer.concat(await message.toArray())
  return body.length === 0 ? null : body
}
