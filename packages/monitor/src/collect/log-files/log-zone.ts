const minuteMs = 60_000
/** Every time zone's offset from UTC is a multiple of this. */
const zoneStepMs = 15 * minuteMs
const maxOffsetMs = 14 * 60 * minuteMs
/** A line may be written this long after its timestamp, or by a machine whose clock differs by this. */
const toleranceMs = 3 * minuteMs

/**
 * The time zone of a log whose timestamps have no zone. It is either configured, or detected by comparing a
 * line's timestamp with the time at which the line was written.
 */
export class LogZone {
  readonly #configured: Intl.DateTimeFormat | null
  /** null: the zone of this machine, with its daylight saving time. */
  #learnedOffsetMs: number | null = null
  /** Caches the UTC offset for the minute of the latest line, because each lookup takes microseconds. */
  #latest: { minute: number; offsetMs: number } | null = null

  /** `timeZone`: a name such as `Europe/Berlin`. Throws a RangeError if there is no such zone. */
  constructor(timeZone?: string) {
    this.#configured =
      timeZone === undefined
        ? null
        : new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' })
  }

  /** `writtenMs`: the time in a line, read as UTC. `wallMs`: when it was really written. */
  learn(writtenMs: number, wallMs: number): void {
    const offsetMs = Math.round((writtenMs - wallMs) / zoneStepMs) * zoneStepMs
    if (Math.abs(offsetMs) > maxOffsetMs || Math.abs(writtenMs - wallMs - offsetMs) > toleranceMs) return
    if (offsetMs === this.#latest?.offsetMs || this.#configured !== null) return
    this.#learnedOffsetMs = offsetMs === localOffsetAt(wallMs) ? null : offsetMs
    this.#latest = null
  }

  /** Converts the time in a line to milliseconds since the Unix epoch. */
  toEpoch(writtenMs: number): number {
    const minute = Math.floor(writtenMs / minuteMs)
    // The offset depends on the result, which matters only near a change of daylight saving time.
    if (this.#latest?.minute !== minute)
      this.#latest = { minute, offsetMs: this.#offsetAt(writtenMs - this.#offsetAt(writtenMs)) }
    return writtenMs - this.#latest.offsetMs
  }

  #offsetAt(epochMs: number): number {
    if (this.#configured === null) return this.#learnedOffsetMs ?? localOffsetAt(epochMs)
    const [, sign, hours = 0, minutes = 0] = /GMT(?:([+-])(\d\d):(\d\d))?/.exec(
      this.#configured.format(epochMs),
    )!
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * minuteMs
  }
}

function localOffsetAt(epochMs: number): number {
  return -new Date(epochMs).getTimezoneOffset() * minuteMs
}
