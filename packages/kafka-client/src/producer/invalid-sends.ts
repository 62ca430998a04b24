/**
 * Keeps track of the calls of `send` whose records were invalid, and so never became part of the transaction.
 *
 * A program that awaits such a call gets the error, and decides itself whether to go on, as with Java's producer
 * and kafkajs. A program that does not await its calls relies on the commit to fail instead.
 *
 *     try { await send(invalid) } catch { … }     the transaction can be committed
 *     await send(invalid).catch(log)              the same
 *     send(invalid).catch(log)                    the commit fails
 */
export class InvalidSends {
  readonly #unawaited = new Set<Promise<unknown>>()

  /** Takes a call that is about to reject, and returns the promise for the program. */
  add<T>(call: Promise<T>): Promise<T> {
    this.#unawaited.add(call)
    const watched = new WatchedPromise<T>(resolve => resolve(call))
    watched.onAwaited = () => this.#unawaited.delete(call)
    return watched
  }

  /** Forgets all calls so far. Returns the first one that the program has not awaited, or null. */
  take(): Promise<unknown> | null {
    const [first = null] = this.#unawaited
    this.#unawaited.clear()
    return first
  }
}

/**
 * A promise that reports when a program waits for it, or for a promise that is chained to it. For a subclass of
 * Promise, `await` and combinators such as `Promise.all` call `then` with both callbacks.
 */
class WatchedPromise<T> extends Promise<T> {
  onAwaited: (() => void) | null = null

  // biome-ignore lint/suspicious/noThenProperty: this class is a promise
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const { onAwaited } = this
    if (onFulfilled && onRejected) onAwaited?.()
    return Object.assign(super.then(onFulfilled, onRejected), { onAwaited })
  }

  override finally(onSettled?: (() => void) | null): Promise<T> {
    const { onAwaited } = this
    // The inherited method also calls `then` with both callbacks, although nobody waits yet.
    this.onAwaited = null
    const chained = super.finally(onSettled)
    this.onAwaited = onAwaited
    return Object.assign(chained, { onAwaited })
  }
}
