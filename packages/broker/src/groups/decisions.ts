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
   * Appends records synchronously to the group's partition of `__consumer_offsets`. `settled` resolves to the
   * member's error code once all in-sync replicas have them.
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
   * The outcome of the latest write. Even responses that need no write of their own wait for it, because they
   * reveal the state that it stores.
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
   * Applies a decision as soon as it is in the local log. Resolves to the member's error code once it is
   * replicated.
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
