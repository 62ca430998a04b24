/**
 * Three machines, each with a ZooKeeper server and a broker, with the shipped settings. One machine at a time
 * fails or restarts while clients are at work. The invariants:
 *
 * - Liveness: no write with `acks=all` waits longer than 3 s. The exception is the backoff after a false
 *   suspicion, so the next fault waits until that is over.
 * - No record is lost, repeated or reordered, and transactions are atomic (`timed-clients.ts`).
 * - A restarted broker is not ready while a running broker cannot connect to it.
 */
import type { World } from '@vivarium/simulator'
import { during, type SimulatedCluster, start } from '../../../test-support/src/simulation/cluster.ts'
import { machinesOf, type SharedMachine, shippedCluster } from './machines.ts'
import { isWhole } from './replicas.ts'
import { isReady } from './rolling-restart.ts'
import { TimedClients } from './timed-clients.ts'

export const machineFaults = [
  'kill',
  'power loss',
  'freeze',
  'network cut',
  'network cut that spares the clients',
  'graceful restart',
] as const
export type MachineFault = (typeof machineFaults)[number]

export interface Outage {
  readonly fault: MachineFault
  readonly victim: SharedMachine
  readonly downMs: number
  /** After a restart: how long the servers cannot be reached at their new addresses. */
  readonly staleMs?: number
  /** Whether the controller has the new address of the broker at once, so that the broker can join ISRs. */
  readonly isReachedByController?: boolean
}

/**
 * A broker that was fenced while still running cannot be suspected again for one session timeout. This
 * backoff doubles with each repeat.
 */
const firstBackoffMs = 20_000
/**
 * Time allowed for recovery. A rebooted broker waits for its old session to expire, and its peers wait for
 * their connection attempts to time out.
 */
const recoveryMs = 90_000

/** Leaders return to a restarted broker within the run, instead of after five minutes. */
export const machineFailureCluster = (world: World) =>
  shippedCluster(world, { 'leader.imbalance.check.interval.seconds': 4 })

export class MachineFailures {
  readonly machines: readonly SharedMachine[]
  readonly clients: TimedClients
  readonly #cluster: SimulatedCluster
  #backoffMs = firstBackoffMs
  #backoffEndsMs = 0

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
    cluster.world.network.retransmitsSyn = true
    this.machines = machinesOf(cluster)
    this.clients = new TimedClients(cluster)
  }

  async start(): Promise<void> {
    await start(this.#cluster)
    await during(this.#cluster.world, 'the clients are at work', this.clients.start())
    await this.#untilWhole()
  }

  /** Restarts brokers gracefully until the controller is on the machine of the ZooKeeper leader. */
  async machineWithBothLeaders(): Promise<SharedMachine> {
    await this.#untilBackoffEnds()
    for (;;) {
      const machine = this.machines.find(({ hasController }) => hasController)!
      if (machine.hasZooKeeperLeader) return machine
      this.clients.situation = `graceful restart of the controller, broker ${machine.broker.id}`
      await during(this.#cluster.world, 'the controller has shut down', machine.broker.shutDown())
      machine.boot()
      await this.#untilWhole()
    }
  }

  /** Causes an outage, ends it, and resolves when the cluster has recovered. */
  async suffer(outage: Outage): Promise<void> {
    const { fault, victim, downMs } = outage
    const { world } = this.#cluster
    await this.#untilBackoffEnds()
    await world.pass(world.chance.between(500, 1_500))
    const roles = [victim.hasZooKeeperLeader && 'ZooKeeper leader', victim.hasController && 'controller']
    this.clients.situation = `${fault} of machine ${victim.broker.id} (${roles.filter(Boolean).join(', ')}) at ${world.nowMs.toFixed()} ms for ${downMs} ms`
    const resume = await this.#cause(outage)
    await world.pass(downMs)
    if (resume === null) await this.#restart(outage)
    else resume()
    await this.#untilWhole()
    if (resume === null) return
    this.#backoffEndsMs = world.nowMs + this.#backoffMs
    this.#backoffMs *= 2
  }

  /** Resolves to all violations of the invariants. */
  async finish(): Promise<string[]> {
    await during(this.#cluster.world, 'the clients have finished', this.clients.stop())
    return this.clients.problems
  }

  /** Causes the fault. Resolves to a function that ends it, or to null if the servers must be restarted. */
  async #cause({ fault, victim }: Outage): Promise<(() => void) | null> {
    const { world } = this.#cluster
    const servers = this.machines.filter(one => one !== victim).flatMap(({ hosts }) => hosts)
    const cutOffFrom = (hosts: readonly string[]) => {
      world.partition(victim.hosts, hosts, false)
      return () => world.network.heal()
    }
    switch (fault) {
      case 'kill':
        victim.kill()
        return null
      case 'power loss':
        victim.losePower()
        return null
      case 'graceful restart':
        await during(
          world,
          'the machine has shut down',
          victim.shutDown({ isAtOnce: world.chance.happens(0.5) }),
        )
        return null
      case 'freeze':
        return victim.freeze()
      case 'network cut':
        return cutOffFrom([...servers, ...this.clients.hosts])
      case 'network cut that spares the clients':
        return cutOffFrom(servers)
    }
  }

  async #restart({ fault, victim, staleMs = 0, isReachedByController = false }: Outage): Promise<void> {
    const { world } = this.#cluster
    const { network } = world
    const peers = this.machines.filter(one => one !== victim)
    const informed = isReachedByController ? peers.find(({ hasController }) => hasController) : undefined
    const stale = [
      ...peers.filter(one => one !== informed).flatMap(({ hosts }) => hosts),
      ...this.clients.hosts,
    ]
    // At its new address, the machine does not even reset the connections that it had before the power loss.
    if (fault === 'power loss' && staleMs > 0) for (const host of victim.hosts) network.moveAway(host)
    for (const host of victim.hosts) network.makeUnreachable(host, staleMs, stale)
    victim.boot()
    const reachableMs = world.nowMs + staleMs
    while (world.nowMs < reachableMs && !isReady(victim.broker)) await world.pass(50)
    if (world.nowMs < reachableMs)
      this.clients.problems.push(`${this.clients.situation}: the broker is ready, but a peer cannot reach it`)
  }

  #untilBackoffEnds(): Promise<void> {
    const { world } = this.#cluster
    return world.pass(Math.max(0, this.#backoffEndsMs - world.nowMs))
  }

  /** Polls, because readiness is too costly to compute after each event. */
  async #untilWhole(): Promise<void> {
    const { world } = this.#cluster
    const endMs = world.nowMs + recoveryMs
    const count = (role: 'hasController' | 'hasZooKeeperLeader') =>
      this.machines.filter(one => one[role]).length
    do {
      if (world.nowMs > endMs)
        throw new Error(`the cluster has not recovered from: ${this.clients.situation}`)
      await world.pass(500)
    } while (
      !this.machines.every(machine => machine.isReady) ||
      !isWhole(this.#cluster) ||
      count('hasController') !== 1 ||
      count('hasZooKeeperLeader') !== 1
    )
  }
}

export async function runMachineFailures(cluster: SimulatedCluster, events: Set<string>) {
  const { chance } = cluster.world
  const failures = new MachineFailures(cluster)
  await failures.start()
  for (let round = 0; round < 2; round++) {
    const fault = chance.pick(machineFaults)
    const victim = chance.happens(0.5)
      ? await failures.machineWithBothLeaders()
      : chance.pick(failures.machines)
    events.add(`${fault} of a machine`)
    await failures.suffer({
      fault,
      victim,
      downMs: chance.happens(0.3) ? chance.between(50, 2_500) : chance.between(4_000, 8_000),
      staleMs: chance.happens(0.6) ? chance.between(5_000, 30_000) : 0,
      isReachedByController: chance.happens(0.4),
    })
  }
  return { problems: await failures.finish(), acknowledged: failures.clients.acknowledged }
}
