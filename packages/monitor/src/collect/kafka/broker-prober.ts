import { metadata } from '@vivarium/kafka-protocol'
import { formatAddress } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { type BrokerClients, failureOfBroker } from './broker-clients.ts'

/** The result of asking every broker for the cluster's metadata. */
export interface Probe {
  /** Addresses of the brokers that respond and are registered, by id. */
  up: ReadonlyMap<number, string>
  /** Why each other known broker is down. */
  down: ReadonlyMap<number, string>
  /** Ids of the brokers in the metadata, whether or not they respond. */
  listed: ReadonlySet<number>
  /** Ids of the brokers that do not respond. */
  silent: ReadonlySet<number>
  controllerId: number
  /** Why no broker has responded; null if one has. */
  error: string | null
}

interface Answer {
  brokers: ReadonlyMap<number, string>
  controllerId: number
}

/**
 * Finds out which brokers are up. Each broker is probed directly, because the metadata lists a killed broker
 * until its ZooKeeper session expires.
 */
export class BrokerProber {
  /** Last known address of each broker: metadata leaves out brokers that are down. */
  readonly addresses: Map<number, string>
  readonly #bootstrapServers: readonly string[]
  readonly #clients: BrokerClients

  constructor(
    clients: BrokerClients,
    bootstrapServers: readonly string[],
    known: Iterable<[number, string]>,
  ) {
    this.#clients = clients
    this.#bootstrapServers = bootstrapServers
    this.addresses = new Map(known)
  }

  /**
   * Probes all brokers. With KRaft, Metadata responses name a random broker as the controller, so the caller
   * must pass `quorumLeader`: the id of the quorum's leader, or −1 if there is no leader.
   */
  async probe(quorumLeader?: number): Promise<Probe> {
    const answers = new Map<string, Answer | Error>()
    const probeAll = (addresses: Iterable<string>) =>
      Promise.all(
        [...new Set(addresses)]
          .filter(address => !answers.has(address))
          .map(async address => answers.set(address, await this.#ask(address, quorumLeader))),
      )
    await probeAll(this.addresses.values())
    if (majorityView(answers) === null) await probeAll(this.#bootstrapServers)
    const agreed = majorityView(answers)
    for (const [id, address] of agreed?.brokers ?? []) this.addresses.set(id, address)
    await probeAll(this.addresses.values())
    await this.#clients.keep(new Set(answers.keys()))

    const up = new Map<number, string>()
    const down = new Map<number, string>()
    for (const [id, address] of this.addresses) {
      const answer = answers.get(address)!
      if (answer instanceof Error) down.set(id, answer.message)
      else if (agreed?.brokers.has(id)) up.set(id, address)
      else down.set(id, `it responds, but ${absenceWith(quorumLeader)}`)
    }
    const reasons = [...answers.values()].flatMap(answer => (answer instanceof Error ? answer.message : []))
    return {
      up,
      down,
      listed: new Set(agreed?.brokers.keys()),
      silent: new Set(
        this.addresses.keys().filter(id => answers.get(this.addresses.get(id)!) instanceof Error),
      ),
      controllerId: agreed?.controllerId ?? -1,
      error: up.size > 0 ? null : reasons.join('; '),
    }
  }

  /** Asks some brokers again that were up in a probe. Those that no longer respond are down in the result. */
  async confirm(probe: Probe, ids: ReadonlySet<number>): Promise<Probe> {
    const up = new Map(probe.up)
    const down = new Map(probe.down)
    const silent = new Set(probe.silent)
    const doubtful = [...up].filter(([id]) => ids.has(id))
    await Promise.all(
      doubtful.map(async ([id, address]) => {
        const answer = await this.#ask(address, undefined)
        if (!(answer instanceof Error)) return
        up.delete(id)
        down.set(id, answer.message)
        silent.add(id)
      }),
    )
    const error = probe.error ?? (up.size > 0 ? null : [...down.values()].join('; '))
    return { ...probe, up, down, silent, error }
  }

  async #ask(address: string, quorumLeader: number | undefined): Promise<Answer | Error> {
    try {
      const request = { topics: [], allowAutoTopicCreation: false }
      const { brokers, controllerId } = await this.#clients.at(address).any(metadata, request)
      if (brokers.length === 0) return new Error(`${address} has no metadata yet`)
      const addresses = new Map(brokers.map(broker => [broker.nodeId, formatAddress(broker)]))
      return { brokers: addresses, controllerId: quorumLeader ?? controllerId }
    } catch (error) {
      reportIfBug(error)
      return new Error(failureOfBroker(error as Error))
    }
  }
}

/** Why a broker is missing from the metadata. */
export function absenceWith(quorumLeader: number | undefined): string {
  return quorumLeader === undefined ? 'is not registered in ZooKeeper' : 'is fenced by the controller'
}

/**
 * The metadata that most brokers agree on. A broker that is cut off from the controller keeps stale metadata.
 * In a tie, the shorter broker list wins, so that problems are not hidden.
 */
function majorityView(answers: ReadonlyMap<string, Answer | Error>): Answer | null {
  const given = [...answers.values()].flatMap(answer => (answer instanceof Error ? [] : [answer]))
  const alike = Map.groupBy(
    given,
    ({ controllerId, brokers }) => `${controllerId} ${[...brokers.keys()].sort()}`,
  )
  const [most] = [...alike.values()].sort(
    (a, b) => b.length - a.length || a[0]!.brokers.size - b[0]!.brokers.size,
  )
  return most?.[0] ?? null
}
