/**
 * Makes a turn of the event loop the unit of work of all logs.
 *
 * A produce request appends to many logs, and so does a response to a follower. An append only queues its batch. The end
 * of the turn then lets all those logs write, in one loop. Small writes to a fast disk finish within that loop, so
 * they need no promise, and their copies share one frame of the journal.
 *
 * The logs also announce their writes together. If the first write woke the followers' waiting fetches, they would carry
 * that partition alone, and all others would need a second round trip.
 *
 * Invariants:
 * - The writes of a turn are announced as soon as the last one has ended, whatever later turns do.
 * - A slow write delays the announcement of the others by at most `maxDelayMs`.
 */
import type { Clock, Timer } from '@vivarium/platform'

const maxDelayMs = 3

/** A log, as the end of a turn sees it. */
export interface TurnWriter {
  /** Begins to write the queued batches. Must call `turn.wrote` once, when the first write has ended or failed. */
  write(turn: Turn): void
  /** Tells those who wait for the log about its progress. */
  announce(): void
}

export class WriteTurns {
  readonly #clock: Clock
  #due: TurnWriter[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Call when a log that is not writing gets a batch. A busy log may be slow, and must not delay the others again. */
  add(writer: TurnWriter): void {
    if (this.#due.push(writer) === 1) this.#clock.soon(this.#endTurn)
  }

  readonly #endTurn = (): void => {
    const writers = this.#due
    this.#due = []
    new Turn(this.#clock).run(writers)
  }
}

/** The writes that began at the end of one turn. */
export class Turn {
  readonly #clock: Clock
  #state: 'starting' | 'waiting' | 'announced' = 'starting'
  #unwrittenCount = 0
  readonly #written: TurnWriter[] = []
  #timer: Timer | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  run(writers: readonly TurnWriter[]): void {
    this.#unwrittenCount = writers.length
    for (const writer of writers) writer.write(this)
    this.#state = 'waiting'
    this.#announceWhenDue()
  }

  /** Calls `writer.announce`, now or when the other writes have ended. */
  wrote(writer: TurnWriter): void {
    if (this.#state === 'announced') return writer.announce()
    this.#unwrittenCount--
    this.#written.push(writer)
    if (this.#state === 'waiting') this.#announceWhenDue()
  }

  #announceWhenDue(): void {
    if (this.#unwrittenCount === 0) this.#announce()
    else if (this.#written.length > 0) this.#timer ??= this.#clock.after(maxDelayMs, () => this.#announce())
  }

  #announce(): void {
    this.#state = 'announced'
    this.#timer?.cancel()
    for (const writer of this.#written) writer.announce()
  }
}
