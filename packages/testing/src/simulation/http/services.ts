import type { Server } from 'node:net'
import type { Actor } from '../actor.ts'
import { type CallFault, callFaults } from '../options.ts'
import { askServer } from './bridges.ts'

export type HttpHandler = (request: Request) => Response | Promise<Response>

export interface HttpService {
  readonly handler: HttpHandler
  readonly faults: readonly CallFault[]
  /** Returns the servers that are listening at the moment. A handler of `sim.http` has no servers. */
  readonly listeners?: () => Listener[]
}

export interface Listener {
  readonly actor: Actor
  readonly port: number
  readonly server: Server
}

const loopback = /^(localhost|127\.0\.0\.1|\[::1\])$/

/**
 * The destinations of HTTP requests in one run: the handlers of `sim.http`, and the HTTP servers that
 * simulated code has started.
 */
export class HttpServices {
  /** The handlers of `sim.http`, by origin. */
  readonly handlers = new Map<string, HttpService>()
  readonly listeners = new Set<Listener>()
  /** The host names of the programs. A program's host name is its name in lower case. */
  readonly hosts = new Set<string>()

  /** Returns the service that answers a caller's requests to a URL, or null if the simulation has none. */
  find(caller: Actor, url: URL): HttpService | null {
    const handled = this.handlers.get(url.origin)
    if (handled !== undefined) return handled
    const isProgram = this.hosts.has(url.hostname)
    if (url.protocol !== 'http:' || !(isProgram || loopback.test(url.hostname))) return null
    const candidates = () => {
      const atPort = [...this.listeners].filter(({ port }) => port === Number(url.port || 80))
      if (isProgram) return atPort.filter(({ actor }) => actor.program?.toLowerCase() === url.hostname)
      // Each process has its own localhost, but a server that the test itself has started is reachable on the
      // localhost of every process.
      return atPort.filter(({ actor }) => actor === caller || actor.program === null)
    }
    if (!isProgram && candidates().length === 0) return null
    const handler = (request: Request) => {
      const listeners = candidates()
      if (listeners.length === 0) throw connectionError('ECONNREFUSED', url.host)
      return deliver(caller.chance.pick(listeners), request)
    }
    return { handler, faults: callFaults, listeners: candidates }
  }
}

/** Runs a request in the process of a server. The request waits while the process is paused. */
function deliver({ actor, server }: Listener, request: Request): Promise<Response> {
  return new Promise((resolve, reject) => {
    const handle = { isAlive: () => true, close: () => reject(connectionError('ECONNRESET', actor.name)) }
    const serve = () => {
      actor.did(() => `received ${request.method} ${new URL(request.url).pathname}`)
      void askServer(actor, server, request)
        .then(resolve, reject)
        .finally(() => actor.handles.delete(handle))
    }
    actor.handles.add(handle)
    actor.after(1, () => actor.enter(serve))
  })
}

function connectionError(code: string, peer: string): Error {
  return Object.assign(new Error(`${code} ${peer}`), { code })
}
