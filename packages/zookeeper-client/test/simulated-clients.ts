import { World } from '@vivarium/simulator'
import { clientOn, during } from '../../test-support/src/simulation/during.ts'
import { type Ensemble, ensembleOf } from '../../test-support/src/simulation/ensemble.ts'
import type { ZooKeeper, ZooKeeperOptions } from '../src/index.ts'

/** Clients of one simulated server, for tests that cause one particular fault at one particular moment. */
export class SimulatedClients {
  readonly world = new World(1)
  /** The warnings of all clients. */
  readonly warnings: string[] = []
  readonly #ensemble: Ensemble
  readonly #addresses = new Map<ZooKeeper, string>()

  private constructor(settings: Record<string, string>) {
    this.#ensemble = ensembleOf(1, this.world, { snapCount: 100_000, ...settings })
  }

  /** Runs a test in simulated time. `settings` are added to the server's zoo.cfg. */
  static async run(
    test: (clients: SimulatedClients) => Promise<void>,
    settings: Record<string, string> = {},
  ): Promise<void> {
    const clients = new SimulatedClients(settings)
    clients.#ensemble.members[0]!.boot()
    await during(clients.world, test(clients), 'the test has ended')
  }

  async connect(options: Partial<ZooKeeperOptions> = {}, chroot = ''): Promise<ZooKeeper> {
    const address = `10.0.5.${this.#addresses.size + 1}`
    const logger = { warn: (message: string) => void this.warnings.push(message) }
    const zk = clientOn(address, this.world, this.#ensemble.connect + chroot, {
      renewsSession: true,
      logger,
      ...options,
    })
    this.#addresses.set(zk, address)
    await zk.connected()
    return zk
  }

  pass(ms: number): Promise<void> {
    return new Promise(resolve => this.world.timeline.after(ms, resolve))
  }

  /** Cuts a client off for a while. Without an argument, that is long enough for its session to expire. */
  async isolate(zk: ZooKeeper, ms = 6_000): Promise<void> {
    this.world.partition([this.#addresses.get(zk)!], [this.#ensemble.members[0]!.host], false)
    await this.pass(ms)
    this.world.network.heal()
  }

  /**
   * Lets the server apply the client's next multi, but cuts the client off for `ms` before it gets the reply.
   */
  loseReplyToNextMulti(zk: ZooKeeper, ms = 200, { skipped = 0 } = {}): void {
    const { multi } = zk
    let calls = 0
    zk.multi = operations => {
      if (calls++ < skipped) return multi.call(zk, operations)
      zk.multi = multi
      this.world.network.block(this.#ensemble.members[0]!.host, this.#addresses.get(zk)!)
      void this.pass(50).then(() => {
        // A blocked direction would make the next attempt to connect wait for its timeout. A refused attempt
        // ends at once.
        zk.leaveServer('the test breaks the connection')
        this.world.network.heal()
        this.world.network.reject(this.#addresses.get(zk)!, this.#ensemble.members[0]!.host)
        this.world.timeline.after(ms, () => this.world.network.heal())
      })
      return zk.multi(operations)
    }
  }

  /** Calls `interfere` and waits for it, between the client's reads and its next multi. */
  beforeNextMulti(zk: ZooKeeper, interfere: () => Promise<unknown>): void {
    const { multi } = zk
    zk.multi = async operations => {
      zk.multi = multi
      await interfere()
      return zk.multi(operations)
    }
  }
}

/** Returns the first value that passes. */
export async function first<T>(
  values: AsyncIterable<T>,
  passes: (value: T) => boolean = () => true,
): Promise<T> {
  for await (const value of values) if (passes(value)) return value
  throw new Error('the values have ended')
}

/** Returns all values, once they have ended. */
export async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = []
  for await (const value of values) list.push(value)
  return list
}
