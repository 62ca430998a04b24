import http, { type ClientRequest, type IncomingMessage } from 'node:http'
import net from 'node:net'
import type { Duplex } from 'node:stream'
import tls from 'node:tls'
import { type Actor, isAssertion, realGlobal } from '../actor.ts'
import { brief } from '../brief.ts'
import { decompressed, socketTo } from '../http/bridges.ts'
import type { HttpService } from '../http/services.ts'
import { openTunnel } from '../http/tunnel.ts'
import { callFaults } from '../options.ts'
import { callRemote } from '../wrap.ts'
import type { Patches } from './patches.ts'
import { areSocketsFaked, refuse, useFake } from './real-io.ts'

type Fetch = typeof fetch

/**
 * Intercepts HTTP requests, and gives them the same latency and faults as calls through `sim.wrap`. A request
 * goes to the matching `sim.http` handler or simulated server. If there is none, it goes to the fake `fetch`
 * that the test, msw or nock installed before the simulation.
 */
export function interceptHttpClients(patches: Patches): void {
  const stub = /internal\/deps\/undici|lazyUndici/.test(`${fetch}`) ? null : fetch
  /**
   * Finds the service that answers a URL, or fails the run. Call this synchronously from the program's
   * request, so that the error can name the program's file and line.
   */
  const serviceFor = (actor: Actor, url: URL, client: string) => {
    const service = actor.run.http.find(actor, url) ?? stub
    if (service !== null) return service
    throw refuse(
      actor,
      `${client} for ${url.origin}`,
      `Answer its requests with sim.http('${url.origin}', request => Response.json(…)). A server in a simulated process has the name of its process as its host`,
    )
  }
  const connect = (actor: Actor, url: URL, client: string) => {
    const service = serviceFor(actor, url, client)
    const upgrade = (request: IncomingMessage, socket: Duplex) => {
      const listeners = typeof service === 'function' ? undefined : service.listeners?.()
      if (listeners === undefined)
        refuse(
          actor,
          `a ${request.headers.upgrade} connection to ${url.origin}`,
          `${useFake}. The server can also run in its own sim.process`,
        )
      else if (listeners.length === 0) socket.destroy()
      else openTunnel({ actor, socket }, request, actor.chance.pick(listeners))
    }
    // Clients of node:http follow redirects themselves.
    return socketTo(
      url.origin,
      (target, init) => send(actor, service, [target, { ...init, redirect: 'manual' }]),
      upgrade,
    )
  }

  patches.replace(globalThis, 'fetch', async (actor, args) => {
    const service = serviceFor(actor, urlOf(args[0]), 'fetch')
    const response = await send(actor, service, args as Parameters<Fetch>)
    return service === stub ? response : decompressed(response)
  })

  patches.replace(http.Agent.prototype, 'addRequest', (actor, [request, { host, port, path }]) => {
    const { protocol, path: target = path } = request as ClientRequest
    // If environment variables configure a proxy, the path of the request is the whole URL.
    const url = URL.parse(target) ?? new URL(`${protocol}//${net.isIPv6(host) ? `[${host}]` : host}:${port}`)
    request.onSocket(connect(actor, url, 'an HTTP request'))
  })

  // Also intercept `net.connect` and `tls.connect`, because the package undici bypasses `http.Agent`.
  for (const [module, protocol, event] of [
    [net, 'http:', 'connect'],
    [tls, 'https:', 'secureConnect'],
  ] as const)
    patches.replace(module, 'connect', (actor, args, original) => {
      const url = URL.parse(`${protocol}//${args[0]?.host}:${args[0]?.port}`)
      if (url === null || actor.run.http.find(actor, url) === null) return original(...args)
      const socket = connect(actor, url, 'a socket')
      if (typeof args[1] === 'function') socket.once(event, args[1])
      process.nextTick(() => socket.emit(event))
      return socket
    })
}

function urlOf(input: Parameters<Fetch>[0]): URL {
  return new URL(input instanceof Request ? input.url : input)
}

async function send(caller: Actor, service: HttpService | Fetch, args: Parameters<Fetch>): Promise<Response> {
  const [input, init] = args
  const url = urlOf(input)
  const given = input instanceof Request ? input : undefined
  const method = (init?.method ?? given?.method ?? 'GET').toUpperCase()
  const signal = init?.signal ?? given?.signal
  // Do not pass the AbortSignal on: a real server also keeps handling a request that its client has aborted.
  const remoteArgs: Parameters<Fetch> = signal === undefined ? args : [input, { ...init, signal: null }]
  const isStub = typeof service === 'function'
  const request = isStub ? null : new Request(...remoteArgs)
  const body = init?.body ?? (given?.body ? await (request ?? given).clone().text() : null)
  return callRemote(caller, {
    name: `${method} ${url.host}`,
    text: `called ${method} ${url.href}${body === null ? '' : ` with ${brief(body)}`}`,
    faults: isStub ? callFaults : service.faults,
    signal,
    invoke: () => (isStub ? askStub(service, remoteArgs) : askService(caller, service, request!)),
    describe: response => `status ${response?.status ?? 'undefined'}`,
    wrapFault: fetchFailed,
  })
}

function fetchFailed(cause: unknown): Error {
  return new TypeError('fetch failed', { cause })
}

async function askService({ run }: Actor, { handler }: HttpService, request: Request): Promise<Response> {
  let response: Response
  try {
    response = await handler(request)
  } catch (error) {
    throw isAssertion(error) ? error : fetchFailed(error)
  }
  if (typeof response?.arrayBuffer !== 'function')
    run.refuse(
      new TypeError(
        `the handler of sim.http returned ${brief(response)} for ${request.url}. Return a Response, such as Response.json(…)`,
      ),
    )
  return Object.defineProperty(response, 'url', { value: request.url, configurable: true })
}

async function askStub(stub: Fetch, args: Parameters<Fetch>): Promise<Response> {
  if (!areSocketsFaked()) return stub(...args)
  // An HTTP mock that works at the socket level still uses Node's real `fetch`, whose connection pool and
  // timers would outlive the run. So use a new agent without keep-alive or timeouts. The class for that agent
  // comes from Node's global agent, which exists only after the first use of `Request`.
  const request = new Request(...args)
  const globalAgent =
    Reflect.get(realGlobal, Symbol.for('undici.globalDispatcher.2')) ??
    Reflect.get(realGlobal, Symbol.for('undici.globalDispatcher.1'))
  const dispatcher = new globalAgent.constructor({
    pipelining: 0,
    headersTimeout: 0,
    bodyTimeout: 0,
    connect: { timeout: 0, autoSelectFamily: false },
  })
  return args[0] instanceof Request
    ? stub(request, { dispatcher })
    : stub(args[0], { ...args[1], dispatcher })
}
