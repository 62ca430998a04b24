import type { EntityConfigs } from '../../../metadata/entity-configs.ts'
import { topicNameProblem } from '../../../metadata/topic-names.ts'
import type { BrokerValues } from '../../../settings/keys.ts'

type Config = Readonly<Record<string, string>>

const topicKey = 'errors.deadletterqueue.topic.name'

export function isCompacted(values: BrokerValues, policy: string | undefined): boolean {
  return `${policy ?? values['log.cleanup.policy']}`.includes('compact')
}

/**
 * Validates the dead-letter topic in a group's new configuration. Returns an error message, or null if the
 * topic is acceptable.
 */
export async function deadLetterTopicProblem(
  { settings, configs }: { settings: { values: BrokerValues }; configs: EntityConfigs },
  changed: Config,
): Promise<string | null> {
  const topic = changed[topicKey]?.trim()
  if (topic === undefined || topic === '') return null
  const invalid = topicNameProblem(topic)
  if (invalid !== null) return `${topicKey}: ${invalid}`
  const config = await configs.read('topics', topic)
  return isCompacted(settings.values, config['cleanup.policy'])
    ? `${topicKey} names the compacted topic ${topic}, which would lose dead letters. Set its cleanup.policy=delete, or choose another topic`
    : null
}
