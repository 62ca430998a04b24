import { Admin, type Cluster } from '@vivarium/kafka-client'
import { decodeAssignment, decodeSubscription } from '@vivarium/kafka-client/internal'
import { assignorName, decodeWork, type MemberMetadata, noWork, type Work } from '../runtime/membership.ts'

/** One running instance of an application. */
export interface ApplicationInstance {
  readonly clientId: string
  readonly host: string
  /** Address of its query server (`application.server`); null if it has none. */
  readonly address: string | null
  /** Whether its query server uses TLS. */
  readonly usesTls?: boolean
  readonly active: readonly string[]
  readonly standby: readonly string[]
}

export interface ApplicationState {
  readonly id: string
  /** State of its consumer group, as Kafka calls it. */
  readonly state: string
  readonly instances: readonly ApplicationInstance[]
  readonly owners: Work['owners']
  /** Topics and stores of its sub-topologies. */
  readonly parts: Work['shape']
}

/**
 * Asks the brokers for the instances of an application. Returns null for groups that do not belong to an
 * application of this library, and during a rebalance, when brokers do not reveal that.
 *
 * @example const instances = (await describeApplication(cluster, 'shop'))?.instances
 */
export async function describeApplication(cluster: Cluster, id: string): Promise<ApplicationState | null> {
  return (await describeGroupOf(cluster, id))?.state ?? null
}

/**
 * Like `describeApplication`, but also returns the input topics of each sub-topology, including topics
 * matched by a pattern, and the addresses of the standby replicas.
 */
export async function describeGroupOf(
  cluster: Cluster,
  id: string,
): Promise<{
  state: ApplicationState
  inputs: readonly (readonly string[])[]
  standbys: Work['standbys']
  reporting: Work['reporting']
} | null> {
  const [group] = await new Admin(cluster).describeConsumerGroups([id])
  const { state, protocol, members } = group!
  if (protocol !== assignorName) return null
  const works = members.map(({ assignment }) => decodeWork(decodeAssignment(assignment)))
  const instances = members.map(({ clientId, host, metadata }, i) => {
    const facts = JSON.parse(`${decodeSubscription(metadata).userData}`) as MemberMetadata
    const { address, usesTls = false } = facts
    return { clientId, host, address, usesTls, active: works[i]!.active, standby: works[i]!.standby }
  })
  const {
    owners,
    standbys,
    reporting,
    shape: parts,
    inputs = parts.map(({ reads }) => reads),
  } = works[0] ?? noWork
  return { state: { id, state, instances, owners, parts }, inputs, standbys, reporting }
}
