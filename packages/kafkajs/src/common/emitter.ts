import type { Logger } from '../types/client.ts'
import type { InstrumentationEvent, Payloads } from '../types/events.ts'
import type { Untyped } from '../types/helpers.ts'
import { need } from './checks.ts'

type Listener = (event: InstrumentationEvent<Untyped>) => unknown

let nextId = 0

/**
 * Delivers the instrumentation events of one client. Listeners are not awaited, and their errors are only
 * logged.
 */
export class Emitter {
  readonly #client: string
  readonly #names: Readonly<Partial<Record<keyof Payloads, string>>>
  readonly #logger: Logger
  readonly #listeners = new Map<string | undefined, readonly Listener[]>()

  constructor(client: string, names: Readonly<Partial<Record<keyof Payloads, string>>>, logger: Logger) {
    this.#client = client
    this.#names = names
    this.#logger = logger
  }

  readonly on = (name: string, listener: Listener): (() => void) => {
    if (!Object.values(this.#names).includes(name)) {
      const choices = Object.keys(this.#names).map(key => `${this.#client}.events.${key}`)
      need(false, `Event name should be one of ${choices.join(', ')}`)
    }
    // Each call gets an entry of its own, even with the same function.
    const entry: Listener = async event => listener(event)
    this.#listeners.set(name, [...(this.#listeners.get(name) ?? []), entry])
    return () =>
      void this.#listeners.set(
        name,
        this.#listeners.get(name)!.filter(other => other !== entry),
      )
  }

  has(key: keyof Payloads): boolean {
    return Boolean(this.#listeners.get(this.#names[key])?.length)
  }

  emit<Key extends keyof Payloads>(key: Key, payload?: Payloads[Key]): void {
    if (!this.has(key)) return
    const type = this.#names[key]!
    const event = { id: nextId++ as Untyped, type, timestamp: Date.now(), payload }
    for (const listener of this.#listeners.get(type)!)
      Promise.resolve(listener(event)).catch(error =>
        this.#logger.error(`Failed to execute listener: ${error?.message}`, {
          eventName: type,
          stack: error?.stack,
        }),
      )
  }
}
