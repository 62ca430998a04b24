import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync } from 'node:fs'
import { dirname } from 'node:path'
import { backoff } from '@vivarium/platform'
import { bothLoopbacksVariable, serverEnvironment } from '@vivarium/platform/internal'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { serverArguments } from '../../programs.ts'
import type { PlannedProcess } from './plan/planned.ts'
import { type StopOptions, type Stopped, stopProcess } from './stopping.ts'

/** Called when processes start and exit. */
export interface SupervisorEvents {
  started(process: PlannedProcess, pid: number): void
  /** `restartInMs` is null if the process exited normally and is not restarted. */
  exited(process: PlannedProcess, how: string, restartInMs: number | null): void
}

export interface SupervisorOptions {
  restartDelayMs: number
  /**
   * Returns whether a crashed process may be restarted now. If the result is false, the supervisor asks again
   * once a second.
   */
  mayRestart?: () => boolean
}

const longestDelayMs = 30_000
const askAgainMs = 1_000

interface Child {
  planned: PlannedProcess
  handle: ChildProcess | null
  startedAtMs: number
  /** Number of crashes without a minute of running in between. */
  crashes: number
  restart: NodeJS.Timeout | null
  /** Whether it is restarted immediately when it exits. */
  isRestarting: boolean
}

/**
 * Starts the processes of a cluster and restarts those that crash. The backoff before a restart starts at
 * `restartDelayMs` and doubles with each crash, up to 30 s. A process that exits normally is restarted only
 * on request.
 */
export class Supervisor {
  readonly #children: Child[]
  readonly #events: SupervisorEvents
  readonly #options: SupervisorOptions
  #isStopping = false

  constructor(processes: readonly PlannedProcess[], events: SupervisorEvents, options: SupervisorOptions) {
    this.#children = processes.map(planned => ({
      planned,
      handle: null,
      startedAtMs: 0,
      crashes: 0,
      restart: null,
      isRestarting: false,
    }))
    this.#events = events
    this.#options = options
  }

  /** Starts all processes but those in `except`, which wait for `restart`. */
  startAll(except: readonly string[] = []): void {
    for (const child of this.#children) if (!except.includes(child.planned.name)) this.#start(child)
  }

  pids(): Record<string, number | null> {
    return Object.fromEntries(this.#children.map(c => [c.planned.name, c.handle?.pid ?? null]))
  }

  /** Stops a process gracefully and starts it again. Starts it if it is down. */
  async restart(name: string, options: StopOptions): Promise<void> {
    const child = this.#children.find(({ planned }) => planned.name === name)
    if (child === undefined || this.#isStopping) return
    if (child.handle === null) {
      if (child.restart !== null) clearTimeout(child.restart)
      return this.#start(child)
    }
    child.isRestarting = true
    await stopProcess(child.planned, child.handle, options)
  }

  /**
   * Stops all processes gracefully, in this order: dashboard, monitor, registry, brokers, ZooKeeper servers.
   * Returns the processes that did not exit gracefully.
   */
  async stopAll(options: StopOptions): Promise<Stopped[]> {
    this.#isStopping = true
    const ends: Stopped[] = []
    for (const role of ['dashboard', 'monitor', 'registry', 'broker', 'server'] as const) {
      const ofRole = this.#children.filter(c => c.planned.role === role)
      for (const { restart } of ofRole) if (restart !== null) clearTimeout(restart)
      const running = ofRole.filter(c => c.handle !== null)
      ends.push(...(await Promise.all(running.map(c => stopProcess(c.planned, c.handle!, options)))))
    }
    return ends.filter(({ isGraceful }) => !isGraceful)
  }

  /** Kills all processes immediately. */
  killAll(): void {
    this.#isStopping = true
    for (const { handle } of this.#children) handle?.kill('SIGKILL')
  }

  #start(child: Child): void {
    const { planned } = child
    child.restart = null
    child.startedAtMs = performance.now()
    try {
      child.handle = spawnServer(planned)
    } catch (error) {
      reportIfBug(error)
      // The spawn can fail, for example because the log file now belongs to another user, or because the
      // system cannot start more processes.
      return this.#exited(child, (error as Error).message, true)
    }
    const { handle } = child
    this.#events.started(planned, handle.pid ?? 0)
    handle.once('exit', (code, signal) => {
      if (child.handle === null) return
      this.#exited(child, signal ?? `exit code ${code}`, code !== 0 && signal !== 'SIGTERM')
    })
    handle.once('error', error => {
      if (child.handle !== null) this.#exited(child, error.message, true)
    })
  }

  #exited(child: Child, how: string, isCrash: boolean): void {
    child.handle = null
    if (this.#isStopping) return
    if (performance.now() - child.startedAtMs > 60_000) child.crashes = 0
    const backoffMs = isCrash ? restartDelay(this.#options.restartDelayMs, child.crashes++) : null
    const delayMs = child.isRestarting ? 0 : backoffMs
    child.isRestarting = false
    if (delayMs !== null) child.restart = setTimeout(() => this.#restart(child), delayMs)
    this.#events.exited(child.planned, how, delayMs)
  }

  #restart(child: Child): void {
    if (this.#options.mayRestart?.() !== false) return this.#start(child)
    // The process has not crashed, so its next start is not delayed further.
    child.crashes = 0
    child.restart = setTimeout(() => this.#restart(child), askAgainMs)
  }
}

function spawnServer(planned: PlannedProcess): ChildProcess {
  mkdirSync(dirname(planned.logFile), { recursive: true })
  const log = openSync(planned.logFile, 'a')
  try {
    const handle = spawn(
      process.execPath,
      [...serverArguments(planned.package, true), planned.configFile],
      // `detached` puts the process into its own process group, so that Ctrl-C reaches only the supervisor,
      // which then stops the servers gracefully. Standard input is connected to the log file, because
      // 'ignore' would need /dev/null, which minimal systems lack. That is harmless, because servers read no
      // input. VIVARIUM_LOG_FILE makes the server write and rotate its log file itself.
      {
        stdio: [log, log, log, 'ipc'],
        detached: true,
        windowsHide: true,
        env: {
          ...serverEnvironment(planned.package),
          VIVARIUM_LOG_FILE: planned.logFile,
          [bothLoopbacksVariable]: 'true',
        },
      },
    )
    handle.channel?.unref()
    return handle
  } finally {
    closeSync(log)
  }
}

/**
 * Returns the backoff before a restart, which doubles with each consecutive crash. The backoff is at most 30
 * seconds, or `firstMs` if that is longer.
 */
export function restartDelay(firstMs: number, crashesBefore: number): number {
  return backoff({ initialMs: firstMs, maxMs: Math.max(firstMs, longestDelayMs) }, crashesBefore)
}
