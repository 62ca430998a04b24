import type { Clock } from '@vivarium/platform'
import { messageWithCauses } from '../common/error-text.ts'
import { type Health, healthy, notAlive, notReady } from '../common/health.ts'
import type { PartitionOffset } from '../common/records.ts'

/** The state of a queue's loops. */
interface QueueState {
  readonly isClosed: boolean
  readonly hasLoops: boolean
  readonly hasJoined: boolean
}

/** Collects what a queue's health depends on: how its loops have ended, and since when its jobs run. */
export class QueueHealth {
  readonly #clock: Clock
  readonly #maxJobMs: number | undefined
  /** The start times of the running calls, the oldest first. */
  readonly #calls = new Map<{ job: PartitionOffset }, number>()
  /** How the last loop has ended; null if none has since a loop last began. */
  #end: string | null = null

  constructor(clock: Clock, maxJobMs: number | undefined) {
    this.#clock = clock
    this.#maxJobMs = maxJobMs
  }

  loopBegan(): void {
    this.#end = null
  }

  loopEnded(error?: unknown): void {
    if (error === undefined) this.#end ??= 'the loop has ended'
    else this.#end = `the loop has ended: ${messageWithCauses(error)}`
  }

  /** Notes that the program works on a job, until the returned function is called. Null if there is no limit. */
  callBegan(job: PartitionOffset): (() => void) | null {
    if (this.#maxJobMs === undefined) return null
    const call = { job }
    this.#calls.set(call, this.#clock.monotonicMs())
    return () => this.#calls.delete(call)
  }

  of({ isClosed, hasLoops, hasJoined }: QueueState): Health {
    if (isClosed && !hasLoops) return notAlive('the queue is closed')
    if (this.#end !== null && !hasLoops) return notAlive(this.#end)
    const [oldest] = this.#calls
    if (oldest !== undefined && this.#clock.monotonicMs() - oldest[1] > this.#maxJobMs!) {
      const { topic, partition, offset } = oldest[0].job
      return notAlive(
        `the job of ${topic}-${partition} at offset ${offset} has run for longer than maxJobMs (${this.#maxJobMs})`,
      )
    }
    if (isClosed) return notReady('the queue is closing')
    return hasJoined ? healthy : notReady('the queue has not joined its group yet')
  }
}
