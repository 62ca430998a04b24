import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import { runInThisContext } from 'node:vm'
import { type Clock, Fifo, type Network, type Timer } from '@vivarium/platform'
import type { SimulatedProcess } from '@vivarium/platform/internal'
import { Chance, type Machine } from '@vivarium/simulator/internal'
import { networkOf } from './connections.ts'
import type { InstanceDisk } from './instance-disk.ts'
import { seededCrypto } from './random.ts'
import type { Run } from './run.ts'
import type { Step } from './step.ts'

/**
 * Node's own global object. Under Jest, this differs from `globalThis`, because each test file gets a copy.
 */
export const realGlobal: typeof globalThis = runInThisContext('globalThis')

/**
 * Identifies the run and the actor (a simulated process, or the test) to which the executing code belongs.
 * `actor` is undefined in the code of the simulated brokers and ZooKeeper servers.
 */
export interface Context {
  readonly run: Run
  readonly actor?: Actor
}

const shared = realGlobal as unknown as Record<symbol, AsyncLocalStorage<Context | undefined> | undefined>
const key = Symbol.for('vivarium.simulationContext')
shared[key] ??= new AsyncLocalStorage()
export const context = shared[key]

export function currentActor(): Actor | undefined {
  return context.getStore()?.actor
}

/** The wall-clock time of the simulated machines at the start of each run. */
export const epochMs = 1_700_000_000_000
/**
 * If code reads the clock this many times without waiting, each further read advances the time. A busy loop
 * that waits for the clock can then end.
 */
const maxClockReads = 100_000

/**
 * A unit of simulated code that has its own timers, connections and random numbers. An actor is either one
 * process, from its start to its exit, or the test itself.
 */
export class Actor implements SimulatedProcess {
  readonly name: string
  /**
   * The name that was passed to `sim.process`. Null if this actor is the test, into which no faults are
   * injected.
   */
  readonly program: string | null
  readonly pid: number
  readonly run: Run
  readonly machine: Machine
  readonly chance: Chance
  readonly crypto: ReturnType<typeof seededCrypto>
  readonly clock: Clock
  readonly kafka: Network
  readonly zookeeper: Network
  readonly startMs: number
  readonly disk: InstanceDisk
  /** The globals that the modules of the process have assigned. */
  readonly globals: Record<string | symbol, unknown> = Object.create(null)
  /**
   * The working directory, environment and arguments of the process, if `sim.process` was given a module. If
   * `sim.process` was given a function, these fields are undefined, and the process sees the test runner's
   * values.
   */
  cwd: string | undefined
  env: NodeJS.ProcessEnv | undefined
  argv: string[] | undefined
  /**
   * Keeps objects from being garbage collected, such as the signals of `AbortSignal.timeout`. Collecting such
   * a signal cancels its timer at an unpredictable moment, so the run could not be replayed.
   */
  readonly retained: object[] = []
  /** Holds the listeners that the program adds to `process`. */
  readonly events = new EventEmitter()
  /**
   * Timers, connections and calls that have not finished. `isAlive` says whether the handle keeps the process
   * alive.
   */
  readonly handles = new Set<{ isAlive(): boolean; close?(): void }>()
  /** Functions to call when the process has ended. */
  readonly cleanups: (() => void)[] = []
  /** The longest session timeout that the process has asked a server for. */
  sessionMs = 0
  /** Describes the most recent operation that has taken effect. */
  lastWork: (() => string) | null = null
  isOver = false
  exitCode = 0
  /** Whether the program's function has returned. */
  hasReturned = false
  /**
   * Whether the process has registered an event listener or a callback. The test may still call that
   * listener, so the process does not exit merely because it is idle.
   */
  isListening = false
  /** Called with the exit code, unless the process was killed. */
  onExit: (code: number) => void = () => {}
  readonly #context: Context
  /** Tasks that wait for the end of a pause; null while the process runs. */
  #held: Fifo<() => void> | null = null
  #pauses = 0
  #isSignalled = false
  #clockReads = 0
  #busyMs = 0

  constructor(run: Run, name: string, program: string | null) {
    this.run = run
    this.name = name
    this.program = program
    this.pid = 1_000 + run.actors.push(this)
    this.#context = { run, actor: this }
    this.startMs = run.world.nowMs
    this.disk = run.diskOf(name)
    this.chance = new Chance(run.world.seed * 4_099 + this.pid)
    this.crypto = seededCrypto(this)
    this.machine = run.world.machine(`10.1.${this.pid >> 8}.${this.pid & 255}`)
    const { network } = this.machine.start()
    this.kafka = networkOf(this, network, 'kafka')
    this.zookeeper = networkOf(this, network, 'zookeeper')
    this.clock = {
      wallMs: () => epochMs + Math.floor(this.nowMs()),
      monotonicMs: () => {
        this.checkUser()
        return this.nowMs()
      },
      soon: task => void this.#timer(0, task, false),
      after: (delayMs, task) => this.#timer(delayMs, task, false),
      every: (intervalMs, task) => this.#timer(intervalMs, task, true),
    }
  }

  nowMs(): number {
    if (++this.#clockReads > maxClockReads) this.#busyMs += 0.1
    return this.run.world.nowMs + this.#busyMs
  }

  /**
   * Called when code uses a Kafka or ZooKeeper client that belongs to this actor. Fails the run if that code
   * is in a different process. Killing or pausing that process would not stop the client, so faults would be
   * unrealistic.
   */
  checkUser(): void {
    const user = currentActor()
    if (user === undefined || user === this || (user.program === null && user.run === this.run)) return
    const earlier = this.run === user.run ? ' before its restart' : ' in an earlier run'
    const owner = this.name + (this.run !== user.run || this.name === user.name ? earlier : '')
    user.run.refuse(
      new Error(
        `${user.name} used a client that was created by ${owner}. Create clients inside the function of the process, or pass the URL of the program's module to sim.process, which loads the module afresh for each start`,
      ),
    )
  }

  /**
   * Starts a timer for a client library. Unlike the program's own timers, these timers are not fault
   * injection points.
   */
  #timer(delayMs: number, task: () => void, repeats: boolean): Timer {
    this.checkUser()
    const scope = new AsyncResource('SimulatedTimer')
    const handle = { isAlive: () => true }
    const fire = () => {
      if (!this.handles.has(handle)) return
      if (repeats) cancel = this.after(delayMs, fire)
      else this.handles.delete(handle)
      scope.runInAsyncScope(() => this.enter(task))
    }
    let cancel = this.after(delayMs, fire)
    this.handles.add(handle)
    return {
      cancel: () => {
        this.handles.delete(handle)
        cancel()
      },
    }
  }

  /** Schedules a task of the simulator for this process. Returns a function that cancels it. */
  after(delayMs: number, task: () => void): () => void {
    return this.run.world.timeline.after(delayMs, () => this.whenRunning(task))
  }

  /**
   * Calls `task` now if the process is running. If the process is paused, calls `task` when the process
   * resumes. If the process has exited, drops `task`.
   */
  whenRunning(task: () => void): void {
    if (this.isOver) return
    if (this.#held === null) task()
    else this.#held.push(task)
  }

  /** Runs code of the program. If the code throws, the process handles the error as an uncaught exception. */
  enter(task: () => void): void {
    if (this.isOver) return
    try {
      this.call(task)
    } catch (error) {
      this.crash(error, 'uncaughtException')
    }
  }

  /** Runs code of the program, and passes on its result or exception. */
  call<T>(task: () => T): T {
    this.#clockReads = 0
    this.run.active.add(this)
    return context.run(this.#context, task)
  }

  /**
   * Called at each point where a fault can be injected, such as just before a request is sent. Injects the
   * fault that is planned for this point, if any, and otherwise lets the operation proceed.
   */
  step(step: Step): void {
    if (!this.run.faults.strike(this, step)) step.proceed()
  }

  /** Notes a session timeout that the process has asked a server for. */
  extendSession(timeoutMs: number): void {
    this.sessionMs = Math.max(this.sessionMs, timeoutMs)
  }

  /** Records an operation for the timeline. */
  did(text: () => string, outcome = () => ''): void {
    if (this.program === null) return
    this.lastWork = text
    this.run.history.add(this, 'work', () => `${this.name} ${text()}${outcome()}`)
  }

  /**
   * Stops the process, as SIGSTOP does. Returns a function that resumes the process. On resuming, the task
   * `interrupted` runs first.
   */
  pause(interrupted: () => void): () => void {
    const held = new Fifo<() => void>()
    for (const task of [interrupted, ...(this.#held?.takeAll() ?? [])]) held.push(task)
    this.#held = held
    const pause = ++this.#pauses
    // Each task runs in a separate event, so that its promises settle before the next task starts.
    const resume = () => {
      if (this.isOver || pause !== this.#pauses) return
      const task = held.shift()
      if (task === undefined) this.#held = null
      else this.run.world.timeline.after(0, resume)
      task?.()
    }
    return resume
  }

  /** Sends a signal, which ends the process unless the program handles it. */
  signal(name: string): void {
    this.after(0, () => {
      this.#isSignalled = true
      if (name === 'SIGKILL' || this.events.listenerCount(name) === 0) this.exit(name)
      else this.enter(() => this.events.emit(name, name))
    })
  }

  /** Handles an error that the program has not caught, as Node does. */
  crash(error: unknown, origin: 'uncaughtException' | 'unhandledRejection', promise?: unknown): void {
    if (this.isOver) return
    if (this.program === null || isAssertion(error)) return this.run.fail(error)
    const event = [origin, 'uncaughtException'].find(name => this.events.listenerCount(name) > 0)
    try {
      if (event !== undefined)
        return void this.call(() =>
          this.events.emit(event, error, event === 'unhandledRejection' ? promise : origin),
        )
    } catch (thrown) {
      if (this.isOver) return
      error = thrown
    }
    this.run.history.add(this, 'life', () => `${this.name} crashed: ${firstLine(error)}`)
    // A crash fails the test only in the first run, which has no faults. In later runs, faults or the timing
    // of a rebalance can cause errors. A program may validly handle such an error by crashing and being
    // restarted.
    if (this.run.plan.number === 0) this.run.fail(error)
    this.#end(1)
  }

  /** Exits if nothing keeps the process alive. */
  exitIfIdle(): void {
    // Stay alive if the program's function has not returned yet, or if it has added listeners. The program
    // may then be waiting for a promise or an event from the test, and `handles` does not track such waits.
    if (!this.#isSignalled && this.exitCode === 0 && (!this.hasReturned || this.isListening)) return
    for (const handle of this.handles) if (handle.isAlive()) return
    this.exit(this.exitCode)
  }

  /** Ends the process with an exit code, or by a signal. */
  exit(status: number | string): void {
    if (this.isOver) return
    const how = typeof status === 'number' ? `with code ${status}` : `on ${status}`
    this.run.history.add(this, 'life', () => `${this.name} exited ${how}`)
    if (typeof status === 'string') this.events.removeAllListeners('exit')
    this.#end(typeof status === 'number' ? status : 1)
  }

  #end(code: number): void {
    const listeners = this.events.listeners('exit')
    this.events.removeAllListeners()
    for (const listener of listeners) this.enter(() => listener(code))
    if (this.isOver) return
    this.kill()
    this.onExit(code)
  }

  kill(): void {
    this.isOver = true
    this.#held = null
    for (const handle of this.handles) handle.close?.()
    this.handles.clear()
    for (const cleanup of this.cleanups.splice(0)) cleanup()
    this.machine.kill()
  }
}

/** Recognises the failed assertions of node:assert, Chai, Vitest and Jest. */
export function isAssertion(error: unknown): boolean {
  return 'matcherResult' in Object(error) || Object(error).name === 'AssertionError'
}

export function firstLine(error: unknown): string {
  return String(error).split('\n', 1)[0]!.slice(0, 200)
}
