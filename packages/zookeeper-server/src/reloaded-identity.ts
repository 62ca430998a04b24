import { isDeepStrictEqual } from 'node:util'
import { background, type Listener, type Network, type Timer, type TlsIdentity } from '@vivarium/platform'
import type { TlsSettings } from './tls-settings.ts'
import type { ServerWorld } from './world.ts'

const reloadMs = 10_000

/** Reloads key stores periodically, so that a certificate can be replaced without a restart. */
export class ReloadedIdentity {
  /** The network of `world`, but new TLS connections use the newest certificates. */
  readonly network: Network
  readonly #world: ServerWorld
  readonly #settings: TlsSettings
  readonly #listeners = new Set<Listener>()
  #identity: TlsIdentity
  #timer: Timer | null = null

  constructor(world: ServerWorld, settings: TlsSettings) {
    this.#world = world
    this.#settings = settings
    this.#identity = settings.identity
    const newest = <T extends object>(tls: T | undefined) => tls && { ...tls, ...this.#identity }
    this.network = {
      connect: (address, options) => world.network.connect(address, { ...options, tls: newest(options.tls) }),
      listen: async (address, onConnection, options) =>
        this.#track(
          await world.network.listen(address, onConnection, { ...options, tls: newest(options?.tls) }),
        ),
    }
  }

  #track(listener: Listener): Listener {
    this.#listeners.add(listener)
    const { address, ip } = listener
    const close = () => {
      this.#listeners.delete(listener)
      return listener.close()
    }
    return { address, ...(ip !== undefined && { ip }), close }
  }

  start(): void {
    const log = this.#world.log.named('X509Util')
    const reload = async () => {
      const identity = await this.#settings.reload!()
      if (isDeepStrictEqual(identity, this.#identity)) return
      for (const listener of this.#listeners) listener.replaceIdentity?.(identity)
      this.#identity = identity
      log.info('The key stores have changed: new connections use the new certificates')
    }
    this.#timer = this.#world.clock.every(reloadMs, () =>
      background(reload(), error => log.error(`The old certificates stay in use: ${error.message}`)),
    )
  }

  stop(): void {
    this.#timer?.cancel()
  }
}
