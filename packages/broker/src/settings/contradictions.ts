import { ConfigError, type Property } from '@vivarium/platform'
import type { BrokerValues } from './keys.ts'
import { retentionMs } from './log-config.ts'

type Key = keyof BrokerValues

/** A constraint that Apache Kafka places on a combination of settings. */
interface Rule {
  /** The settings in the rule. An error names the first of them that is set. */
  readonly keys: readonly Key[]
  readonly isBroken: (values: BrokerValues) => boolean
  /** Continues the sentence "key=value …", for each of the keys. */
  readonly problem: string
  readonly fix: string
}

const mb = 1024 * 1024

const rules: readonly Rule[] = [
  {
    keys: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
    isBroken: values => retentionMs(values) === 0,
    problem: 'would delete all records of all topics',
    fix: 'set a duration, or -1 to keep records forever; to empty a topic, set its own retention.ms to 0',
  },
  {
    keys: ['log.cleaner.threads'],
    isBroken: values => values['log.cleaner.threads'] === 0,
    problem: 'leaves no cleaner thread to compact logs',
    fix: 'set it to at least 1, or set log.cleaner.enable=false',
  },
  {
    keys: ['log.cleaner.dedupe.buffer.size', 'log.cleaner.threads'],
    isBroken: values =>
      Math.trunc(values['log.cleaner.dedupe.buffer.size'] / values['log.cleaner.threads']) <= mb,
    problem: `leaves log.cleaner.dedupe.buffer.size with ${mb} bytes or less for each of the log.cleaner.threads`,
    fix: 'raise the former, or lower the latter',
  },
  {
    keys: ['replica.fetch.wait.max.ms', 'replica.socket.timeout.ms'],
    isBroken: values => values['replica.fetch.wait.max.ms'] > values['replica.socket.timeout.ms'],
    problem:
      'makes replica.fetch.wait.max.ms longer than replica.socket.timeout.ms, so that followers time out too early',
    fix: 'lower the former, or raise the latter',
  },
  {
    keys: ['replica.fetch.wait.max.ms', 'replica.lag.time.max.ms'],
    isBroken: values => values['replica.fetch.wait.max.ms'] > values['replica.lag.time.max.ms'],
    problem:
      'makes replica.fetch.wait.max.ms longer than replica.lag.time.max.ms, so that idle followers drop out of the ISR',
    fix: 'lower the former, or raise the latter',
  },
  {
    keys: ['queued.max.request.bytes', 'socket.request.max.bytes'],
    isBroken: ({ 'queued.max.request.bytes': queued, 'socket.request.max.bytes': largest }) =>
      queued > 0 && queued < largest,
    problem: 'makes queued.max.request.bytes smaller than socket.request.max.bytes, the largest request',
    fix: 'raise the former, or lower the latter',
  },
  {
    keys: ['max.connections.per.ip'],
    isBroken: values =>
      values['max.connections.per.ip'] === 0 && values['max.connections.per.ip.overrides'] === '',
    problem: 'allows no connections',
    fix: 'raise it, or list the addresses that may connect in max.connections.per.ip.overrides',
  },
  {
    keys: ['connection.failed.authentication.delay.ms', 'connections.max.idle.ms'],
    isBroken: ({ 'connections.max.idle.ms': idleMs, 'connection.failed.authentication.delay.ms': delayMs }) =>
      idleMs >= 0 && delayMs >= idleMs,
    problem:
      'closes idle connections before connection.failed.authentication.delay.ms has elapsed, so that clients never see the authentication error',
    fix: 'make connections.max.idle.ms the longer one',
  },
  {
    keys: ['offsets.commit.required.acks', 'offsets.topic.replication.factor'],
    isBroken: values => values['offsets.commit.required.acks'] > values['offsets.topic.replication.factor'],
    problem: 'requires more acknowledgements than __consumer_offsets has replicas',
    fix: 'remove offsets.commit.required.acks',
  },
  {
    keys: ['group.coordinator.rebalance.protocols'],
    isBroken: values => !values['group.coordinator.rebalance.protocols'].includes('classic'),
    problem: 'must include classic, which cannot be disabled',
    fix: 'add classic',
  },
]

/** The rules that these values violate. */
export function brokenRules(values: BrokerValues): readonly Rule[] {
  return rules.filter(rule => rule.isBroken(values))
}

/** Refuses to start with settings that contradict each other. */
export function refuseContradictions(
  file: string,
  values: BrokerValues,
  given: ReadonlyMap<string, Property>,
): void {
  for (const { keys, problem, fix } of brokenRules(values)) {
    const key = keys.find(candidate => given.has(candidate)) ?? keys[0]!
    throw new ConfigError({ key, value: values[key], where: given.get(key)?.where ?? file, problem, fix })
  }
}
