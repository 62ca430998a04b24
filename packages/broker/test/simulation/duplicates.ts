import type { World } from '@vivarium/simulator'
import { brokerPort, SimulatedBroker } from '../../../test-support/src/simulation/cluster.ts'
import { paths } from '../../src/metadata/zookeeper-layout.ts'

const sessionFile = '/kafka/.zookeeper-session'

/**
 * Second brokers with the id of another, on machines with empty disks. None may replace a registration. One
 * that finds the id free is killed before it registers, because two disks that take turns under one id lose
 * records in any Kafka cluster.
 */
export class Duplicates {
  readonly #world: World
  readonly #started: SimulatedBroker[] = []
  readonly #problems: string[] = []

  constructor(world: World) {
    this.#world = world
  }

  start(original: SimulatedBroker, { hasCopiedSession }: { hasCopiedSession: boolean }): SimulatedBroker {
    const { id } = original
    const host = `10.0.30.${this.#started.length + 1}`
    // A clone differs from its original only in the boot id. The other copies differ only in the address, as
    // on a system without boot ids.
    const isClone = hasCopiedSession && id % 2 === 1
    const cloned = isClone && {
      'advertised.listeners': `PLAINTEXT://${original.host}:${brokerPort}`,
    }
    const duplicate = new SimulatedBroker(id, this.#world, { ...original.settings, ...cloned }, host)
    const session = this.#world.machine(original.host).disk.textOf(sessionFile)
    if (hasCopiedSession && session !== null) {
      const copy = isClone ? session : session.replace(/[\d.]+, boot \d+/, `${host}, boot 1`)
      this.#world.machine(host).disk.install(sessionFile, copy)
    }
    duplicate.onCreated = ({ zookeeper }) => {
      const multi = zookeeper.multi.bind(zookeeper)
      zookeeper.multi = operations => {
        const [first] = operations
        if (first?.path !== paths.broker(id)) return multi(operations)
        if (first.op === 'delete') this.#problems.push(`${host} replaces the registration of broker ${id}`)
        duplicate.kill()
        return new Promise(() => {})
      }
    }
    this.#started.push(duplicate)
    duplicate.boot()
    return duplicate
  }

  /** Kills them all, and returns what they did wrong. */
  stop(): readonly string[] {
    for (const duplicate of this.#started) duplicate.kill()
    return this.#problems
  }
}
