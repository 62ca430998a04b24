import { commandToGoOnWithout } from '@vivarium/kafka-protocol/internal/default-replication'
import { notesAbout, raisedMinIsr } from '../blame.ts'
import { probeFacts } from '../facts.ts'
import { isBrokerListOutdated, isRestarting } from '../presence.ts'
import { anyTopic, harm, kafkaDown, noController, outage, remark, slow } from '../relations.ts'
import {
  counted,
  type Declaration,
  type Finding,
  fullRatio,
  listed,
  percent,
  type Rule,
  rule,
  thresholdRules,
} from '../rule.ts'
import { brokersIn, type View } from '../view.ts'
import { findingAbout, type OneOrMany, topicsIn } from './layout-rules.ts'

/** How long a broker may be down during a restart. */
const restartSeconds = 60

const brokerDownAdvice =
  "Check the broker's log, and start it again unless its supervisor does. If it still runs, its machine is frozen or cut off, or a disk hangs: see the kernel log. Partitions with other in-sync replicas keep working."

const uncleanAdvice =
  'To go on without waiting, which can lose records, hold an unclean leader election (kafka-leader-election.sh --election-type unclean --all-topic-partitions).'
const offlineAdvice = `If all replicas have been up for a minute, the in-sync one lacks its log: mount its volume or repair its disk, and restart it. ${uncleanAdvice}`

/** A rule about unhealthy partitions: one alert for all, which names some of them. */
function partitionsIn(
  kind: 'offline' | 'underReplicated' | 'underMinIsr' | 'stalled',
  { summarize, ...rest }: Declaration & { summarize: OneOrMany },
): Rule {
  return rule({
    ...rest,
    thresholds: { restartSeconds },
    topics: ({ brokers }) => topicsIn(brokers?.[kind]),
    find: (view, limits) => {
      const trouble = view.brokers?.[kind]
      if (trouble === undefined || trouble.count === 0) return []
      // A planned restart keeps a new alert from starting, but does not resolve an alert that is already
      // firing. It is no excuse if no controller was there to move the broker's partitions.
      const isOutdated = isBrokerListOutdated(view.brokers!)
      const isExcused = brokersIn(view).some(
        ({ name, hasLeft }) => (hasLeft || !isOutdated) && isRestarting(view, name, limits.restartSeconds),
      )
      const change = kind === 'underMinIsr' ? raisedMinIsr(view, trouble.names) : undefined
      const finding = { ...findingAbout(trouble, summarize), isExcused, notes: notesAbout(change) }
      if (kind === 'offline') return [namingAwaitedBrokers(finding, view)]
      if (kind === 'underMinIsr') return [namingAbsentBrokers(finding, view)]
      return [kind === 'underReplicated' ? namingThrottle(finding, view) : finding]
    },
  })
}

function namingAwaitedBrokers(finding: Finding, view: View): Finding {
  const absent = brokersIn(view).filter(({ isUp }) => !isUp)
  if (absent.length === 0) return finding
  const advice = `No in-sync replica is usable. Start ${listed(absent.map(({ name }) => name))}: after a crash, even a replica that is up waits for the others, which may have more records. ${offlineAdvice}`
  return { ...finding, notes: { ...finding.notes, advice } }
}

function namingAbsentBrokers(finding: Finding, view: View): Finding {
  const absent = brokersIn(view).filter(({ isUp }) => !isUp)
  if (absent.length === 0) return finding
  const command = commandToGoOnWithout(absent.map(({ id }) => id))
  const advice = `Fewer replicas are in sync than min.insync.replicas requires. Start ${listed(absent.map(({ name }) => name))}. If they are gone for good, run ${command}.`
  return { ...finding, notes: { ...finding.notes, advice } }
}

/** OfflinePartitions and UnderMinIsr are only listed in the notification of their cause, so that must name the way out. */
function adviceIfWritesFail(view: View): string | undefined {
  const absent = brokersIn(view).filter(({ isUp }) => !isUp)
  if (absent.length === brokersIn(view).length) return undefined
  if (view.brokers?.offline.count)
    return `${brokerDownAdvice} Offline partitions wait for ${listed(absent.map(({ name }) => name))}. ${uncleanAdvice}`
  if (!view.brokers?.underMinIsr.count) return undefined
  return `${brokerDownAdvice} If the missing brokers are gone for good, and writes keep failing, run ${commandToGoOnWithout(absent.map(({ id }) => id))}.`
}

/** A throttle is the reason only while every broker is up. */
function namingThrottle(finding: Finding, view: View): Finding {
  const throttle = view.brokers?.replicationThrottle
  if (throttle === undefined || brokersIn(view).some(({ isUp }) => !isUp)) return finding
  const rate = throttle.bytesPerSecond === null ? '' : ` to ${throttle.bytesPerSecond} bytes/s`
  const cause = `All brokers are up, but the replication of ${listed(throttle.topics)} is throttled${rate}`
  const advice =
    'A replica cannot catch up while the throttle is below the rate of new records. If a reassignment is running, raise its throttle. Otherwise the throttle was left behind: delete leader.replication.throttled.replicas and follower.replication.throttled.replicas from the topics with kafka-configs.sh.'
  return {
    ...finding,
    summary: `${finding.summary}. ${cause}`,
    notes: { advice },
    facts: { ...finding.facts, cause },
  }
}

/** Creates rules that are evaluated for every broker, including brokers that are down. */
const brokersThat = thresholdRules('broker', brokersIn)

export const kafkaRules: readonly Rule[] = [
  rule({
    name: 'BrokerDown',
    when: 'a broker does not respond to a metadata request within 3 seconds or is not registered, unless it was shut down gracefully less than `restartSeconds` seconds ago',
    severity: 'critical',
    forSeconds: 5,
    thresholds: { restartSeconds },
    reports: { failure: 'kafka', depth: 11 },
    role: 'down',
    causes: ['disk'],
    impact: null,
    silencedBy: 'own process',
    advice: brokerDownAdvice,
    find: (view, limits) =>
      brokersIn(view)
        .filter(({ isUp, name }) => !isUp && !isRestarting(view, name, limits.restartSeconds))
        .map(({ name, holds, error }) => {
          const cause = `${name} is down${error === undefined ? '' : ` (${error})`}`
          const replicas = `; it has replicas of ${counted(holds, 'partition')}`
          const facts = { cause, ...probeFacts(`${name} is down`, error, replicas) }
          return {
            labels: { broker: name },
            summary: cause + replicas,
            value: 1,
            facts,
            notes: { advice: adviceIfWritesFail(view) },
          }
        }),
  }),
  rule({
    name: 'BrokersUnreachable',
    when: 'no bootstrap server responds, and the monitor knows no broker yet, although it has run for `restartSeconds` seconds',
    severity: 'critical',
    forSeconds: 20,
    thresholds: { restartSeconds },
    reports: { failure: 'kafka', depth: 12 },
    role: 'down',
    causes: ['disk'],
    impact: outage(90, kafkaDown),
    silencedBy: 'own process',
    topics: () => [anyTopic],
    advice:
      'The monitor has never reached a broker of this cluster. Start the brokers, or check `bootstrapServers` and `client` in monitor.json.',
    find: (view, limits) => {
      const { error, brokers = [] } = view.brokers ?? {}
      if (error === undefined || brokers.length > 0) return []
      // The brokers may be starting for the first time, together with the monitor.
      const isExcused = view.nowMs - view.wokeMs < limits.restartSeconds * 1000
      return [{ summary: `No broker is reachable: ${error}`, isExcused }]
    },
  }),
  rule({
    name: 'NoController',
    when: 'brokers that use ZooKeeper are up, but none of them is the controller',
    severity: 'critical',
    forSeconds: 30,
    causes: ['kafka', 'zookeeper'],
    impact: outage(50, noController),
    silencedBy: 'nothing',
    advice:
      'Without a controller, no partition gets a new leader and no topic can be created. The brokers elect one through ZooKeeper: check it first.',
    find: ({ brokers }) =>
      // If all brokers are down, BrokerDown reports it.
      !brokers?.brokers.some(({ isUp }) => isUp) ||
      brokers.quorum ||
      brokers.brokers.some(({ isController }) => isController)
        ? []
        : [{ summary: 'No broker is the controller', value: 0 }],
  }),
  partitionsIn('offline', {
    name: 'OfflinePartitions',
    when: 'a partition has no leader that is up, except during a graceful restart of up to `restartSeconds` seconds',
    severity: 'critical',
    forSeconds: 15,
    summarize: ['cannot be read or written', 'cannot be read or written'],
    reports: { failure: 'kafka', depth: 31 },
    causes: ['kafka'],
    impact: outage(75, (verb, { share }) => `Reads and writes ${verb('fail', 'failed')} on ${share}`),
    silencedBy: 'nothing',
    advice: `No in-sync replica is usable. Start the brokers that are down: after a crash, a replica waits for the others, which may have more records. ${offlineAdvice}`,
  }),
  partitionsIn('underMinIsr', {
    name: 'UnderMinIsr',
    when: 'a partition has fewer live in-sync replicas than `min.insync.replicas`, except during a graceful restart of up to `restartSeconds` seconds',
    severity: 'critical',
    forSeconds: 10,
    family: 'failing writes',
    summarize: ['rejects writes with acks=all', 'reject writes with acks=all'],
    reports: { failure: 'kafka', depth: 32 },
    causes: ['kafka'],
    impact: outage(80, (verb, { share }) => `Writes with acks=all ${verb('fail', 'failed')} on ${share}`),
    silencedBy: 'nothing',
    advice:
      'Fewer replicas are in sync than min.insync.replicas requires. Start the missing brokers. If they are gone for good, run vivarium drain with their ids and --reduce-replicas.',
  }),
  partitionsIn('stalled', {
    name: 'WritesStalled',
    when: 'the high watermark of a partition has stayed behind its log end offset, unchanged, for 10 seconds, except during a graceful restart of up to `restartSeconds` seconds',
    severity: 'critical',
    forSeconds: 5,
    family: 'failing writes',
    summarize: ['does not acknowledge writes with acks=all', 'do not acknowledge writes with acks=all'],
    reports: { failure: 'kafka', depth: 33 },
    causes: ['kafka', 'zookeeper'],
    impact: outage(70, (verb, { share }) => `Writes with acks=all ${verb('time', 'timed')} out on ${share}`),
    silencedBy: 'nothing',
    advice:
      'A follower that still counts as in sync has stopped fetching. Check the network between the brokers. Also check the controller, because the leader cannot shrink the ISR without it.',
  }),
  partitionsIn('underReplicated', {
    name: 'UnderReplicated',
    when: 'a replica is down or not in sync, except during a graceful restart of up to `restartSeconds` seconds',
    severity: 'warning',
    forSeconds: 30,
    summarize: ['is under-replicated', 'are under-replicated'],
    isLasting: true,
    causes: ['kafka'],
    impact: remark(
      90,
      (verb, { share }) =>
        `Reads and writes ${verb('continue', 'continued')}, with a replica missing on ${share}`,
    ),
    silencedBy: 'any broker',
    advice:
      'A broker is down or cannot keep up. If it does not come back, reassign its partitions to other brokers.',
  }),
  brokersThat({
    name: 'OfflineLogDir',
    when: 'a broker has more than `above` offline log directories',
    severity: 'critical',
    read: ({ offlineLogDirs }) => offlineLogDirs,
    summarize: count =>
      `has ${count === 1 ? 'an offline log directory' : `${count} offline log directories`}`,
    isLasting: true,
    causes: ['disk'],
    impact: null,
    silencedBy: 'own process',
    advice:
      'The disk reported an error. Replace it, then restart the broker, which will replicate its partitions again.',
  }),
  brokersThat({
    name: 'BrokerDiskFull',
    when: 'the disk usage of the fullest log directory of a broker exceeds `above` (0 to 1); immediately from 0.99',
    isUrgent: (_, ratio) => ratio >= fullRatio,
    severity: 'critical',
    forSeconds: 10,
    threshold: 0.85,
    read: ({ disk }) => (disk === null ? 0 : 1 - disk.freeBytes / disk.totalBytes),
    summarize: ratio => `has filled ${percent(ratio)} of its disk`,
    reports: { failure: 'disk', depth: 2 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'When its disk is full, a Vivarium broker rejects writes, and an Apache Kafka broker stops. Find out with `du` what has filled the disk. If it is the partitions, lower retention.ms of large topics, or enlarge the disk.',
  }),
  brokersThat({
    name: 'RecordsLost',
    when: 'a broker reports more than `above` partitions whose log it has lost',
    severity: 'critical',
    read: ({ lostLogs }) => lostLogs,
    summarize: count =>
      `came back with an empty disk while it led ${counted(count, 'partition')}: their records are lost`,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      "The broker's log names the partitions. One that was still being created when the broker went down had no records. Restore the others from another copy, then restart the broker to clear this alert. A higher replication factor prevents this.",
  }),
  brokersThat({
    name: 'RequestsWait',
    when: 'the 99th percentile of the request queue time of a broker exceeds `above` milliseconds',
    severity: 'warning',
    forSeconds: 120,
    threshold: 500,
    read: ({ queuedMs }) => queuedMs ?? 0,
    summarize: ms => `has a p99 request queue time of ${Math.round(ms)} ms`,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'The broker is overloaded. Look for a slow disk, and for clients that send many small batches; then reassign partitions to other brokers.',
  }),
  brokersThat({
    name: 'SlowWrites',
    when: 'the 99th percentile of the total time of produce requests exceeds `above` milliseconds',
    severity: 'warning',
    forSeconds: 300,
    threshold: 500,
    read: ({ produceMs }) => produceMs ?? 0,
    summarize: ms => `has a p99 produce latency of ${Math.round(ms)} ms`,
    causes: ['kafka'],
    impact: harm(20, slow('Writes to Kafka')),
    silencedBy: 'own process',
    advice:
      'With acks=all, and on Vivarium’s brokers usually with acks=1 too, a write waits for the slowest in-sync replica. Look for a busy disk or network, or reassign partitions to other brokers.',
  }),
  brokersThat({
    name: 'CanarySlow',
    when: '`canary` is enabled, and the end-to-end latency through a broker exceeds `above` milliseconds',
    severity: 'warning',
    forSeconds: 60,
    threshold: 1_000,
    read: ({ canaryMs }) => canaryMs ?? 0,
    summarize: ms => `takes ${Math.round(ms)} ms from a write to its read`,
    causes: ['kafka'],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Clients of this broker see the same latency. Look for a busy disk or network, on this broker and on its followers.',
  }),
  brokersThat({
    name: 'SlowReads',
    when: 'the 99th percentile of the local time of consumer fetches exceeds `above` milliseconds',
    severity: 'warning',
    forSeconds: 300,
    threshold: 500,
    read: ({ fetchMs }) => fetchMs ?? 0,
    summarize: ms => `has a p99 fetch latency of ${Math.round(ms)} ms, not counting the wait for new records`,
    causes: [],
    impact: harm(18, slow('Reads from Kafka')),
    silencedBy: 'own process',
    advice:
      'Consumers that read old records make the disk busy: look for a group whose offsets were reset. Otherwise look for a failing disk, or reassign partitions to other brokers.',
  }),
  rule({
    name: 'TopicSilent',
    when: 'a topic receives no records for 10 minutes, but received at least 10 in the same minutes of each of the last 6 days',
    severity: 'info',
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Check that its producers are running, and what they log. On a public holiday, this may be expected.',
    find: ({ brokers }) =>
      (brokers?.silentTopics?.names ?? []).map(topic => ({
        labels: { topic },
        summary: `Topic ${topic} has received no records for ten minutes, though it did at this time on each of the last six days`,
      })),
  }),
]
