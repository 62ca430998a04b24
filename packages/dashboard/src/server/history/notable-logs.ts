/**
 * Keeps the log entries that may explain an incident.
 *
 * Apache's servers can log a thousand lines per second, so the newest entries cover only a few seconds. An
 * incident page needs only a few entries, but may need them hours later. These entries are warnings and
 * errors, starts and shutdowns, and the last entry before a log fell silent. Repetitions of one kind of entry
 * are limited, so that a flood of warnings does not displace the rest.
 */
import type { LogRecord } from '@vivarium/monitor'
import { logPatterns, shutdownMessage, startMessage } from '@vivarium/monitor/internal'
import { LogKinds, type Remembered } from './log-kinds.ts'

/** Matches the line that both Apache Kafka and Vivarium log when a dynamic configuration changes. */
export const configChange: RegExp = /^Processing override for entityPath: (\S+)/
/** Matches state changes that help to explain an incident, although they are logged below WARN. */
export const stateChange: RegExp =
  /^Stopping: |shutting down|Shrinking ISR|^Shutdown called|Have quorum|Peer state changed: looking/i

const notableMessages = [configChange, stateChange, shutdownMessage, startMessage]
const rulePatterns = Object.values(logPatterns)
/**
 * The minimum gap after which a log counts as silent. Shorter downtimes raise no alert, so they need no
 * evidence.
 */
const silenceMs = 3_000
const maxAlikePerMinute = 20
const maxCounters = 5_000

export function isWarningOrWorse({ level }: Pick<Remembered, 'level'>): boolean {
  return level === 'WARN' || level === 'ERROR' || level === 'FATAL'
}

export class NotableLogs {
  readonly #kept = new LogKinds()
  /** The newest entry of each server. */
  readonly #newest = new Map<string, Remembered>()
  /** The number of kept entries, by server, kind and minute. */
  readonly #counters = new Map<string, number>()

  get droppedUntilMs(): number {
    return this.#kept.droppedUntilMs
  }

  add(entry: Remembered): void {
    const previous = this.#newest.get(entry.server)
    if (previous === undefined || entry.ts >= previous.ts) this.#newest.set(entry.server, entry)
    if (previous !== undefined && entry.ts - previous.ts >= silenceMs) this.#kept.keep(previous)
    if (this.#kept.has(entry.id) || !isNotable(entry)) return
    if (this.#counters.size >= maxCounters) this.#counters.clear()
    const key = `${entry.server} ${entry.template} ${Math.floor(entry.ts / 60_000)}`
    const count = (this.#counters.get(key) ?? 0) + 1
    this.#counters.set(key, count)
    if (count <= maxAlikePerMinute) this.#kept.keep(entry)
  }

  /** Returns the entries up to a time, oldest first. The last entry of an idle server may be hours old. */
  until(to: number): Remembered[] {
    const range = { from: 0, to }
    return new LogKinds([...this.#kept.between(range), ...this.#newest.values()]).between(range)
  }
}

function isNotable(entry: Remembered): boolean {
  return (
    isWarningOrWorse(entry) ||
    notableMessages.some(pattern => pattern.test(entry.message)) ||
    rulePatterns.some(pattern => pattern.matches(entry as LogRecord & Remembered))
  )
}
