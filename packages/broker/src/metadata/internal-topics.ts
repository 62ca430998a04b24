import type { BrokerValues } from '../settings/keys.ts'
import type { BrokerSettings } from '../settings.ts'

type NumberKey = {
  [K in keyof BrokerValues]: BrokerValues[K] extends number | null ? K : never
}[keyof BrokerValues]

interface InternalTopic {
  partitionsKey: NumberKey
  /** The first of these settings that is set gives the replication factor. */
  factorKeys: readonly NumberKey[]
  /** Without this, the brokers' `min.insync.replicas` applies. */
  minIsrKey?: NumberKey
  configs(values: BrokerValues): Record<string, string | number>
}

const keepsAll = { 'cleanup.policy': 'delete', 'retention.ms': -1, 'retention.bytes': -1 }
const onlyCleanElections = { 'unclean.leader.election.enable': 'false' }

/** The topics that brokers create for their own state, with the settings that shape them. */
export const brokersTopics: ReadonlyMap<string, InternalTopic> = new Map<string, InternalTopic>([
  [
    '__consumer_offsets',
    {
      partitionsKey: 'offsets.topic.num.partitions',
      factorKeys: ['offsets.topic.replication.factor'],
      configs: values => ({
        'compression.type': 'producer',
        'cleanup.policy': 'compact',
        'segment.bytes': values['offsets.topic.segment.bytes'],
      }),
    },
  ],
  [
    '__transaction_state',
    {
      partitionsKey: 'transaction.state.log.num.partitions',
      factorKeys: ['transaction.state.log.replication.factor'],
      minIsrKey: 'transaction.state.log.min.isr',
      configs: values => ({
        'compression.type': 'uncompressed',
        'cleanup.policy': 'compact',
        ...onlyCleanElections,
        'segment.bytes': values['transaction.state.log.segment.bytes'],
      }),
    },
  ],
  [
    '__share_group_state',
    {
      partitionsKey: 'share.coordinator.state.topic.num.partitions',
      factorKeys: ['share.coordinator.state.topic.replication.factor', 'offsets.topic.replication.factor'],
      minIsrKey: 'share.coordinator.state.topic.min.isr',
      // The coordinator deletes old records itself.
      configs: values => ({
        'compression.type': 'producer',
        ...keepsAll,
        ...onlyCleanElections,
        'segment.bytes': values['share.coordinator.state.topic.segment.bytes'],
      }),
    },
  ],
  [
    '__remote_log_metadata',
    {
      partitionsKey: 'rlmm.config.remote.log.metadata.topic.num.partitions',
      factorKeys: ['rlmm.config.remote.log.metadata.topic.replication.factor'],
      // Without these records, nobody finds the segments.
      configs: () => ({ ...keepsAll, ...onlyCleanElections }),
    },
  ],
])

function isSet({ given, stored }: BrokerSettings, key: string): boolean {
  return given.has(key) || stored.own.has(key) || stored.shared.has(key)
}

/** The setting that an operator has set for the replication factor of a new topic; null if there is none. */
export function chosenFactorKey(settings: BrokerSettings, topic: string): NumberKey | null {
  const keys = brokersTopics.get(topic)?.factorKeys ?? ['default.replication.factor']
  return keys.find(key => isSet(settings, key)) ?? null
}

/** The minimum of in-sync replicas that an operator has set on the brokers for this topic; null if there is none. */
export function chosenMinIsr(settings: BrokerSettings, topic: string): number | null {
  const key = brokersTopics.get(topic)?.minIsrKey ?? 'min.insync.replicas'
  return isSet(settings, key) ? settings.values[key] : null
}

/** Whether a topic is one of the brokers' own, and gains and loses replicas with the size of the cluster. */
export function followsClusterSize(settings: BrokerSettings, topic: string): boolean {
  return brokersTopics.has(topic) && chosenFactorKey(settings, topic) === null
}

/** The partition count and configuration with which a missing topic is created. */
export function shapeOf(settings: BrokerSettings, topic: string) {
  const internal = brokersTopics.get(topic)
  if (internal === undefined) return { numPartitions: -1, configs: [] }
  const { values } = settings
  const { partitionsKey, minIsrKey } = internal
  const configs = internal.configs(values)
  if (minIsrKey !== undefined && isSet(settings, minIsrKey))
    configs['min.insync.replicas'] = values[minIsrKey]!
  return {
    numPartitions: values[partitionsKey]!,
    configs: Object.entries(configs).map(([name, value]) => ({ name, value: String(value) })),
  }
}
