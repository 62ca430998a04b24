import type { Clock, Timer } from '@vivarium/platform'
import { defaultMaxPollIntervalMs } from './consumer-options.ts'
import type { Position } from './progress/positions.ts'

/** A piece of work on records, which begins when the program gets them. */
export interface Work {
  /** The partitions of the records. */
  readonly positions: readonly Position[]
  /** Quarters of the timeout since the program got its present part; `resting` if it has none. */
  idleParts: number
  /** False while the time goes to the consumer's own requests, such as the write of a dead letter. */
  isInProgram: boolean
}

const partsOfLimit = 4
const resting = Number.NEGATIVE_INFINITY

/**
 * Detects an application that hangs while processing records. The watchdog counts timer ticks of a quarter of
 * the timeout instead of measuring elapsed time, so that a suspended machine is not mistaken for a hanging
 * application.
 */
export class PollWatchdog {
  limitMs = defaultMaxPollIntervalMs
  #isEnforced = false
  readonly #clock: Clock
  readonly #changed: (hangs: boolean) => void
  readonly #work = new Set<Work>()
  #timer: Timer | null = null
  #isStuck = false
  #isClosed = false

  /** `changed` is called when the program begins to hang, and when it continues. */
  constructor(clock: Clock, changed: (hangs: boolean) => void) {
    this.#clock = clock
    this.#changed = changed
  }

  /** Sets how long the program may work on the same records. Without a limit, only `hangingCall` uses the default. */
  limit(ms: number | undefined): void {
    this.limitMs = ms ?? defaultMaxPollIntervalMs
    this.#isEnforced = ms !== undefined
    this.#timer?.cancel()
    this.#timer = this.#isClosed ? null : this.#clock.every(this.limitMs / partsOfLimit, () => this.#count())
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  begin(positions: readonly Position[]): Work {
    const work = { positions, idleParts: 0, isInProgram: true }
    this.#work.add(work)
    return work
  }

  /**
   * Stops counting time against the timeout of `work`. Call this while the consumer holds back the remaining
   * records, for example until a transaction ends.
   */
  rest(work: Work): void {
    work.idleParts = resting
    if (this.#isStuck) this.#compare()
  }

  end(work: Work): void {
    this.#work.delete(work)
    if (this.#isStuck) this.#compare()
  }

  /** Whether the program hangs. */
  get isStuck(): boolean {
    return this.#isStuck
  }

  /** Work that has exceeded the limit in the program's own code. */
  get hangingCall(): Work | undefined {
    return this.#work.values().find(work => hangs(work) && work.isInProgram)
  }

  /** Whether the program hangs with records of this partition. */
  isStuckIn(position: Position): boolean {
    return this.#isStuck && [...this.#work].some(work => hangs(work) && work.positions.includes(position))
  }

  #count(): void {
    for (const work of this.#work) work.idleParts++
    this.#compare()
  }

  #compare(): void {
    const isStuck = this.#isEnforced && [...this.#work].some(hangs)
    if (isStuck === this.#isStuck) return
    this.#isStuck = isStuck
    this.#changed(isStuck)
  }
}

export function hangs({ idleParts }: Work): boolean {
  // The first quarter may have ended just after the work began.
  return idleParts > partsOfLimit
}
