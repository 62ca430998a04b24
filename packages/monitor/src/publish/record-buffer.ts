import { background, type Clock, Fifo, type Log } from '@vivarium/platform'
import type { Connection, Outgoing } from './connection.ts'

/** Stays below the default `max.message.bytes`, even without compression. */
const maxSendBytes = 512 * 1024

/**
 * An ordered buffer of records to be produced. While the brokers do not accept writes, it keeps only the
 * newest `maxBytes` of records.
 */
export class RecordBuffer {
  readonly #name: string
  readonly #connection: Connection
  readonly #world: { clock: Clock; log: Log }
  readonly #maxBytes: number
  readonly #waiting = new Fifo<Outgoing>()
  #sending: readonly Outgoing[] = []
  #bytes = 0
  #dropped = 0
  #draining: Promise<void> | null = null
  #sentMs: number | null = null

  constructor(name: string, connection: Connection, world: { clock: Clock; log: Log }, maxBytes: number) {
    this.#name = name
    this.#connection = connection
    this.#world = world
    this.#maxBytes = maxBytes
  }

  /** How long the current write has been waiting for the brokers; 0 if there is none. */
  get stalledMs(): number {
    return this.#sentMs === null ? 0 : this.#world.clock.monotonicMs() - this.#sentMs
  }

  /** The records that are not acknowledged yet. */
  get records(): Outgoing[] {
    return [...this.#sending, ...this.#waiting]
  }

  add(record: Outgoing): void {
    this.#waiting.push(record)
    this.#bytes += sizeOf(record)
    while (this.#bytes > this.#maxBytes) {
      this.#bytes -= sizeOf(this.#waiting.shift()!)
      if (this.#dropped++ === 0)
        this.#world.log.error(`The buffer for ${this.#name} is full; dropping its oldest records`)
    }
  }

  /** Starts writing what has been added. Resolves when all of it is stored, or the connection is closed. */
  flush(): Promise<void> {
    // After the connection has closed, another batch would only replace the unacknowledged one.
    if (this.#draining === null && this.#waiting.length > 0 && !this.#connection.signal.aborted) {
      this.#draining = this.#drain().finally(() => {
        this.#draining = null
      })
      background(this.#draining, error => this.#world.log.error(`Could not write to ${this.#name}`, error))
    }
    return this.#draining ?? Promise.resolve()
  }

  async #drain(): Promise<void> {
    const connection = this.#connection
    while (this.#waiting.length > 0) {
      const records: Outgoing[] = []
      for (const before = this.#bytes; this.#waiting.length > 0 && before - this.#bytes < maxSendBytes; ) {
        records.push(this.#waiting.shift()!)
        this.#bytes -= sizeOf(records.at(-1)!)
      }
      this.#sending = records
      this.#sentMs = this.#world.clock.monotonicMs()
      await connection.retry(`write to ${this.#name}`, () => connection.send(this.#name, records))
      if (connection.signal.aborted) return
      this.#sending = []
      this.#sentMs = null
    }
    if (this.#dropped > 0)
      this.#world.log.warn(`${this.#name} has caught up, but ${this.#dropped} records were dropped`)
    this.#dropped = 0
  }
}

function sizeOf({ key, value }: Outgoing): number {
  return key.length + (value?.length ?? 0)
}
