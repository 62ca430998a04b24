import type { Clock, Log } from '@vivarium/platform'

/**
 * Maximum number of distinct errors logged per outage. A degraded service alternates between several errors.
 */
const maxLogged = 10

export interface Failure {
  /** The partition that it concerns. */
  readonly name: string
  /** The latest error. */
  readonly message: string
  /** When the first failed attempt began, and the last one ended. */
  readonly sinceMs: number
  readonly lastMs: number
}

/** The partitions for which remote storage keeps failing. Logs each error once. */
export class Failures {
  readonly #clock: Clock
  readonly #log: Log
  readonly #failures = new Map<string, Failure & { logged: Set<string> }>()

  constructor(clock: Clock, log: Log) {
    this.#clock = clock
    this.#log = log
  }

  get all(): readonly Failure[] {
    return [...this.#failures.values()]
  }

  /** `startMs`: when the failed attempt began. */
  note(name: string, effect: string, error: Error, startMs: number): void {
    const message = error.message.replace(/\.$/, '')
    const { sinceMs = startMs, logged = new Set<string>() } = this.#failures.get(name) ?? {}
    this.#failures.set(name, { name, message, sinceMs, lastMs: this.#clock.monotonicMs(), logged })
    if (logged.has(message) || logged.size === maxLogged) return
    logged.add(message)
    this.#log.warn(`[${name}] ${effect}: ${message}`)
  }

  recovered(name: string): void {
    if (this.#failures.delete(name)) this.#log.info(`[${name}] Remote storage has recovered`)
  }

  keepOnly(isRelevant: (failure: Failure) => boolean): void {
    for (const failure of this.#failures.values())
      if (!isRelevant(failure)) this.#failures.delete(failure.name)
  }
}
