import type { BrokerCounters, BrokerStatus } from '../records.ts'
import { isUnsettled } from './presence.ts'
import { type Finding, type Rule, rule } from './rule.ts'
import { increase, type View } from './view.ts'

const minutes5 = 300
const minutes10 = 600

/** A rule about a number of each broker that is up, from the broker's own metrics. */
function brokersWhose(
  declared: Pick<Rule, 'name' | 'when' | 'severity' | 'forSeconds' | 'advice'> & {
    threshold: number
    read: (name: string, counters: BrokerCounters, view: View) => number | undefined
    says: (value: number, broker: BrokerStatus) => string
  },
): Rule {
  const { threshold, read, says, ...rest } = declared
  return rule({
    ...rest,
    thresholds: { above: threshold },
    find: (view, { above }) =>
      (view.brokers?.brokers ?? []).flatMap((broker): Finding[] => {
        const { id, isUp, counters = {} } = broker
        const name = `broker-${id}`
        const value = isUp ? read(name, counters, view) : undefined
        if (value === undefined || !(value > above)) return []
        return [{ labels: { broker: name }, summary: `${name} ${says(value, broker)}`, value }]
      }),
  })
}

/** Share of requests that failed in the last five minutes. A few failures mean nothing, and so do those after a restart. */
const failing =
  (failed: 'failedWrites' | 'failedReads', all: 'writes' | 'reads') =>
  (name: string, _: BrokerCounters, view: View): number | undefined => {
    if (isUnsettled(view, minutes5)) return undefined
    const failures = increase(view, name, failed, minutes5)
    return failures < 10 ? 0 : failures / Math.max(failures, increase(view, name, all, minutes5))
  }
const percent = (ratio: number) => `${Math.round(ratio * 100)} %`
const times = (count: number) => (count === 1 ? 'once' : `${count} times`)

/** Rules that need the metrics of brokers: `metrics` in monitor.json, which `npm start` fills in. */
export const brokerRules: readonly Rule[] = [
  brokersWhose({
    name: 'UncleanElection',
    when: 'the controller has made more than `above` unclean leader elections within 5 minutes',
    severity: 'critical',
    forSeconds: 0,
    threshold: 0,
    read: (name, _, view) => increase(view, name, 'uncleanElections', minutes5),
    says: count => `made replicas leaders ${times(count)} that were not in sync: records are lost`,
    advice:
      'unclean.leader.election.enable allows it, or somebody asked for it. The log of the controller names the partitions. Write their last records again, if you can.',
  }),
  brokersWhose({
    name: 'IsrShrinks',
    when: 'a broker has shrunk ISRs more than `above` times within 10 minutes in which no broker was down',
    severity: 'warning',
    forSeconds: 60,
    threshold: 20,
    // Replicas leave whenever a broker stops.
    read: (name, _, view) =>
      isUnsettled(view, minutes10) ? undefined : increase(view, name, 'isrShrinks', minutes10),
    says: count => `saw replicas fall behind ${times(count)} in ten minutes, though no broker was down`,
    advice:
      'A follower is too slow at times: look for long pauses, a busy disk or a busy network. Writes with acks=all wait each time.',
  }),
  brokersWhose({
    name: 'BrokerBusy',
    when: 'the busy share of the request or network threads of a broker exceeds `above` (0 to 1)',
    severity: 'warning',
    forSeconds: 300,
    threshold: 0.7,
    // Apache's brokers have threads for requests and others for the network.
    read: (_, { idleRatio, networkIdleRatio = 1 }) =>
      idleRatio === undefined ? undefined : 1 - Math.min(idleRatio, networkIdleRatio),
    says: ratio => `is busy ${percent(ratio)} of the time`,
    advice:
      'Requests begin to wait. Move partitions to other brokers (Brokers page, Move partitions), or let clients send larger batches.',
  }),
  brokersWhose({
    name: 'WritesFail',
    when: 'a broker has refused at least 10 batches within 5 minutes, and their share exceeds `above` (0 to 1)',
    severity: 'warning',
    forSeconds: 60,
    threshold: 0.01,
    read: failing('failedWrites', 'writes'),
    says: (ratio, { failingTopics = [] }) =>
      `refuses ${percent(ratio)} of the batches that producers send${failingTopics.length === 0 ? '' : `, to ${failingTopics.join(', ')}`}`,
    advice:
      'The log of the producers says why: too large, not allowed, or too few replicas in sync. Programs that ignore the error lose records.',
  }),
  brokersWhose({
    name: 'ReadsFail',
    when: 'a broker has failed at least 10 partition fetches within 5 minutes, and their share exceeds `above` (0 to 1)',
    severity: 'warning',
    forSeconds: 60,
    threshold: 0.01,
    read: failing('failedReads', 'reads'),
    says: ratio => `cannot answer ${percent(ratio)} of the reads`,
    advice: 'Look at the log of the broker. A disk may fail, or a consumer may ask for deleted records.',
  }),
  brokersWhose({
    name: 'LogCleanerStuck',
    when: 'a broker has more than `above` uncleanable partitions',
    severity: 'warning',
    forSeconds: 60,
    threshold: 0,
    read: (_, { uncleanable }) => uncleanable,
    says: count => `cannot compact ${count === 1 ? 'a partition' : `${count} partitions`}, which will grow`,
    advice: 'The log of the broker says why. It tries again after a restart.',
  }),
  brokersWhose({
    name: 'LogCleanerDead',
    when: 'more than `above` log cleaner threads of a broker have died',
    severity: 'warning',
    forSeconds: 60,
    threshold: 0,
    read: (_, { deadCleaners }) => deadCleaners,
    says: count =>
      `has lost ${count === 1 ? 'a thread' : `${count} threads`} that compacted topics, which grow now`,
    advice:
      'The log of the broker has the error. Restart the broker, or its disk fills up, and consumer groups load slowly: their offsets are in a compacted topic.',
  }),
  brokersWhose({
    name: 'CompactionBehind',
    when: 'the uncompacted part of a compacted log exceeds `above` percent',
    severity: 'warning',
    forSeconds: 3_600,
    threshold: 90,
    read: (_, { dirtyPercent }) => dirtyPercent,
    says: share => `has a topic of which ${Math.round(share)} % still has to be compacted`,
    advice:
      'It writes more than it can compact, or has no room for that on its disk. Raise log.cleaner.threads or log.cleaner.io.max.bytes.per.second, or free some space.',
  }),
  brokersWhose({
    name: 'TransactionStuck',
    when: 'a broker has more than `above` partitions with a transaction that has outlived its maximum timeout',
    severity: 'warning',
    forSeconds: 60,
    threshold: 0,
    read: (_, { lateTransactions }) => lateTransactions,
    says: count =>
      `has ${count === 1 ? 'a partition' : `${count} partitions`} with a transaction that does not end`,
    advice:
      'Consumers of committed records wait behind it. `kafka-transactions.sh find-hanging` names it, and `abort` ends it.',
  }),
  brokersWhose({
    name: 'SessionLost',
    when: 'the ZooKeeper session of a broker has expired more than `above` times within 5 minutes',
    severity: 'critical',
    forSeconds: 0,
    threshold: 0,
    read: (name, _, view) => increase(view, name, 'zookeeperExpires', minutes5),
    says: count => `lost its ZooKeeper session ${times(count)} in five minutes`,
    advice:
      'The cluster took the broker for dead, and its partitions got other leaders. Look for pauses of the broker, and at its network to the ZooKeeper servers.',
  }),
  rule({
    name: 'TwoControllers',
    when: 'more than one broker reports that it is the active controller',
    severity: 'critical',
    // A controller that was replaced notices that when it next asks ZooKeeper.
    forSeconds: 60,
    advice:
      'The brokers may follow different orders. Restart the one that the Brokers page does not show as the controller, and look whether all use the same ensemble (zookeeper.connect).',
    find: ({ brokers }) => {
      const all = (brokers?.brokers ?? [])
        .filter(({ isUp, counters }) => isUp && counters?.isController === 1)
        .map(({ id }) => `broker-${id}`)
      if (all.length < 2) return []
      return [
        {
          labels: {},
          summary: `${all.join(' and ')} all say that they are the controller`,
          value: all.length,
        },
      ]
    },
  }),
]
