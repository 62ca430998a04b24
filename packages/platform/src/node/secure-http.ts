import type { Server as HttpServer } from 'node:http'
import { createServer, type Server } from 'node:net'
import type { TlsServer } from '../tls/settings.ts'
import { dispatchByProtocol, tlsServer } from './tls.ts'

/**
 * Lets the HTTP server `secure` accept connections over TLS. A client that does not use TLS is passed to the
 * server `plain`, which may redirect the client. If `plain` is null, such a client is disconnected. Listen on
 * the returned server, not on `secure`.
 */
export function secureHttp(secure: HttpServer, tls: TlsServer, plain: HttpServer | null = null): Server {
  const handshakes = tlsServer(tls, socket => secure.emit('connection', socket))
  return createServer({ noDelay: true, pauseOnConnect: true }, socket => {
    if (plain === null) handshakes.emit('connection', socket)
    else dispatchByProtocol(socket, handshakes, accepted => plain.emit('connection', accepted))
  })
}
