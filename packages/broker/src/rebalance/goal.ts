import { background } from '@vivarium/platform'
import type { ControllerHost } from '../controller/controller.ts'

const path = '/brokers/rebalance'

/** The operator's wishes. Plans are not stored: any controller derives them from this and the state of the cluster. */
export interface Goal {
  readonly state: 'running' | 'cancelled' | 'done'
  /** Brokers that give up their replicas, and get no new ones. */
  readonly drained: readonly number[]
  /** Bytes/s; 0 for the configured rate. */
  readonly throttle: number
}

const none: Goal = { state: 'done', drained: [], throttle: 0 }

/** The goal in ZooKeeper. Every broker watches it, because each places new topics and throttles its own fetches. */
export class StoredGoal {
  current = none
  readonly #broker: ControllerHost
  readonly #onChange: () => void
  #version: number | null = null

  constructor(broker: ControllerHost, onChange: () => void) {
    this.#broker = broker
    this.#onChange = onChange
  }

  start(): Promise<void> {
    this.#broker.zookeeper.onSession({ name: 'the goal of the rebalancer', onRenewed: () => this.#load() })
    return this.#load()
  }

  /** Rejects if another controller has changed the goal since it was read. */
  async store(goal: Goal): Promise<void> {
    const { zookeeper } = this.#broker
    const data = JSON.stringify({ version: 1, ...goal })
    await (this.#version === null
      ? zookeeper.create(path, data)
      : zookeeper.setData(path, data, this.#version))
    await this.#load()
  }

  readonly #watch = () =>
    background(this.#load(), error => this.#broker.log.warn(`Could not read ${path}: ${error.message}`))

  async #load(): Promise<void> {
    const { zookeeper, log } = this.#broker
    const znode = (await zookeeper.exists(path, { watch: this.#watch })) && (await zookeeper.read(path))
    this.#version = znode?.stat.version ?? null
    try {
      const { state, drained, throttle } = znode === null ? none : JSON.parse(String(znode.data))
      this.current = { state: String(state) as Goal['state'], drained: drained.map(Number), throttle }
    } catch (error) {
      log.error(`Ignoring ${path}, which is invalid (${(error as Error).message}). Fix: delete it`)
    }
    this.#onChange()
  }
}
