import { background, type Log } from '@vivarium/platform'
import { retryAfterMsOf } from './retry-after.ts'
import { type Endpoint, postJson, type TransportWorld } from './transport.ts'

/** A dead man's switch: a service that raises an alarm when the monitor's heartbeats stop. */
export interface Heartbeat extends Endpoint {
  readonly everySeconds: number
}

type World = TransportWorld & { log: Log }

/** A heartbeat that was not accepted is retried after this time at the latest. */
const retryBackoffMs = 10_000

/** Sends periodic heartbeats while alerting works, so that an external service notices when it does not. */
export class HeartbeatSender {
  readonly #cluster: string
  readonly #world: World
  readonly #closing = new AbortController()
  #settings: Heartbeat | null = null
  #dueMs = 0
  /** No heartbeat is sent before this time, as requested by the service's `Retry-After` header. */
  #pausedUntilMs = 0
  #hasFailed = false

  constructor(cluster: string, world: World) {
    this.#cluster = cluster
    this.#world = world
  }

  use(settings: Heartbeat | null): void {
    this.#settings = settings
    this.#dueMs = 0
    this.#pausedUntilMs = 0
  }

  /** Call it whenever fresh samples have passed through the rules and reached the notifier. */
  beat(): void {
    const { clock, log } = this.#world
    const settings = this.#settings
    if (settings === null || clock.monotonicMs() < Math.max(this.#dueMs, this.#pausedUntilMs)) return
    this.#dueMs = clock.monotonicMs() + settings.everySeconds * 1_000
    background(this.#send(settings), error => {
      this.#dueMs = Math.min(this.#dueMs, clock.monotonicMs() + retryBackoffMs)
      if (this.#hasFailed || this.#closing.signal.aborted) return
      this.#hasFailed = true
      // Log only the host, because the rest of a URL often contains a secret.
      const { host } = new URL(settings.url)
      log.warn(
        `${host} did not accept the heartbeat: ${error.message}. Fix: correct "heartbeat" in alerts.json`,
      )
    })
  }

  async #send(settings: Heartbeat): Promise<void> {
    const body = JSON.stringify({ cluster: this.#cluster })
    const { clock } = this.#world
    const { status, retryAfter } = await postJson(settings, { body }, this.#world, this.#closing.signal)
    this.#pausedUntilMs = clock.monotonicMs() + (retryAfterMsOf(retryAfter, clock.wallMs()) ?? 0)
    if (status >= 300) throw new Error(`it returned status ${status}`)
    if (this.#hasFailed) this.#world.log.info('Heartbeats are being accepted again')
    this.#hasFailed = false
  }

  close(): void {
    this.#closing.abort()
  }
}
