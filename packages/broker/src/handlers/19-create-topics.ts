import { type CreateTopicsRequest, createTopics, errorCode } from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { storedChangeKnown, withNewBrokers } from '../controller/known-changes.ts'
import { maxNewPartitions, tooManyNewPartitions } from '../metadata/limits.ts'
import { defaultMinIsr } from '../metadata/min-isr.ts'
import { topicKeys, topicSetting } from '../metadata/topic-configs.ts'
import {
  partitionCountOf,
  planTopic,
  storeTopic,
  type TopicPlan,
  topicNamesIn,
} from '../metadata/topic-creation.ts'
import { handler, type RequestContext } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { distinct, duplicatesIn } from '../requests/repeated-items.ts'

export const permission: Permission = {
  inHandler: ['Create Cluster', 'Create Topic', 'DescribeConfigs Topic'],
}

/**
 * Creates topics. Responds when the brokers know a leader for every partition, and at the latest before the
 * request times out. Only the controller accepts this request.
 *
 *  v5   returns the topic's partitions and configuration (KIP-525)
 *  v7   returns the topic's id (KIP-516)
 */
export default handler(createTopics, [0, 7], async (request, context, broker) => {
  const { controller, clock } = broker
  const duplicates = duplicatesIn(request.topics.map(({ name }) => name))
  const asked = distinct(request.topics, ({ name }) => name)
  // A topic that alone exceeds the limit gets its own error.
  const counts = asked.map(topic => partitionCountOf(broker, topic))
  const total = counts.reduce((sum, count) => sum + (count > 0 && count <= maxNewPartitions ? count : 1), 0)
  const { apiVersion, client } = context
  const mayCreateAll = client.sees('Create', 'Cluster')
  let names: Promise<readonly string[]> | undefined
  const shared = { startMs: clock.monotonicMs(), topicNames: () => (names ??= topicNamesIn(broker)) }
  const topics = await Promise.all(
    asked.map(async topic => {
      if (!controller.isActive) return refused(topic.name, errorCode.NOT_CONTROLLER, null)
      if (duplicates.has(topic.name))
        return refused(topic.name, errorCode.INVALID_REQUEST, 'Duplicate topic name.')
      if (!mayCreateAll && !client.may('Create', 'Topic', topic.name))
        return refused(topic.name, errorCode.TOPIC_AUTHORIZATION_FAILED, 'Authorization failed.')
      if (total > maxNewPartitions)
        return refused(topic.name, tooManyNewPartitions.code, tooManyNewPartitions.message)
      const result = await create(broker, topic, request, context, shared)
      return client.sees('DescribeConfigs', 'Topic', topic.name) ? result : withoutConfigs(result, apiVersion)
    }),
  )
  return { topics }
})

function refused(name: string, code: number, message: string | null) {
  return { name, errorCode: code, errorMessage: message }
}

/** Hides the configuration of the new topic from a client that may not see it. */
function withoutConfigs<T extends { name: string; errorCode: number }>(result: T, apiVersion: number) {
  if (apiVersion < 5 || result.errorCode !== errorCode.NONE) return result
  const hidden = { numPartitions: -1, replicationFactor: -1, configs: [] }
  return { ...result, ...hidden, topicConfigErrorCode: errorCode.TOPIC_AUTHORIZATION_FAILED }
}

async function create(
  broker: Broker,
  topic: CreateTopicsRequest['topics'][number],
  { validateOnly, timeoutMs }: CreateTopicsRequest,
  context: RequestContext,
  { startMs, topicNames }: { startMs: number; topicNames: () => Promise<readonly string[]> },
) {
  const { name } = topic
  const { apiVersion } = context
  const plan = await withNewBrokers<TopicPlan>(broker, () => planTopic(broker, topic, topicNames))
  if ('code' in plan) return refused(name, plan.code, plan.message)
  if (validateOnly) return created(broker, name, plan, apiVersion, false)
  if (!broker.security.quotas.mayChange(context, plan.assignment.length, apiVersion >= 6))
    return refused(name, errorCode.THROTTLING_QUOTA_EXCEEDED, 'The throttling quota has been exceeded.')
  const refusal = await storeTopic(broker, name, plan)
  if (refusal !== null) return refused(name, refusal.code, refusal.message)
  const isReady = () =>
    plan.assignment.every((_, index) => (broker.metadata.partition(name, index)?.leader ?? -1) >= 0)
  if (!(await storedChangeKnown(broker, `The creation of topic ${name}`, isReady, { startMs, timeoutMs }))) {
    return refused(
      name,
      errorCode.REQUEST_TIMED_OUT,
      'The topic is created, but not all of its partitions have a leader yet.',
    )
  }
  return created(broker, name, plan, apiVersion, true)
}

function created(broker: Broker, name: string, plan: TopicPlan, apiVersion: number, isStored: boolean) {
  const own = new Map(Object.entries(plan.config))
  const minIsr = defaultMinIsr(broker, name, plan.assignment[0]!.length)
  return {
    name,
    errorCode: errorCode.NONE,
    errorMessage: null,
    ...(apiVersion >= 7 && isStored ? { topicId: plan.topicId } : {}),
    ...(apiVersion >= 5
      ? {
          numPartitions: plan.assignment.length,
          replicationFactor: plan.assignment[0]!.length,
          configs: Object.keys(topicKeys).map(key => {
            const { value, source } = topicSetting(broker.settings, own, key, minIsr)
            return { name: key, value, readOnly: false, configSource: source, isSensitive: false }
          }),
        }
      : {}),
  }
}
