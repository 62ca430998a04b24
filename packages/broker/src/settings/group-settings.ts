import { ConfigError, type ConfigKey, type Property } from '@vivarium/platform'
import { parseIsoDuration } from '@vivarium/platform/internal/base'
import { boolean, checked, int, string } from './declare.ts'
import { type BrokerValues, brokerKeys } from './keys.ts'

/**
 * Numeric group configs of consumer groups (KIP-848) and share groups (KIP-932), with the broker settings
 * that bound them. A group without an override uses the broker setting of the same name with the prefix
 * `group.`. `min` is a fixed lower bound that applies regardless of the broker's settings.
 */
const bounds = {
  'consumer.heartbeat.interval.ms': {
    min: 1,
    minKey: 'group.consumer.min.heartbeat.interval.ms',
    maxKey: 'group.consumer.max.heartbeat.interval.ms',
  },
  'consumer.session.timeout.ms': {
    min: 1,
    minKey: 'group.consumer.min.session.timeout.ms',
    maxKey: 'group.consumer.max.session.timeout.ms',
  },
  'consumer.assignment.interval.ms': {
    min: 0,
    minKey: 'group.consumer.min.assignment.interval.ms',
    maxKey: 'group.consumer.max.assignment.interval.ms',
  },
  'share.heartbeat.interval.ms': {
    min: 1,
    minKey: 'group.share.min.heartbeat.interval.ms',
    maxKey: 'group.share.max.heartbeat.interval.ms',
  },
  'share.session.timeout.ms': {
    min: 1,
    minKey: 'group.share.min.session.timeout.ms',
    maxKey: 'group.share.max.session.timeout.ms',
  },
  'share.assignment.interval.ms': {
    min: 0,
    minKey: 'group.share.min.assignment.interval.ms',
    maxKey: 'group.share.max.assignment.interval.ms',
  },
  'share.record.lock.duration.ms': {
    min: 1000,
    minKey: 'group.share.min.record.lock.duration.ms',
    maxKey: 'group.share.max.record.lock.duration.ms',
  },
  'share.delivery.count.limit': {
    min: 2,
    minKey: 'group.share.min.delivery.count.limit',
    maxKey: 'group.share.max.delivery.count.limit',
  },
  'share.partition.max.record.locks': {
    min: 100,
    minKey: 'group.share.min.partition.max.record.locks',
    maxKey: 'group.share.max.partition.max.record.locks',
  },
} as const

export type GroupNumber = keyof typeof bounds

const groupNumbers = Object.keys(bounds) as GroupNumber[]

/** Group configs without such bounds. Most have no broker-level default. */
const others = {
  'share.auto.offset.reset': checked(
    string(
      'earliest',
      'Where a new share group starts: earliest, latest, or by_duration: followed by an ISO 8601 duration such as PT1H.',
    ),
    offsetResetProblem,
  ),
  'share.isolation.level': string(
    'read_committed',
    'Isolation level of a share group: read_committed (only records of committed transactions) or read_uncommitted.',
    { oneOf: ['read_committed', 'read_uncommitted'] },
  ),
  'share.renew.acknowledge.enable': boolean(
    true,
    'Whether members of a share group can renew their acquisition lock on a record (KIP-1222).',
  ),
  'errors.deadletterqueue.topic.name': string(
    '',
    'Dead letter queue of a share group: the topic for records that are rejected or reach the delivery limit; empty: none (KIP-1191).',
  ),
  'errors.deadletterqueue.copy.record.enable': boolean(
    false,
    'Whether the dead-letter topic gets a copy of each record, rather than only headers that identify it.',
  ),
  'consumer.assignor.offload.enable': brokerKeys['group.consumer.assignor.offload.enable'],
  'share.assignor.offload.enable': brokerKeys['group.share.assignor.offload.enable'],
} as const

type Others = typeof others

/** The type of each setting's value. */
type GroupValues = { [K in GroupNumber]: number } & {
  [K in keyof Others]: Others[K] extends ConfigKey<infer T> ? T : never
}

/** Every group config. `ofBroker` names the broker setting that provides its default. */
export const groupKeys: readonly {
  readonly name: keyof GroupValues
  readonly key: ConfigKey<unknown>
  readonly ofBroker: keyof BrokerValues | null
}[] = [
  ...groupNumbers.map(name => {
    const ofBroker = `group.${name}` as const
    // The broker's own value may have a narrower range than those of groups.
    const { parse } = int(null, '', { min: bounds[name].min })
    return { name, key: { ...brokerKeys[ofBroker], parse }, ofBroker }
  }),
  ...(Object.keys(others) as (keyof Others)[]).map(name => {
    const ofBroker = `group.${name}`
    return {
      name,
      key: others[name],
      ofBroker: ofBroker in brokerKeys ? (ofBroker as keyof BrokerValues) : null,
    }
  }),
]

/** Refuses to start with values that contradict each other, as Apache's brokers do. */
export function checkGroupNumbers(
  file: string,
  values: BrokerValues,
  given: ReadonlyMap<string, Property>,
): void {
  const check = (key: keyof BrokerValues, problem: string | null) => {
    if (problem === null) return
    const where = given.get(key)?.where ?? file
    throw new ConfigError({ key, value: values[key], where, problem, fix: 'change one of the two settings' })
  }
  for (const key of groupNumbers) {
    const { minKey, maxKey } = bounds[key]
    check(maxKey, values[maxKey] < values[minKey] ? `must be greater than or equals to ${minKey}` : null)
    // Kafka 4.2 had no bounds for this setting, and configurations written for it remain valid.
    if (key === 'share.partition.max.record.locks') continue
    check(`group.${key}`, brokenBound(values, key, values[`group.${key}`]))
  }
}

/** Describes the bound that a value violates, in Apache Kafka's words; null if there is none. */
function brokenBound(values: BrokerValues, key: GroupNumber, value: number): string | null {
  const { minKey, maxKey } = bounds[key]
  if (value < values[minKey]) return `must be greater than or equals to ${minKey}`
  return value > values[maxKey] ? `must be less than or equals to ${maxKey}` : null
}

/** Returns why these group configs are invalid, or null. */
export function groupConfigProblem(
  values: BrokerValues,
  config: Readonly<Record<string, string>>,
): string | null {
  for (const [name, text] of Object.entries(config)) {
    const known = groupKeys.find(setting => setting.name === name)
    if (known === undefined) return `Unknown group config name: ${name}`
    try {
      const value = known.key.parse(text.trim())
      const number = groupNumbers.find(key => key === name)
      const problem = number === undefined ? null : brokenBound(values, number, value as number)
      if (problem !== null) return `${name} ${problem}`
      const prefix = values['errors.deadletterqueue.topic.name.prefix']
      if (name === 'errors.deadletterqueue.topic.name' && text !== '' && !isDeadLetterTopic(text, prefix))
        return `${name} must begin with ${prefix}, and not with __`
    } catch (error) {
      return `Invalid value ${text} for configuration ${name}: it ${(error as Error).message}`
    }
  }
  return null
}

/**
 * The effective value for a group with these configs. If the group's value is invalid, for example because
 * the broker's bounds have changed, the broker's value applies.
 */
export function groupValue<K extends keyof GroupValues>(
  values: BrokerValues,
  own: ReadonlyMap<string, string>,
  name: K,
): GroupValues[K] {
  const { key, ofBroker } = groupKeys.find(setting => setting.name === name)!
  const text = own.get(name)
  const isUsable = text !== undefined && groupConfigProblem(values, { [name]: text }) === null
  const value = isUsable ? key.parse(text.trim()) : ofBroker === null ? key.default : values[ofBroker]
  return value as GroupValues[K]
}

/** Whether this is a valid name for a dead-letter topic. */
export function isDeadLetterTopic(name: string, prefix: string): boolean {
  return name.startsWith(prefix) && !name.startsWith('__')
}

/** Where a new share group starts. */
export type OffsetReset = 'earliest' | 'latest' | { readonly ageMs: number }

const byDuration = 'by_duration:'

/** Reads a valid value of `share.auto.offset.reset`. */
export function offsetResetOf(text: string): OffsetReset {
  if (text === 'earliest' || text === 'latest') return text
  return { ageMs: parseIsoDuration(text.slice(byDuration.length)) ?? 0 }
}

function offsetResetProblem(text: string): string | null {
  if (text === 'earliest' || text === 'latest') return null
  const ageMs = text.startsWith(byDuration) ? parseIsoDuration(text.slice(byDuration.length)) : null
  return ageMs === null
    ? 'must be earliest, latest, or by_duration: followed by a duration such as PT1H'
    : null
}
