import { Admin, type Cluster } from '@vivarium/kafka-client'
import type { BrokerFacts } from './brokers.ts'
import { countedWithVerb, type Finding, problem } from './finding.ts'

/**
 * The internal topics that brokers create. Each row has the topic, the setting for its replication factor,
 * and the effect on clients while the topic cannot be created.
 */
const internalTopics = [
  ['__consumer_offsets', 'offsets.topic.replication.factor', 'consumer groups wait'],
  ['__transaction_state', 'transaction.state.log.replication.factor', 'transactions wait'],
] as const

/** Only the brokers that fit an unset replication factor to the size of the cluster have this setting. */
const adaptingKey = 'vivarium.journal.bytes'

/** Reads the replication factors on which a broker insists for the internal topics, by setting. */
export async function askReplicationFactors(
  cluster: Cluster,
  id: number,
): Promise<ReadonlyMap<string, number>> {
  const names = internalTopics.map(([, setting]) => setting)
  const owner = { type: 'broker', name: String(id) } as const
  const configs = await new Admin(cluster).describeConfigs(owner, [...names, adaptingKey])
  const isAdapting = configs.some(({ name }) => name === adaptingKey)
  const fixed = configs.filter(({ source }) => !isAdapting || source !== 'DEFAULT_CONFIG')
  return new Map(fixed.map(({ name, value }) => [name, Number(value)]))
}

/**
 * Finds internal topics that cannot be created, because their replication factor exceeds the number of
 * brokers.
 */
export function examineInternalTopics(
  { brokers, partitions }: Pick<BrokerFacts, 'brokers' | 'partitions'>,
  factors: ReadonlyMap<string, number>,
): Finding[] {
  return internalTopics.flatMap(([topic, setting, effect]) => {
    const factor = factors.get(setting) ?? 0
    if (factor <= brokers.length || partitions.some(({ name }) => name.startsWith(`${topic}-`))) return []
    const text = `cannot be created, so ${effect} forever: ${setting}=${factor}, but only ${countedWithVerb(brokers.length, 'broker', ['exists', 'exist'])}`
    const fix = `set ${setting}=${brokers.length} in every server.properties and restart the brokers, or start more`
    return problem(topic, text, fix)
  })
}
