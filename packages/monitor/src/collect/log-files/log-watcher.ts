import type { LogFiles } from '@vivarium/log-feed'
import type { Clock, Log } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { LogRecord } from '../../records.ts'
import type { Position } from './log-follower.ts'
import { isParsed, LogReader, type LogSource } from './log-reader.ts'

/**
 * On the monitor's first start, the alert rules read only this many bytes from the end of each log, so that
 * they are not delayed by gigabytes of history.
 */
const maxBacklogBytes = 1024 * 1024
/** Several lines in a row without a known layout are not just a stray line, such as a JVM banner. */
export const strayLines = 3

/** Reads one log for the rules, and tracks whether it can be parsed. */
export class LogWatcher {
  readonly source: LogSource
  /** Why the log cannot be read; null if it can. */
  problem: string | null = null
  readonly #reader: LogReader
  readonly #world: { files: LogFiles; clock: Clock; log: Log }
  #logged: string | null = null
  #unparsed = 0
  #hasParsed = false

  constructor(
    source: LogSource,
    world: { files: LogFiles; clock: Clock; log: Log },
    position: Position | null,
  ) {
    this.source = source
    this.#world = world
    // A remote log starts out as "not responded yet". Treat that state as already logged, so that it causes
    // no warning.
    this.#logged = world.files.problem ?? null
    const following = {
      position,
      maxBacklogBytes,
      relay: source.relay,
      onGap: (gap: string) => world.log.warn(gap),
      onNote: (note: string) => world.log.info(note),
    }
    this.#reader = new LogReader(source, world, following)
  }

  /** Position of the last entry that the rules have seen. */
  get position(): Position | null {
    return this.#reader.position
  }

  /**
   * Emits all new entries, and calls `onGrowth` after each batch. Never rejects for a problem with the file.
   */
  async read(
    onEntry: (record: LogRecord, ageMs: number) => void,
    onGrowth: () => void = () => {},
  ): Promise<void> {
    const { path } = this.source
    const { files, clock } = this.#world
    for (let isCaughtUp = false; !isCaughtUp; ) {
      const polled = await this.#reader.poll().catch((error: Error) => error)
      if (polled instanceof Error) {
        reportIfBug(polled)
        this.#setProblem(files.problem ?? `${path}: ${polled.message}`)
        return
      }
      isCaughtUp = polled.isCaughtUp
      for (const { record, ageMs } of polled.entries) {
        this.#unparsed = isParsed(record) ? 0 : this.#unparsed + 1
        if (!isParsed(record)) continue
        this.#hasParsed = true
        onEntry(record, ageMs)
      }
      if (polled.entries.length === 0) continue
      onGrowth()
      // Yield to the event loop. If the lines are already in memory, this loop never waits for I/O, so it
      // would otherwise delay probes and notifications.
      await new Promise<void>(resolve => clock.soon(resolve))
    }
    if (files.problem != null) this.#setProblem(files.problem)
    else if (this.#reader.isMissing) this.#setProblem(`${path} does not exist`)
    else if (this.#unparsed >= (this.#hasParsed ? strayLines : 1))
      this.#setProblem(`the layout of ${path} is not supported`)
    else this.#setProblem(null)
  }

  #setProblem(problem: string | null): void {
    // Warn only if a problem occurs twice in a row, because a remote source needs a moment to respond.
    if (problem !== null && problem === this.problem && problem !== this.#logged)
      this.#world.log.warn(`The log of ${this.source.name} cannot be read: ${problem}`)
    if (problem === this.problem) this.#logged = problem
    this.problem = problem
  }

  close(): Promise<void> {
    return this.#reader.close()
  }
}
