import type { Remembered } from './log-kinds.ts'

const maxEntries = 10_000
/** Beyond `maxEntries`, this many entries of each kind are still kept, and at most `maxEntries` more in all. */
const maxAlike = 100

/**
 * Keeps a bounded part of a log that is read from its newest entry to its oldest. A flood of one message must not
 * displace a rare one, so the flood is thinned out first. Pure.
 */
export class LogSelection {
  readonly entries: Remembered[] = []
  /** Entries up to this time may have been left out; 0 if none was. */
  thinnedUntilMs = 0
  readonly #counts = new Map<string, number>()

  /** Whether even rare entries would be left out from now on. */
  get isFull(): boolean {
    return this.entries.length >= 2 * maxEntries
  }

  add(entry: Remembered): void {
    const kind = `${entry.level} ${entry.class} ${entry.template}`
    const count = this.#counts.get(kind) ?? 0
    if (this.entries.length >= maxEntries && count >= maxAlike) {
      this.thinnedUntilMs = Math.max(this.thinnedUntilMs, entry.ts)
      return
    }
    this.#counts.set(kind, count + 1)
    this.entries.push(entry)
  }
}
