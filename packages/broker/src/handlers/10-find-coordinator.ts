import { errorCode, findCoordinator } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { offsetsTopic } from '../groups/coordinator.ts'
import { shareStateTopic } from '../groups/share/state/coordinator.ts'
import { autoCreateTopic } from '../metadata/topic-creation.ts'
import { handler, type RequestContext } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import type { Client } from '../security/client.ts'
import { transactionTopic } from '../transactions/coordinator.ts'

export const permission: Permission = {
  inHandler: ['Describe Group', 'Describe TransactionalId', 'ClusterAction Cluster'],
}

interface Kind {
  readonly topic: string
  readonly coordinatorOf: (broker: Broker) => { partitionFor(key: string): number }
  readonly firstVersion: number
  /** Returns the authorization error for a client without permission, or null. */
  readonly refusal: (client: Client, key: string) => { code: number; message: string } | null
}

/** The coordinator types, by their codes in requests. */
const kinds: Readonly<Record<number, Kind>> = {
  0: {
    topic: offsetsTopic,
    coordinatorOf: ({ groups }) => groups,
    firstVersion: 0,
    refusal: (client, key) =>
      client.may('Describe', 'Group', key)
        ? null
        : { code: errorCode.GROUP_AUTHORIZATION_FAILED, message: `Not authorized to use group ${key}` },
  },
  1: {
    topic: transactionTopic,
    coordinatorOf: ({ transactions }) => transactions,
    firstVersion: 1,
    refusal: (client, key) =>
      client.may('Describe', 'TransactionalId', key)
        ? null
        : {
            code: errorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
            message: `Not authorized to use transactional id ${key}`,
          },
  },
  2: {
    topic: shareStateTopic,
    coordinatorOf: ({ shareStates }) => shareStates,
    firstVersion: 6,
    refusal: (client, key) => {
      if (!client.may('ClusterAction', 'Cluster'))
        return {
          code: errorCode.CLUSTER_AUTHORIZATION_FAILED,
          message: 'Only brokers use these coordinators',
        }
      return /^.+:[\w-]{22}:\d+$/.test(key)
        ? null
        : { code: errorCode.INVALID_REQUEST, message: `'${key}' is not a group, a topic id and a partition` }
    },
  },
}

/**
 * Returns the broker that coordinates a group: the leader of the group's partition of `__consumer_offsets`.
 * Creates that topic when it is first needed.
 *
 *  v1   also asks for coordinators of transactional ids, whose partitions are those of `__transaction_state`
 *  v4   asks for several groups at once (KIP-699)
 *  v6   also asks for coordinators of a share group's partition, given as `group:topicId:partition` (KIP-932)
 */
export default handler(findCoordinator, [0, 6], async (request, context, broker) => {
  const { apiVersion } = context
  if (apiVersion >= 4) {
    return {
      coordinators: await Promise.all(
        request.coordinatorKeys.map(async key => ({
          key,
          ...(await find(broker, context, key, request.keyType)),
        })),
      ),
    }
  }
  return find(broker, context, request.key, request.keyType)
})

async function find(
  broker: Broker,
  { apiVersion, listenerName, client, disconnect }: RequestContext,
  key: string,
  keyType: number,
) {
  const none = (code: number, errorMessage: string) => ({
    errorCode: code,
    errorMessage,
    nodeId: -1,
    host: '',
    port: -1,
  })
  const kind = kinds[keyType]
  if (kind === undefined || apiVersion < kind.firstVersion)
    return none(errorCode.INVALID_REQUEST, `there are no coordinators of type ${keyType}`)
  const refusal = kind.refusal(client, key)
  if (refusal !== null) return none(refusal.code, refusal.message)
  const { topic, coordinatorOf } = kind
  if (broker.metadata.topic(topic) === null) {
    const isComing = (await autoCreateTopic(broker, topic)) === errorCode.LEADER_NOT_AVAILABLE
    const state = isComing ? 'is being created' : 'cannot be created: see the broker log for the reason'
    return none(errorCode.COORDINATOR_NOT_AVAILABLE, `${topic} ${state}`)
  }
  const index = coordinatorOf(broker).partitionFor(key)
  const partition = broker.metadata.partition(topic, index)
  const isCutOff = broker.replicas.isCutOff(topic, index)
  // Other brokers may know a newer coordinator, so make the client send its next request elsewhere.
  if (isCutOff || broker.replicas.isolation.isIsolated) disconnect?.()
  const isKnown = partition !== null && !isCutOff
  const leader = isKnown ? broker.metadata.broker(partition.leader, listenerName) : null
  if (leader === null)
    return none(
      errorCode.COORDINATOR_NOT_AVAILABLE,
      `the partition of ${topic} that holds '${key}' has no leader`,
    )
  return {
    errorCode: errorCode.NONE as number,
    errorMessage: null,
    nodeId: leader.id,
    host: leader.host,
    port: leader.port,
  }
}
