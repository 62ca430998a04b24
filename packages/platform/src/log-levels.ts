import { getOrInsert } from './base/collections.ts'

/**
 * `error`: someone must act. `warn`: someone may have to act. `info`: a state has changed. `debug`:
 * everything else.
 */
export type Level = 'error' | 'warn' | 'info' | 'debug'

/** The ancestor of all loggers, as in log4j. */
export const rootLogger = 'root'

/** The names of log4j and logback, which have more levels. Errors are always written. */
export const levelNames: ReadonlyMap<string, Level> = new Map([
  ['OFF', 'error'],
  ['FATAL', 'error'],
  ['ERROR', 'error'],
  ['WARN', 'warn'],
  ['INFO', 'info'],
  ['DEBUG', 'debug'],
  ['TRACE', 'debug'],
  ['ALL', 'debug'],
])

const ranks = { debug: 0, info: 1, warn: 2, error: 3 } as const

/** A logger writes events of this rank and above. The rank is updated when the levels change. */
export interface Threshold {
  rank: number
}

/**
 * The levels of a program's loggers. The levels can change at run time. A logger without its own level
 * inherits the level of its nearest ancestor. For example, `kafka.server` is the parent of
 * `kafka.server.KafkaServer`. `root` is an ancestor of every logger.
 */
export class LogLevels {
  readonly #given = new Map<string, Level>()
  readonly #thresholds = new Map<string, Threshold>()

  constructor(root: Level) {
    this.#given.set(rootLogger, root)
    this.thresholdOf(rootLogger)
  }

  /** Loggers that are in use, with their effective levels. */
  all(): Map<string, Level> {
    return new Map([...this.#thresholds.keys()].sort().map(name => [name, this.#levelOf(name)]))
  }

  /** Sets a logger's level, or (null) removes it, so that it inherits its parent's again. */
  set(name: string, level: Level | null): void {
    if (level === null) this.#given.delete(name)
    else this.#given.set(name, level)
    this.thresholdOf(name)
    for (const [other, threshold] of this.#thresholds) threshold.rank = ranks[this.#levelOf(other)]
  }

  /** @internal */
  writes(name: string, level: Level): boolean {
    return ranks[level] >= ranks[this.#levelOf(name)]
  }

  /** Shared by all logs of that name, so that a log need not look anything up for each event. */
  thresholdOf(name: string): Threshold {
    return getOrInsert(this.#thresholds, name, () => ({ rank: ranks[this.#levelOf(name)] }))
  }

  #levelOf(name: string): Level {
    for (let above = name; above !== ''; above = above.slice(0, Math.max(0, above.lastIndexOf('.')))) {
      const given = this.#given.get(above)
      if (given !== undefined) return given
    }
    return this.#given.get(rootLogger)!
  }
}

export function rankOf(level: Level): number {
  return ranks[level]
}
