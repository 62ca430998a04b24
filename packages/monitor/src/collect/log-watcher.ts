import type { Clock, Log } from '@vivarium/platform'
import type { LogRecord } from '../records.ts'
import type { LogFiles } from './log-files.ts'
import type { Position } from './log-follower.ts'
import { isParsed, LogReader, type LogSource } from './log-reader.ts'

/** At the very first start, the rules get only this much of each log, so that they do not wait for gigabytes of history. */
const maxBacklogBytes = 1024 * 1024
/** Several lines in a row without a known layout are not just a stray line, such as a JVM banner. */
const strayLines = 3

/** Reads one log for the rules, and tracks whether it can be parsed. */
export class LogWatcher {
  readonly source: LogSource
  /** Why the log cannot be read; null if it can. */
  problem: string | null = null
  readonly #reader: LogReader
  readonly #log: Log
  #unparsed = 0
  #hasParsed = false

  constructor(
    source: LogSource,
    world: { files: LogFiles; clock: Clock; log: Log },
    position: Position | null,
  ) {
    this.source = source
    this.#log = world.log
    this.#reader = new LogReader(source, world, {
      position,
      maxBacklogBytes,
      onGap: gap => world.log.warn(gap),
    })
  }

  /** Position of the last entry that the rules have seen. */
  get position(): Position | null {
    return this.#reader.position
  }

  /** Emits all new entries. Returns whether there were any. Never rejects for a problem with the file. */
  async read(onEntry: (record: LogRecord, ageMs: number) => void): Promise<boolean> {
    const { path } = this.source
    let hasRead = false
    for (let isCaughtUp = false; !isCaughtUp; ) {
      const polled = await this.#reader.poll().catch((error: Error) => error)
      if (polled instanceof Error) {
        this.#setProblem(`${path}: ${polled.message}`)
        return hasRead
      }
      isCaughtUp = polled.isCaughtUp
      hasRead ||= polled.entries.length > 0
      for (const { record, ageMs } of polled.entries) {
        this.#unparsed = isParsed(record) ? 0 : this.#unparsed + 1
        if (!isParsed(record)) continue
        this.#hasParsed = true
        onEntry(record, ageMs)
      }
    }
    if (this.#reader.isMissing) this.#setProblem(`${path} does not exist`)
    else if (this.#unparsed >= (this.#hasParsed ? strayLines : 1))
      this.#setProblem(`the layout of ${path} is not supported`)
    else this.#setProblem(null)
    return hasRead
  }

  #setProblem(problem: string | null): void {
    if (problem !== null && problem !== this.problem)
      this.#log.warn(`The log of ${this.source.name} cannot be read: ${problem}`)
    this.problem = problem
  }

  close(): Promise<void> {
    return this.#reader.close()
  }
}
