import { Fifo } from '@vivarium/platform'
import type { Actor } from '../actor.ts'

/**
 * The kind of a timeline event:
 * - `work`: a program performs an operation.
 * - `life`: a process starts, resumes or exits.
 * - `notice`: a fault has had a consequence, such as an expired session, that the program may not have
 *   noticed.
 * - `fault`: a fault is injected.
 */
type Kind = 'work' | 'life' | 'notice' | 'fault'

export interface TimelineEvent {
  readonly atMs: number
  /** The pid of the process that the event concerns. */
  readonly pid: number
  readonly kind: Kind
  readonly line: string
}

/**
 * The text of an event is computed lazily, only if the run fails. By then, the outcome of the event is known.
 * An event whose text is empty is left out of the timeline.
 */
type Entry = Omit<TimelineEvent, 'line'> & { readonly text: () => string }

const maxEntries = 200_000

/** Explaining a run must not change its verdict, so an error becomes a part of the explanation. */
function lineOf(text: () => string): string {
  try {
    return text()
  } catch (error) {
    return `an event cannot be described: ${error}`
  }
}

/** The events of a run. */
export class History {
  readonly #entries = new Fifo<Entry>()
  #events: TimelineEvent[] | null = null
  #dropped = 0
  /** The time at which the test began. */
  startMs = 0

  add({ run, pid }: Actor, kind: Kind, text: () => string): void {
    if (this.#entries.length === maxEntries) {
      this.#entries.shift()
      this.#dropped++
    }
    this.#entries.push({ atMs: run.world.nowMs - this.startMs, pid, kind, text })
  }

  /** Ends the recording, and returns the events. */
  finish(): TimelineEvent[] {
    if (this.#events !== null) return this.#events
    this.#events = this.#entries
      .takeAll()
      .map(({ text, ...entry }) => ({ ...entry, line: lineOf(text) }))
      .filter(({ line }) => line !== '')
    if (this.#dropped > 0)
      this.#events.unshift({
        atMs: 0,
        pid: 0,
        kind: 'notice',
        line: `the first ${this.#dropped} events were not kept`,
      })
    return this.#events
  }

  /** Whether two runs had the same events at the same times. Ends both recordings. */
  equals(other: History): boolean {
    return JSON.stringify(this.finish()) === JSON.stringify(other.finish())
  }
}
