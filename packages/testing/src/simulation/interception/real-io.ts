import { constants } from 'node:os'
import type { Actor, Context } from '../actor.ts'
import type { Handler, Patches } from './patches.ts'

export const useFake =
  'Wrap a fake with sim.wrap, and pass it to the program, or replace the package with the option `mocks` of sim.process'
const networkFix = `${useFake}. To reach the cluster, create one of Vivarium's clients inside the process, without TLS or a socket factory`
const programFix = `${useFake}. Another program can run in its own sim.process`

/**
 * Matches the stack frames of callers whose file access is not part of the program under test: module
 * loaders, and code that formats stack traces.
 */
const tools =
  /node:internal\/(modules|assert|util|errors|source_map)|jest-(runtime|resolve)|@jest.transform|module-runner|vite-node/
const fileChange = /\b(writeFile|appendFile|mkdir|rm|rmdir|unlink|rename|copyFile|truncate)\b.*\(node:/

export function callers(): string[] {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 40
  const { stack = '' } = new Error()
  Error.stackTraceLimit = stackTraceLimit
  return stack.split('\n').slice(1)
}

/** Returns an error whose message names the file and line of the user's code that is running now. */
export function errorAtCaller(describe: (place: string) => string): Error {
  const foreign = callers().filter(frame => !/node:|(src|dist).simulation[\\/]|<anonymous>\)/.test(frame))
  const place = foreign.find(frame => !frame.includes('node_modules')) ?? foreign[0] ?? 'at an unknown place'
  const message = describe(place.trim())
  return Object.assign(new Error(message), { stack: [`Error: ${message}`, ...foreign].join('\n') })
}

/**
 * Fails the run because of an operation that cannot be simulated, and returns the error to throw. The run
 * fails even if the program catches that error.
 */
export function refuse(actor: Actor, what: string, fix: string): Error {
  const error = errorAtCaller(
    place => `${actor.name} used ${what} ${place}, which the simulation cannot control. ${fix}`,
  )
  actor.run.refuse(error)
  return error
}

/** Whether a library such as msw or nock has replaced the function with which sockets connect. */
let hasFakeSockets = false

export function areSocketsFaked(): boolean {
  return hasFakeSockets
}

/** Refuses real I/O before it has any effect. */
export function interceptIo(patches: Patches): void {
  const guardAll = (module: string, pattern: RegExp, fix: string) => {
    const target = process.getBuiltinModule(module)!
    for (const name of Object.keys(target).filter(key => pattern.test(key))) {
      const handler: Handler = (actor, [subject]) => {
        throw refuse(
          actor,
          `${module}.${name}${typeof subject === 'string' ? ` for ${subject.slice(0, 100)}` : ''}`,
          fix,
        )
      }
      patches.replace(target, name, handler, handler)
    }
  }
  guardAll('child_process', /^[a-z]/, programFix)
  guardAll('worker_threads', /^Worker$/, programFix)
  guardAll('dgram', /^createSocket$/, networkFix)
  for (const module of ['dns', 'dns/promises']) guardAll(module, /^(lookup|resolve|reverse)/, networkFix)
  const { prototype } = process.getBuiltinModule('node:net').Socket
  hasFakeSockets = !`${prototype.connect}`.includes('lookupAndConnect')
  patches.replace(prototype, 'connect', (actor, args, original) => {
    // Let HTTP mocks such as msw connect their fake sockets. The code of a mock runs as the test's actor. If
    // a mock forwards a request to the real network, `guardResource` stops the connection.
    if (hasFakeSockets && actor.program === null) return original(...args)
    throw refuse(actor, 'a real socket', networkFix)
  })
}

/**
 * Detects real I/O that has bypassed the patched functions, from the type of the asynchronous resource that
 * Node creates for that I/O.
 */
export function guardResource(type: string, resource: object, { run, actor }: Context): void {
  if (/^(FSREQ|FILEHANDLE)/.test(type)) {
    // Stop simulated time until this file operation ends. It may come from Node itself: before Node 25,
    // `import()` reads files asynchronously.
    run.isReadingFiles = true
    if (actor === undefined || actor.program === null) return
    const frames = callers().filter(frame => !frame.includes('at async '))
    if (frames.some(frame => fileChange.test(frame)) && !frames.some(frame => tools.test(frame)))
      refuse(
        actor,
        'a function of node:fs that a module has kept in a variable',
        'The call has changed a real file. Pass the URL of the module to sim.process, so that it is loaded inside the simulation',
      )
    return
  }
  if (actor === undefined) return
  if (/^(WORKER|PROCESSWRAP|FSEVENTWRAP|STATWATCHER|UDPWRAP|GETADDRINFO|QUERYWRAP)/.test(type))
    refuse(actor, `real I/O (${type})`, useFake)
  if (type === 'TCPWRAP' || type === 'PIPEWRAP') {
    const connect = (_: unknown, address: string, port = '') => {
      refuse(
        actor,
        `a real connection to ${address}:${port}`,
        'Add a handler for the request to your HTTP fake, or use sim.http',
      )
      return -constants.errno.ECONNREFUSED
    }
    Object.assign(resource, { connect, connect6: connect })
  }
}
