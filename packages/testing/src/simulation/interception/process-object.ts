import { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { format, parseEnv, stripVTControlCharacters } from 'node:util'
import { type Actor, context, currentActor, realGlobal } from '../actor.ts'
import { type Handler, type Patches, processes } from './patches.ts'

type Listener = ((...args: unknown[]) => unknown) & { listener?: unknown }

const maxKeptWrites = 8
const maxKeptLength = 300

const isProcess = (target: unknown) => processes.some(candidate => candidate === target)

/** Gives each simulated process its own pid, exit, signals and uncaught errors. */
export function interceptProcess(patches: Patches): void {
  for (const target of processes) {
    const { pid } = target
    patches.define(target, 'pid', { get: () => currentActor()?.pid ?? pid })
    interceptEnvironment(patches, target)
    const exit: Handler = (actor, [code = process.exitCode ?? actor.exitCode]) => {
      if (actor.program === null) actor.run.fail(new Error('the test called process.exit'))
      else actor.exit(Number(code))
      throw new Error(`${actor.name} has exited`)
    }
    patches.replace(target, 'exit', exit)
    patches.replace(target, 'kill', ({ run }, [pid, signal = 'SIGTERM']) => {
      const actor = run.actors.find(other => other.pid === pid && other.program !== null && !other.isOver)
      if (actor === undefined) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' })
      if (signal !== 0) actor.signal({ 2: 'SIGINT', 9: 'SIGKILL', 15: 'SIGTERM' }[signal as number] ?? signal)
      return true
    })
  }
  // Deliver an uncaught error to the simulated process that caused it, instead of to the test runner. Node
  // emits the error in the async context of the failing code, so `actor` is that process.
  patches.replace(realGlobal.process, 'emit', (actor, [event, ...args], original) => {
    if (event === 'uncaughtException' || event === 'unhandledRejection') actor.crash(args[0], event, args[1])
    else if (event === 'uncaughtExceptionMonitor') return false
    else if (actor.program !== null && /^SIG/.test(String(event))) return actor.events.emit(event, ...args)
    else return context.run(undefined, () => original(event, ...args))
    return true
  })
  interceptListeners(patches)
}

/** Gives a process that was loaded from a module its own environment variables and arguments. */
function interceptEnvironment(patches: Patches, target: NodeJS.Process): void {
  const shared = { env: target.env, argv: target.argv }
  for (const key of ['env', 'argv'] as const) {
    const holder = () => {
      const actor = currentActor()
      return actor?.[key] === undefined ? shared : actor
    }
    patches.define(target, key, {
      get: () => holder()[key],
      set(value) {
        holder()[key] = value
      },
    })
  }
  patches.replace(target, 'loadEnvFile', ({ env }, [path = '.env'], original) => {
    if (env === undefined) return original(path)
    for (const [name, value] of Object.entries(parseEnv(readFileSync(path, 'utf8')))) env[name] ??= value
  })
}

/**
 * Gives each simulated process its own listeners for `process.on(…)`. A listener that a process adds to any
 * other emitter runs as part of that process, and is removed when the process exits.
 */
function interceptListeners(patches: Patches): void {
  const { prototype } = EventEmitter
  const { removeListener } = prototype
  for (const name of ['on', 'addListener', 'prependListener'] as const) {
    const add = prototype[name]
    const handler: Handler = (actor, [event, listener], original, self) => {
      if (isProcess(self)) return add.call(actor.events, event, listener) && self
      if (typeof listener !== 'function' || actor.program === null) return original(event, listener)
      // Node removes a `once` listener by its identity, so such a listener must not be wrapped. It is still
      // removed when the process exits.
      const bound = listener.listener === undefined ? bind(actor, listener) : listener
      actor.cleanups.push(() => removeListener.call(self, event, bound))
      actor.isListening = true
      return original(event, bound)
    }
    patches.replace(prototype, name, handler)
  }
  for (const name of ['off', 'removeListener', 'removeAllListeners', 'listeners', 'listenerCount'] as const) {
    const real = prototype[name] as (...args: unknown[]) => unknown
    const handler: Handler = (actor, args, original, self) => {
      const result = isProcess(self) ? real.apply(actor.events, args) : original(...args)
      return result === actor.events ? self : result
    }
    patches.replace(prototype, name, handler)
  }
}

/** Makes a listener run as the process that added it, even if the test or another process emits the event. */
function bind(actor: Actor, listener: Listener): Listener {
  function bound(this: unknown, ...args: unknown[]): unknown {
    if (currentActor() === actor && !actor.isOver) return listener.apply(this, args)
    return actor.whenRunning(() => actor.enter(() => listener.apply(this, args)))
  }
  return Object.assign(bound, { listener })
}

/**
 * Captures the output of simulated processes, and prints it only when a seed is replayed, because hundreds of
 * runs would flood the terminal. Printing happens outside the simulation, so that the test runner's output
 * handlers are not intercepted.
 */
export function interceptOutput(patches: Patches): void {
  const print = (actor: Actor, text: () => string, write: (prefix: string) => unknown) => {
    const { options, world, history, plan, lastOutput } = actor.run
    const prefix = `${((world.nowMs - history.startMs) / 1_000).toFixed(3)} s ${actor.name}:`
    if (actor.program === null || (options.seed !== undefined && !actor.isOver))
      context.run(undefined, write, prefix)
    else if (plan.number === 0 && !actor.isOver) {
      const line = stripVTControlCharacters(text()).trim().slice(0, maxKeptLength).replace(/\s+/g, ' ')
      if (lastOutput.push(`${prefix} ${line}`) > maxKeptWrites) lastOutput.shift()
    }
  }
  for (const name of ['log', 'info', 'debug', 'warn', 'error', 'trace'])
    patches.replace(console, name, (actor, args, original) =>
      print(
        actor,
        () => format(...args),
        prefix => (actor.program === null ? original(...args) : original(prefix, format(...args))),
      ),
    )
  for (const target of processes)
    patches.replace(target, 'emitWarning', (_, [warning]) => console.warn(`Warning: ${warning}`))
  for (const stream of new Set(processes.flatMap(({ stdout, stderr }) => [stdout, stderr])))
    patches.replace(stream, 'write', (actor, args, original) => {
      const done = typeof args.at(-1) === 'function' ? args.pop() : null
      print(
        actor,
        () => `${args[0]}`,
        () => original(...args),
      )
      if (done !== null) process.nextTick(done)
      return true
    })
}
