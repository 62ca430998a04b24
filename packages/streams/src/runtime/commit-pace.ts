/**
 * Decides when an instance commits. With exactly-once, readers see a result only after its commit, so the interval
 * adds to the latency, once more for each repartition. Unless `commitEvery` is set, an instance therefore commits as soon
 * as it has caught up with its input. On a backlog it keeps the longer interval, and when idle it has nothing to commit.
 */
import type { Clock } from '@vivarium/platform'
import { toMs } from '../duration.ts'
import type { Topology } from '../topology.ts'
import type { StartOptions } from './options.ts'
import type { RunningTask } from './running-task.ts'
import { exchangeEveryMs } from './time/watermark-exchange.ts'

/** The least time from the start of one early commit to the start of the next, which bounds the load on the brokers. */
const earlyEveryMs = 10
/** With exactly-once, only a commit reports watermarks. Other tasks wait at most this long for that commit. */
const maxReportDelayMs = 1_000
/** Tasks get a turn at least this often, for their timers. */
const maxWaitMs = 100

export class CommitPace {
  /** The longest time between two commits. */
  readonly everyMs: number
  readonly #clock: Clock
  readonly #commitsEarly: boolean
  readonly #reportEveryMs: number
  #startedAtMs = 0
  #endedAtMs = 0
  #reportedAtMs = 0
  #dueInMs = maxWaitMs

  constructor(clock: Clock, { nodes }: Topology, { commitEvery }: StartOptions, isExactlyOnce: boolean) {
    // A commit waits for all pending calls, so frequent commits would slow them down.
    const hasCalls = nodes.some(({ operator }) => operator.calls !== undefined)
    this.everyMs = toMs(commitEvery ?? (isExactlyOnce && !hasCalls ? 100 : 1_000))
    this.#clock = clock
    this.#commitsEarly = isExactlyOnce && commitEvery === undefined
    this.#reportEveryMs = isExactlyOnce ? maxReportDelayMs : exchangeEveryMs
  }

  /** Whether to commit now. `isBusy` says that the tasks had more work at the end of their turn. */
  isDue(tasks: readonly RunningTask[], isBusy: boolean): boolean {
    const isEarly =
      !isBusy &&
      tasks.some(task => (this.#commitsEarly && task.hasNewResults) || task.holdsUpRun) &&
      tasks.every(({ isBehind, task }) => !isBehind && !task.isWaiting)
    const dueAtMs = isEarly ? this.#startedAtMs + earlyEveryMs : this.#endedAtMs + this.everyMs
    const dueInMs = dueAtMs - this.#clock.monotonicMs()
    if (dueInMs > 0) this.#dueInMs = Math.ceil(dueInMs)
    return dueInMs <= 0
  }

  /** Returns how long the next poll may wait for records without delaying a commit. */
  takeWaitMs(): number {
    const waitMs = Math.min(this.#dueInMs, maxWaitMs, this.everyMs)
    this.#dueInMs = maxWaitMs
    return waitMs
  }

  committed(startedAtMs: number): void {
    this.#startedAtMs = startedAtMs
    this.#endedAtMs = this.#clock.monotonicMs()
  }

  /** Whether enough time has passed to report watermarks between two commits. */
  get mayReport(): boolean {
    return this.#clock.monotonicMs() - Math.max(this.#reportedAtMs, this.#endedAtMs) >= this.#reportEveryMs
  }

  reported(): void {
    this.#reportedAtMs = this.#clock.monotonicMs()
  }
}
