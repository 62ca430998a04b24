/**
 * Keeps the bugs of a server's background work visible.
 *
 * Nobody waits for the result of a background loop. After a bug it may have stopped, or fail again at each retry,
 * and one stack trace in an old log file tells nobody. The process does not exit either, because the same input
 * would make all servers exit together. So the first bug of each task is kept until a restart: the log repeats it
 * every minute, and `/health` and a metric report it, on which the monitor raises BackgroundTaskFailed.
 */
import type { Clock, Timer } from '../clock.ts'
import type { Log } from '../log.ts'
import { isBug } from './bugs.ts'

const reminderMs = 60_000

export class BackgroundBugs {
  /** Called with the first bug of each task. */
  onBug: (task: string, error: Error) => void = () => {}
  readonly #clock: Clock
  readonly #log: Log
  readonly #bugs = new Map<string, Error>()
  #reminder: Timer | null = null
  #isStopped = false

  constructor({ clock, log }: { clock: Clock; log: Log }) {
    this.#clock = clock
    this.#log = log
  }

  /** The first bug that each task has hit, by task name. */
  get byTask(): ReadonlyMap<string, Error> {
    return this.#bugs
  }

  record(task: string, error: Error): void {
    if (this.#bugs.has(task)) return
    this.#bugs.set(task, error)
    if (!this.#isStopped) this.#reminder ??= this.#clock.every(reminderMs, () => this.#remind())
    this.onBug(task, error)
  }

  /**
   * Returns a logger that also records the bugs that it logs, with its name as the task. So do the loggers that are
   * derived from it, except for those named in `ignored`.
   */
  recording(log: Log, name: string, ignored: readonly string[] = []): Log {
    if (ignored.includes(name)) return log
    const at = (level: 'error' | 'warn' | 'info') => (message: string, error?: unknown) => {
      log[level](message, error)
      if (error !== undefined && isBug(error)) this.record(name, error as Error)
    }
    return {
      error: at('error'),
      warn: at('warn'),
      info: at('info'),
      debug: (message, error) => log.debug(message, error),
      get isDebugEnabled() {
        return log.isDebugEnabled
      },
      levels: log.levels,
      named: other => this.recording(log.named(other), other, ignored),
    }
  }

  describe(task: string): string {
    return `The background task "${task}" has hit a bug (${this.#bugs.get(task)}). Report the stack trace in the log, and restart this server.`
  }

  /** Describes each bug, for `/health`. */
  problems(): string[] {
    return Array.from(this.#bugs.keys(), task => this.describe(task))
  }

  stop(): void {
    this.#isStopped = true
    this.#reminder?.cancel()
  }

  #remind(): void {
    for (const problem of this.problems()) this.#log.warn(problem)
  }
}
