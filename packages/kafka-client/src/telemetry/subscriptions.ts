import type { Channel } from 'node:diagnostics_channel'

/** Listeners of diagnostics channels that are removed together. */
export class Subscriptions implements Disposable {
  readonly #cleanups: (() => void)[] = []

  on<T extends object>(
    channel: Pick<Channel, 'subscribe' | 'unsubscribe'>,
    listener: (event: T) => void,
  ): void {
    const onMessage = (event: unknown) => listener(event as T)
    channel.subscribe(onMessage)
    this.defer(() => channel.unsubscribe(onMessage))
  }

  defer(cleanup: () => void): void {
    this.#cleanups.push(cleanup)
  }

  [Symbol.dispose](): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup()
  }
}

/** Node adds the error of a failed call to its trace. */
export type Ended<Trace> = Trace & { error?: unknown }
