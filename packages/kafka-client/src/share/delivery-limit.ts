import { errorCode } from '@vivarium/kafka-protocol'
import { describeConfigs } from '../admin/configs.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { hasApacheDefaults } from '../cluster/share-support.ts'
import { KafkaError, ServerError } from '../common/errors.ts'

/** The default of `group.share.delivery.count.limit`. */
export const defaultDeliveryLimit = 5
const limitKey = 'share.delivery.count.limit'
const deadLettersKey = 'errors.deadletterqueue.topic.name'

/** How the brokers treat a job that keeps failing. */
export interface DeliveryLimit {
  readonly count: number
  /** Whether somebody has set the limit, or has given the group a dead letter queue in the brokers. */
  readonly isChosen: boolean
  /** Whether the brokers may stop delivering a job at the limit. Vivarium's do that only if it is chosen. */
  readonly isEnforced: boolean
}

/** Since Kafka 4.3, groups can have a limit of their own. */
export async function deliveryLimitOf(cluster: Cluster, groupId: string): Promise<DeliveryLimit> {
  try {
    const entries = await describeConfigs(cluster, { type: 'group', name: groupId }, [
      limitKey,
      deadLettersKey,
    ])
    const own = entries.find(({ name }) => name === limitKey)
    const [id] = cluster.brokers.keys()
    const [limit] = own
      ? [own]
      : await describeConfigs(cluster, { type: 'broker', name: `${id}` }, [`group.${limitKey}`])
    const hasDeadLetters = entries.some(({ name, value }) => name === deadLettersKey && value)
    const isChosen = hasDeadLetters || (limit !== undefined && limit.source !== 'DEFAULT_CONFIG')
    const count = Number(limit?.value ?? defaultDeliveryLimit)
    return { count, isChosen, isEnforced: isChosen || hasApacheDefaults(cluster) }
  } catch (error) {
    const denials: readonly number[] = [
      errorCode.GROUP_AUTHORIZATION_FAILED,
      errorCode.CLUSTER_AUTHORIZATION_FAILED,
    ]
    if (!(error instanceof ServerError && denials.includes(error.code))) throw error
    const problem = `queue ${groupId} assumes that ${limitKey} is ${defaultDeliveryLimit}, because it lacks the ACL DescribeConfigs on its group`
    logOf(cluster).warn(new KafkaError(problem, { cause: error }))
    return { count: defaultDeliveryLimit, isChosen: false, isEnforced: true }
  }
}
