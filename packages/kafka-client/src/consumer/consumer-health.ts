import { messageWithCauses } from '../common/error-text.ts'
import { type Health, healthy, notAlive, notReady } from '../common/health.ts'
import type { PollWatchdog } from './poll-watchdog.ts'

/** The facts about a consumer that its other parts know. */
interface ConsumerState {
  readonly isClosed: boolean
  readonly isClosing: boolean
  readonly hasJoined: boolean
  /** The error after which the consumer will never read again. */
  readonly failure: Error | null
}

/** Follows a consumer's loops, and answers probes. */
export class ConsumerHealth {
  readonly #watchdog: PollWatchdog
  #hasRead = false
  /** How the last loop has ended; null if the program has asked for records since. */
  #end: string | null = null

  constructor(watchdog: PollWatchdog) {
    this.#watchdog = watchdog
  }

  /** The program has started a loop, or has called `poll`. */
  reading(): void {
    this.#hasRead = true
    this.#end = null
  }

  loopEnded(error?: unknown): void {
    if (error === undefined) this.#end ??= 'the loop has ended'
    else this.#end = `the loop has ended: ${messageWithCauses(error)}`
  }

  of({ isClosed, isClosing, hasJoined, failure }: ConsumerState): Health {
    if (isClosed) return notAlive('the consumer is closed')
    if (this.#end !== null && !isClosing) return notAlive(this.#end)
    if (failure !== null) return notAlive(`the consumer has failed: ${messageWithCauses(failure)}`)
    const hanging = this.#watchdog.hangingCall
    if (hanging !== undefined) {
      const { topic, partition } = hanging.positions[0]!
      return notAlive(
        `the program has worked on records of ${topic}-${partition} for longer than maxPollIntervalMs (${this.#watchdog.limitMs})`,
      )
    }
    if (isClosing) return notReady('the consumer is closing')
    if (!hasJoined) return notReady('the consumer has not joined its group yet')
    return this.#hasRead ? healthy : notReady('the program has not asked for records yet')
  }
}
