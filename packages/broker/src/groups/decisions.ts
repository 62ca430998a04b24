import { errorCode } from '@vivarium/kafka-protocol'

/** A record to write. A null value is a tombstone. */
export interface Change {
  readonly key: Buffer
  readonly value: Buffer | null
}

interface DecisionsOptions<S> {
  /** The state without any records. */
  readonly empty: S
  /** The records that turn one state into the next. */
  changesBetween(before: S, after: S): Change[]
  /**
   * Appends records synchronously to the group's partition of `__consumer_offsets`. `settled` resolves once
   * all in-sync replicas have the records, and gives the error code to send to the member.
   */
  append(changes: readonly Change[]): { isWritten: boolean; settled: Promise<number> }
}

/**
 * A group's state, which members see only after it has been persisted. Each decision replaces the whole
 * state.
 */
export class Decisions<S> {
  readonly #options: DecisionsOptions<S>
  /** The newest decision that is in this broker's log. */
  current: S
  /**
   * The outcome of the latest write. Even a response that changes nothing waits for this write, because the
   * response reveals the state that the write stores.
   */
  #latest: Promise<number> = Promise.resolve(errorCode.NONE)
  /**
   * Whether a write has failed, so that the replicas may lack its changes. If so, the next write contains the
   * whole state.
   */
  #isUncertain = false

  constructor(current: S, options: DecisionsOptions<S>) {
    this.current = current
    this.#options = options
  }

  /**
   * Makes `next` the current state as soon as the change is in the local log. Resolves once the change is
   * replicated, and gives the error code to send to the member.
   */
  put(next: S): Promise<number> {
    if (next === this.current && !this.#isUncertain) return this.#latest
    const { empty, changesBetween, append } = this.#options
    const changes = changesBetween(this.#isUncertain ? empty : this.current, next)
    if (changes.length > 0) {
      const { isWritten, settled } = append(changes)
      if (!isWritten) return settled
      this.#isUncertain = false
      this.#latest = settled.then(code => {
        if (code !== errorCode.NONE) this.#isUncertain = true
        return code
      })
    }
    this.current = next
    return this.#latest
  }
}
