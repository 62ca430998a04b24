import dns from 'node:dns'
import { Server } from 'node:net'
import type { Actor } from '../actor.ts'
import type { Patches } from './patches.ts'

const firstEphemeralPort = 49_152
const localhost = { address: '127.0.0.1', family: 4 }

/** Lets servers listen without a real port. Each process has its own ports, as a container has. */
export function interceptServers(patches: Patches): void {
  patches.replace(Server.prototype, 'listen', (actor, args, _, server: Server) => {
    const onListening = args.find(arg => typeof arg === 'function')
    if (onListening !== undefined) server.once('listening', onListening)
    listen(actor, server, Number(args[0]?.port ?? args[0]))
    return server
  })
  // Frameworks such as Fastify look up localhost before they listen.
  patches.replace(dns, 'lookup', (actor, args, original) => {
    if (args[0] !== 'localhost') return original(...args)
    const result = args[1]?.all ? [[localhost]] : [localhost.address, localhost.family]
    return actor.clock.soon(() => args.at(-1)(null, ...result))
  })
}

function listen(actor: Actor, server: Server, requestedPort: number): void {
  const { listeners } = actor.run.http
  const highestPort = Math.max(firstEphemeralPort, ...[...listeners].map(({ port }) => port))
  const listener = { actor, server, port: requestedPort || highestPort + 1 }
  let hasRef = !Reflect.get(server, '_unref')
  // Fake the server's native handle, so that Node's own `close`, `address`, `ref` and `unref` keep working.
  const handle = {
    isAlive: () => hasRef,
    ref() {
      hasRef = true
    },
    unref() {
      hasRef = false
    },
    getsockname(into: object) {
      Object.assign(into, { address: localhost.address, family: 'IPv4', port: listener.port })
    },
    close() {
      listeners.delete(listener)
      actor.handles.delete(handle)
    },
  }
  Reflect.set(server, '_handle', handle)
  // Omit the Date header. Node caches that header's value, and refreshes the cache with a timer that all
  // servers share. The cache would carry state from one process or run to the next.
  server.prependListener('request', (_, response) => {
    response.sendDate = false
  })
  actor.handles.add(handle)
  listeners.add(listener)
  actor.did(() => `began to listen on port ${listener.port}`)
  process.nextTick(() => server.emit('listening'))
}
