import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Actor } from '../actor.ts'
import { MemorySocket } from './memory-socket.ts'
import type { Listener } from './services.ts'

interface End {
  readonly actor: Actor
  readonly socket: Duplex
}

const latencyMs = 1

/**
 * Forwards a request for a protocol upgrade, such as a WebSocket handshake, and then all bytes in both
 * directions.
 */
export function openTunnel(client: End, request: IncomingMessage, { actor, server }: Listener): void {
  const [socket, serverSide] = MemorySocket.pair()
  deliver(actor, () => {
    actor.did(() => `received a ${request.headers.upgrade} connection to ${request.url}`)
    server.emit('connection', serverSide)
    socket.write(headOf(request))
  })
  forward(client, { actor, socket })
  forward({ actor, socket }, client)
}

/**
 * Copies bytes in one direction. The receiver sees the end of the stream when the sender closes its socket or
 * exits.
 */
function forward(sender: End, receiver: End): void {
  const close = () => {
    sender.actor.handles.delete(handle)
    deliver(receiver.actor, () => receiver.socket.end())
  }
  const handle = { isAlive: () => true, close }
  sender.actor.handles.add(handle)
  sender.actor.enter(() =>
    sender.socket
      .on('data', chunk => deliver(receiver.actor, () => receiver.socket.write(chunk)))
      .on('end', close),
  )
}

function deliver(actor: Actor, task: () => void): void {
  actor.after(latencyMs, () => actor.enter(task))
}

function headOf({ method, url, headers }: IncomingMessage): string {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`)
  return [`${method} ${url} HTTP/1.1`, ...lines, '', ''].join('\r\n')
}
