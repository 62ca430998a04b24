import type { Server as HttpServer } from 'node:http'
import { createServer, type Server } from 'node:net'
import type { TlsServer } from '../tls/settings.ts'
import { dispatchByProtocol, tlsServer } from './tls.ts'

/**
 * Lets an HTTP server accept its connections over TLS. Passes clients without TLS to `plain`, for example to
 * redirect them, or disconnects them if it is null. Listen on the returned server, not on `secure`.
 */
export function secureHttp(secure: HttpServer, tls: TlsServer, plain: HttpServer | null = null): Server {
  const handshakes = tlsServer(tls, socket => secure.emit('connection', socket))
  return createServer({ noDelay: true, pauseOnConnect: true }, socket => {
    if (plain === null) handshakes.emit('connection', socket)
    else dispatchByProtocol(socket, handshakes, accepted => plain.emit('connection', accepted))
  })
}
