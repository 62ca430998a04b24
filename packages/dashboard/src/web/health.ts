import {
  causeInWords,
  concernsZooKeeper,
  diagnose,
  episodeOf,
  isOutage,
  outageOf,
  plainSummary,
} from '@vivarium/monitor/internal'
import { entriesOf } from '../api/alert-entries.ts'
import { type Condition, presentConditions } from '../api/conditions.ts'
import type { Brief, BrokerView } from '../api/live.ts'
import type { Part } from '../api/parts.ts'
import { count, counted, span } from './format.ts'
import { quorumOf } from './quorum-health.ts'

/** States of something, from worst to best. */
export type State = 'bad' | 'warn' | 'unknown' | 'good'

/** One sentence about a part of the cluster, with a link to the page that explains it. */
export interface Statement {
  state: State
  text: string
  detail: string
  /** A shorter version of `text` for overview tiles, which show the numbers separately. */
  note?: string
  /** Set if the statement only repeats an alert. */
  repeatsAlert?: true
  href: string
}

type Finding = Omit<Statement, 'href'> & { href?: string }

const finding = (state: State, text: string, detail = ''): Finding => ({ state, text, detail })

const ranks: Record<State, number> = { bad: 0, warn: 1, unknown: 2, good: 3 }

/**
 * For each part of the cluster, the alert rules that report the same problems as the part's health statement.
 */
const saidByAlerts = {
  ensemble: ['QuorumAtRisk', 'NoLeader', 'EnsembleStalled'],
  quorum: ['ControllerQuorumLost', 'ControllerDown'],
  brokers: ['BrokerDown', 'NoController'],
  partitions: ['OfflinePartitions', 'UnderMinIsr', 'WritesStalled', 'UnderReplicated'],
  consumers: ['ConsumerStuck', 'ConsumerFallingBehind', 'UnreadRecordsDeleted', 'OffsetBeyondEnd'],
}

/** Describes the cluster's health, worst first. Stale data is never reported as healthy. */
export function healthOf(live: Brief, nowMs: number, isStale = false, lacks?: Part): Statement[] {
  const firing = live.alerts.filter(({ state }) => state === 'firing').map(({ rule }) => rule)
  const isNew = (part: keyof typeof saidByAlerts, { state, repeatsAlert }: Statement) =>
    !repeatsAlert && (state === 'good' || !saidByAlerts[part].some(rule => firing.includes(rule)))
  const parts = partsOf(live, isStale, lacks).filter(part => isNew(part.name, part))
  const services = servicesOf(live, isStale).filter(({ rule }) => !firing.includes(rule))
  return [...alertStatements(live, nowMs), ...parts, ...services].sort(
    (a, b) => ranks[a.state] - ranks[b.state],
  )
}

/** The state of each part of the cluster. */
export function partsOf(
  live: Brief,
  isStale: boolean,
  lacks?: Part,
): (Statement & { name: keyof typeof saidByAlerts })[] {
  const quorum = live.brokers?.quorum
  const ofKafka = [
    ...(quorum === undefined ? [] : [{ name: 'quorum' as const, ...quorumOf(quorum) }]),
    { name: 'brokers' as const, href: '/brokers', ...brokers(live) },
    { name: 'partitions' as const, href: '/topics?sort=trouble&descending=true', ...partitions(live) },
    { name: 'consumers' as const, href: '/groups', ...consumers(live) },
  ]
  return [
    ...(lacks === 'ZooKeeper' ? [] : [{ name: 'ensemble' as const, href: '/zookeeper', ...ensemble(live) }]),
    ...(lacks === 'Kafka' ? [] : ofKafka),
  ].map(part =>
    isStale && part.state === 'good' ? { ...part, state: 'unknown', text: `Last known: ${part.text}` } : part,
  )
}

interface ServiceStatement extends Statement {
  title: string
  figure: string
  unit: string
  /** The rule that reports the same problem. */
  rule: string
}

/** The state of the schema registry and of Kafka Connect, if the monitor watches them. */
export function servicesOf({ brokers: record }: Brief, isStale: boolean): ServiceStatement[] {
  const { registry, connect } = record ?? {}
  const reachability = ({ address, error }: NonNullable<typeof registry>) =>
    error === undefined
      ? { ...finding(isStale ? 'unknown' : 'good', '', address), figure: isStale ? '–' : 'Up', unit: '' }
      : { ...finding('bad', 'No answer', address), figure: 'Down', unit: '' }
  const services: ServiceStatement[] = []
  if (registry !== undefined)
    services.push({
      ...reachability(registry),
      title: 'Schema registry',
      href: '/schemas',
      rule: 'RegistryDown',
    })
  if (connect === undefined) return services
  const { connectors, failed, unassigned = [], error } = connect
  const service = {
    ...reachability(connect),
    title: 'Kafka Connect',
    href: '/connectors',
    rule: 'ConnectDown',
  }
  const troubled = failed.length > 0 ? failed : unassigned
  if (error !== undefined || troubled.length === 0) return [...services, service]
  const failure = finding(
    failed.length > 0 ? 'bad' : 'warn',
    '',
    troubled
      .map(({ name }) => name)
      .slice(0, 3)
      .join(', '),
  )
  const figures = {
    figure: count(troubled.length),
    unit: `/ ${count(connectors)} ${failed.length > 0 ? 'failed' : 'unassigned'}`,
  }
  return [...services, { ...service, ...failure, ...figures, rule: 'ConnectorFailed' }]
}

/** Describes the current outage from the clients' point of view; null if there is no outage. */
export function outageIn({ alerts, brokers: record }: Brief): string | null {
  return outageOf(presentConditions(alerts, record), record?.partitions ?? 0)
}

/**
 * Names the failures that explain the current outage, and leaves out failures that merely coincide with it.
 */
export function causeOfOutage({ alerts, brokers: record, servers }: Brief): string {
  const outages = presentConditions(alerts, record).filter(isOutage)
  const topology = { isStandalone: servers.length === 1, isKRaft: record?.quorum !== undefined }
  const diagnosed = outages.flatMap(
    outage =>
      diagnose<Condition & { fingerprint: string }>({ fingerprint: '', ...outage }, alerts, 0, topology)
        .causes,
  )
  // An alert that only repeats the headline is no cause.
  const causes = alerts.filter(
    alert =>
      diagnosed.some(({ fingerprint }) => fingerprint === alert.fingerprint) &&
      (!isOutage(alert) || alert.rule === 'ControllerQuorumLost' || alert.facts?.cause !== undefined),
  )
  const changes = alerts.filter(alert => isOutage(alert) && alert.annotations.change !== undefined)
  // The headline names one topic, so the changes of other topics do not belong under it.
  const headline = outageOf(outages, record?.partitions ?? 0)
  const named = [
    ...causes,
    ...changes.filter(alert => alert.labels.topic === undefined || outageOf([alert], 0) === headline),
  ].map(causeInWords)
  return named.length === 0 ? 'The cause is not known yet' : `Cause: ${named.join(', ')}`
}

export function alertStatements({ alerts: all, unlisted }: Brief, nowMs: number): Statement[] {
  const needAttention = all.filter(({ state, severity }) => state === 'firing' && severity !== 'info')
  return entriesOf(needAttention).map(({ alert, follows, alike }) => {
    const others = alike.length === 0 ? 0 : alike.length + (unlisted[`firing ${alert.rule}`] ?? 0)
    return {
      state: alert.severity === 'critical' ? 'bad' : 'warn',
      text: plainSummary(alert),
      detail: [
        `${alert.rule}, for ${span(nowMs - alert.startsAt)}`,
        ...(follows.length === 0 ? [] : [counted(follows.length, 'related alert')]),
        ...(others === 0 ? [] : [`${count(others)} more like it`]),
      ].join('; '),
      href: `/incidents/${episodeOf(alert)}`,
    }
  })
}

/** Describes an ensemble whose servers are up, but complete no write; null for any other. */
export function stallIn(alerts: Brief['alerts']): string | null {
  return alerts.find(({ rule }) => rule === 'EnsembleStalled')?.annotations.summary ?? null
}

/** Describes an ensemble that has fallen apart; null for any other. */
export function splitIn(alerts: Brief['alerts']): string | null {
  return (
    alerts.find(({ rule, state }) => rule === 'TwoLeaders' && state === 'firing')?.annotations.summary ?? null
  )
}

/** An ensemble whose servers are all up is still not well while its own alerts fire. */
function ensemble(live: Brief): Finding {
  const ofServers = ensembleServers(live)
  const names = live.servers.map(({ name }) => name)
  const own = live.alerts.filter(
    alert => alert.state === 'firing' && alert.severity !== 'info' && concernsZooKeeper(alert, names),
  )
  const split = own.find(({ rule }) => rule === 'TwoLeaders')
  const worst = split ?? own.find(({ severity }) => severity === 'critical') ?? own[0]
  if (worst === undefined || ofServers.state !== 'good') return ofServers
  const state = worst.severity === 'critical' ? 'bad' : 'warn'
  const note = split === undefined ? counted(own.length, 'alert') : 'Split brain'
  return { ...finding(state, plainSummary(worst), plainSummary(worst)), note, repeatsAlert: true }
}

function ensembleServers({ servers, alerts }: Brief): Finding {
  const stall = stallIn(alerts)
  if (stall !== null)
    return { ...finding('bad', stall, 'No znode can be written'), note: 'Writes are stalled' }
  const known = servers.filter(({ metrics }) => metrics !== null)
  if (known.length === 0) return finding('unknown', 'The ensemble has not been sampled yet')
  const voters = servers.filter(({ metrics }) => metrics?.role !== 'observer')
  const up = voters.filter(({ metrics }) => isServing(metrics?.role)).length
  const leader = servers.find(({ metrics }) => metrics?.role === 'leader')
  // A server that allows only the `srvr` command does not report how long it has been the leader.
  const ledMs = leader?.metrics?.values.leader_uptime
  const tenure = ledMs === undefined ? 'leads' : `has led for ${span(ledMs)}`
  const detail = leader === undefined ? '' : `${leader.name} ${tenure}`
  if (voters.length === 1)
    return up === 1
      ? finding('good', 'The ZooKeeper server is up', 'Standalone: it tolerates no failure')
      : finding('bad', 'The ZooKeeper server is not serving')
  const needed = Math.floor(voters.length / 2) + 1
  if (up < needed) {
    const running = voters.filter(({ metrics }) => isRunning(metrics?.role)).length
    const need = running < needed ? `${needed} are needed` : 'but they have no leader'
    const text = `The ensemble has no quorum: ${running} of ${voters.length} servers are up, ${need}`
    return { ...finding('bad', text, 'No znode can be written'), note: 'No quorum' }
  }
  const spare = up - needed
  const loss = spare === 0 ? 'no other may fail' : `${spare} more may fail`
  if (up < voters.length)
    return {
      ...finding('warn', `${up} of ${voters.length} ZooKeeper servers are up; ${loss}`, detail),
      note: `Tolerates ${spare === 0 ? 'no further failure' : counted(spare, 'further failure')}`,
    }
  return finding(
    'good',
    `All ${up} ZooKeeper servers are up; ${spare === 0 ? 'none may fail' : `${spare} may fail`}`,
    detail,
  )
}

/** A server without a quorum runs, but does not serve. */
export function isRunning(role: string | undefined): boolean {
  return role !== undefined && role !== 'down'
}

export function isServing(role: string | undefined): boolean {
  return role !== undefined && role !== 'down' && role !== 'looking'
}

/** Whether a broker answers, in words. */
export function answerOf({ isUp, isController, silentMs }: BrokerView): { state: State; text: string } {
  if (silentMs !== undefined) {
    const since = `no answer for ${span(silentMs)}`
    return isUp ? { state: 'warn', text: `slow: ${since}` } : { state: 'bad', text: `down: ${since}` }
  }
  if (!isUp) return { state: 'bad', text: 'down' }
  return { state: 'good', text: isController ? 'up, controller' : 'up' }
}

function brokers({ brokers: record }: Brief): Finding {
  if (record === null) return finding('unknown', 'The brokers have not been sampled yet')
  const all = record.brokers
  if (all.length === 0) return finding('bad', 'No broker is reachable', 'The Alerts page has the reason')
  const down = all.filter(({ isUp }) => !isUp)
  const controller = all.find(({ isController, isUp }) => isController && isUp)
  // With KRaft, a missing controller is reported in the status of the controller quorum instead.
  const lacksController = controller === undefined && record.quorum === undefined
  const named = controller === undefined ? '' : `broker-${controller.id} is the controller`
  const detail = lacksController ? 'No controller' : named
  if (down.length > 0) {
    const names = down.map(({ id }) => `broker-${id}`).join(', ')
    return finding('bad', `${names} ${down.length === 1 ? 'is' : 'are'} down`, detail)
  }
  const slow = all.filter(({ silentMs }) => silentMs !== undefined)
  if (slow.length > 0)
    return finding(
      'warn',
      `${slow.map(({ id }) => `broker-${id}`).join(', ')} ${slow.length === 1 ? 'answers' : 'answer'} slowly`,
      detail,
    )
  const state = lacksController ? 'bad' : 'good'
  return finding(state, all.length === 1 ? 'The broker is up' : `All ${all.length} brokers are up`, detail)
}

function partitions({ brokers: record }: Brief): Finding {
  if (record === null) return finding('unknown', 'Partitions have not been sampled yet')
  const { offline, underMinIsr, underReplicated, stalled } = record
  const named = ({ names, count: total }: typeof offline) =>
    `${names.slice(0, 3).join(', ')}${total > 3 ? ` and ${total - 3} more` : ''}`
  if (offline.count > 0)
    return finding('bad', `${counted(offline.count, 'partition')} offline`, named(offline))
  if (underMinIsr.count > 0)
    return finding(
      'bad',
      `${counted(underMinIsr.count, 'partition')} refuse writes with acks=all`,
      named(underMinIsr),
    )
  if (stalled !== undefined && stalled.count > 0)
    return finding('bad', `Writes to ${counted(stalled.count, 'partition')} are stalled`, named(stalled))
  if (underReplicated.count > 0)
    return finding(
      'warn',
      `${counted(underReplicated.count, 'partition')} under-replicated`,
      named(underReplicated),
    )
  // The dashboard's own pings have found a failed broker that the monitor's sample does not reflect yet.
  if (record.error !== undefined || record.brokers.some(({ isUp, holds }) => !isUp && holds > 0))
    return finding('unknown', 'The state of the partitions is not known', 'Brokers are down')
  const text = `All ${counted(record.partitions, 'partition')} are in sync`
  return { state: 'good', text, detail: topicCount(record), href: '/topics' }
}

/**
 * Counts system topics separately, so that the topic count matches the Topics page and `vivarium topics
 * list`.
 */
export function topicCount({ topics, systemTopics = 0 }: { topics: number; systemTopics?: number }): string {
  const own = counted(topics - systemTopics, 'topic')
  return systemTopics === 0 ? own : `${own} and ${counted(systemTopics, 'system topic')}`
}

function consumers({ consumers: byVerdict, brokers: record }: Brief): Finding {
  const {
    stuck,
    stalled,
    'falling-behind': behind,
    empty,
    'lost-records': lossy,
    'beyond-end': beyond,
  } = byVerdict
  if (lossy !== undefined)
    return finding(
      'bad',
      `${counted(lossy.count, 'consumer group')} with lost records`,
      lossy.names.join(', '),
    )
  // While writes fail, no new records arrive and every group seems to keep up, so report the lag as unknown.
  if (record !== null && record.underMinIsr.count + (record.stalled?.count ?? 0) > 0 && stuck === undefined)
    return finding('unknown', 'The lag of consumer groups is not known', 'Writes and commits fail')
  if (stuck !== undefined)
    return finding('bad', `${counted(stuck.count, 'consumer group')} stuck`, stuck.names.join(', '))
  if (beyond !== undefined)
    return finding(
      'warn',
      `${counted(beyond.count, 'consumer group')} beyond the end of a log`,
      beyond.names.join(', '),
    )
  if (stalled !== undefined)
    return finding(
      'warn',
      `${counted(stalled.count, 'consumer group')} without progress`,
      stalled.names.join(', '),
    )
  if (behind !== undefined)
    return finding(
      'warn',
      `${counted(behind.count, 'consumer group')} falling behind`,
      behind.names.join(', '),
    )
  if (
    record !== null &&
    (record.error !== undefined || record.offline.count > 0 || record.brokers.every(({ isUp }) => !isUp))
  )
    return finding('unknown', 'The lag of consumer groups is not known', 'Brokers are down')
  const total = Object.values(byVerdict).reduce((sum, alike) => sum + alike.count, 0)
  if (total === 0) return finding('good', 'No consumer groups')
  const unknown = byVerdict['unknown-position']
  const detail = [
    ...(empty === undefined ? [] : [`${count(empty.count)} without members: ${empty.names.join(', ')}`]),
    ...(unknown === undefined
      ? []
      : [`${count(unknown.count)} at an unknown position: ${unknown.names.join(', ')}`]),
  ].join('; ')
  const rest = total - (empty?.count ?? 0) - (unknown?.count ?? 0)
  if (rest > 0) return finding('good', `${counted(rest, 'consumer group')} keeping up`, detail)
  return unknown === undefined
    ? finding('unknown', `No members in ${counted(total, 'consumer group')}`)
    : finding('unknown', 'The lag of consumer groups is not known', detail)
}
