/**
 * Pure functions that determine the client impact and the cause of alerts. Both notifications and the
 * dashboard use them.
 */

import type { AlertRecord } from '../records.ts'
import { relationsOf } from '../rules/built-in.ts'
import { factsOf } from '../rules/facts.ts'
import { isRaised } from '../rules/origin.ts'
import { kafkaDown, type Tense } from '../rules/relations.ts'
import { depthOf, explains, isCause, isRoot, isZooKeeperOutage, needsZooKeeperOutage } from './causes.ts'

type Alert = Pick<AlertRecord, 'rule' | 'labels' | 'value' | 'firedAt' | 'fingerprint' | 'annotations'>

const presentTense: Tense = present => present
const pastTense: Tense = (_, past) => past

/** The parts of an alert that determine its impact. */
type Condition = Pick<Alert, 'rule' | 'labels' | 'value' | 'firedAt'> & {
  annotations?: { detail?: string | undefined }
}

export interface Impact {
  text: string
  /** The rule whose alert has this impact. */
  rule: string
  /** Whether client requests fail. */
  isOutage: boolean
}

const baseRanks = { remark: 0, harm: 100, outage: 200 }
const worstRank = 300

/** Orders the impacts of all rules. It is higher for a worse impact, and 0 for none. */
function rankOf(rule: string): number {
  const { impact } = relationsOf({ rule })
  return impact === null ? 0 : baseRanks[impact.kind] + impact.rank
}

/** Measures an impact, so that a worse impact can be recognized. */
export interface Harm {
  /** Higher for a worse kind of impact; 0 if clients are not harmed. */
  rank: number
  /** The number of partitions on which requests fail. */
  partitions: number
  /**
   * Whether producers remain stalled after their partitions have recovered, which is news even after an
   * outage.
   */
  isStall: boolean
}

export function harmOf(alerts: readonly Condition[], partitions: number): Harm {
  const impact = impactOf(alerts, partitions)
  const ofPartitions = ['OfflinePartitions', 'UnderMinIsr', 'WritesStalled']
  const counts = alerts.filter(({ rule }) => ofPartitions.includes(rule)).map(({ value }) => value ?? 0)
  // Partitions pass through these three states in one outage, so only their number makes the outage worse.
  const rule = ofPartitions.includes(impact?.rule ?? '') ? 'WritesStalled' : (impact?.rule ?? '')
  const declared = rankOf(rule) > baseRanks.harm ? rankOf(rule) : 0
  const rank = impact?.text === kafkaDown(presentTense) ? worstRank : declared
  return { rank, partitions: Math.max(0, ...counts), isStall: rule === 'ProducersStalled' }
}

function describeWorst(alerts: readonly Condition[], partitions: number, verb: Tense): Impact | null {
  const sorted = alerts.toSorted((a, b) => rankOf(b.rule) - rankOf(a.rule) || (b.value ?? 0) - (a.value ?? 0))
  for (const { rule, labels, value, firedAt, annotations } of sorted) {
    const { impact } = relationsOf({ rule })
    const detail = annotations?.detail ?? ''
    const text = impact?.describe(verb, { labels, value, firedAt, detail, share: shareOf(value, partitions) })
    if (text != null) return { text, rule, isOutage: impact!.kind === 'outage' }
  }
  return null
}

function shareOf(count: number | null, total: number): string {
  if (count === null) return 'some partitions'
  if (count === total && count > 1) return `all ${total} partitions`
  return count < total ? `${count} of ${total} partitions` : `${count} partition${count === 1 ? '' : 's'}`
}

/**
 * Describes the outage that these alerts indicate, or returns null if client requests succeed. `partitions`
 * is the cluster's total partition count.
 */
export function outageOf(alerts: readonly Condition[], partitions: number): string | null {
  const impact = impactOf(alerts, partitions)
  return impact?.isOutage ? impact.text : null
}

/** Describes the worst impact that these alerts have on clients. Returns null if no impact is known. */
export function impactOf(
  alerts: readonly Condition[],
  partitions: number,
  tense: 'present' | 'past' = 'present',
): Impact | null {
  const verb = tense === 'present' ? presentTense : pastTense
  const count = (rule: string) =>
    Math.max(0, ...alerts.filter(alert => alert.rule === rule).map(({ value }) => value ?? 0))
  const offline = count('OfflinePartitions')
  if (offline > 0 && offline === partitions)
    return { text: kafkaDown(verb), rule: 'OfflinePartitions', isOutage: true }
  const isWider = count('UnderMinIsr') > offline
  const worst = isWider || offline === 0 ? alerts : alerts.filter(({ rule }) => rule !== 'UnderMinIsr')
  const impact = describeWorst(worst, partitions, verb)
  if (isWider && offline > 0) impact!.text += `; ${offline} ${verb('cannot', 'could not')} be read`
  return impact
}

/**
 * Whether an alert can be the cause or the effect of another alert. Returns false for most per-topic and
 * per-group alerts, which can be numerous.
 */
export function concernsOthers(alert: Alert): boolean {
  if (isRaised(alert)) return false
  return isCause(alert) || (alert.labels.group === undefined && alert.labels.topic === undefined)
}

export interface Diagnosis<T> {
  /** null if no impact on clients is known. */
  impact: string | null
  /**
   * The alerts that caused this alert, with the root cause first. If no other alert explains this alert, the
   * list contains the alert itself.
   */
  causes: T[]
  effects: T[]
}

/** How the brokers depend on ZooKeeper. */
export interface Topology {
  /** A standalone server has no leader, so only its own failure shows that ZooKeeper is down. */
  isStandalone: boolean
  isKRaft: boolean
}

/**
 * Returns a function that says whether one alert explains another, given all open alerts. Without a topology,
 * every declared cause counts, as it does when one notification inhibits another.
 */
export function explainer(open: readonly Condition[], topology?: Topology): typeof explains {
  if (topology === undefined || topology.isStandalone || open.some(isZooKeeperOutage)) return explains
  return (cause, effect) => explains(cause, effect) && !needsZooKeeperOutage(cause, effect)
}

/**
 * Finds an alert's causes and effects among the other pending and firing alerts. Notifications, incident
 * pages and the overview all take their causes from this function.
 */
export function diagnose<T extends Condition & Pick<Alert, 'fingerprint'>>(
  alert: T,
  open: readonly T[],
  partitions: number,
  topology?: Topology,
): Diagnosis<T> {
  const all = [alert, ...open.filter(({ fingerprint }) => fingerprint !== alert.fingerprint)]
  const explains = explainer(all, topology)
  const isExplained = (candidate: T) =>
    all.some(other => depthOf(other) < depthOf(candidate) && explains(other, candidate))
  const isRelated = (candidate: T) =>
    candidate === alert ||
    explains(candidate, alert) ||
    (isRoot(alert) && isRoot(candidate) && candidate.rule === alert.rule)
  const related = all.filter(isRelated)
  // Include indirect causes. For example, a full disk causes a crash, and the crash causes this alert.
  const deeper = all.filter(
    candidate => related.includes(candidate) || related.some(other => explains(candidate, other)),
  )
  const causes = deeper.filter(candidate => !isExplained(candidate)).sort((a, b) => depthOf(a) - depthOf(b))
  // List a lost controller quorum as a separate cause, even if it was itself caused by failed brokers. The
  // lost quorum is what prevents the election of new partition leaders.
  const lostQuorum = all.find(({ rule }) => rule === 'ControllerQuorumLost')
  if (lostQuorum && !causes.includes(lostQuorum) && causes.some(cause => explains(cause, lostQuorum)))
    causes.push(lostQuorum)
  const effects = all.filter(
    candidate =>
      !causes.includes(candidate) &&
      (candidate === alert || causes.some(cause => explains(cause, candidate))),
  )
  const involved = [...causes, ...effects]
  // Brokers that use ZooKeeper cannot fail over while the ensemble completes no write.
  const needsFailover =
    topology?.isKRaft === false && involved.some(({ rule }) => rule === 'OfflinePartitions')
  if (needsFailover) causes.push(...all.filter(other => isZooKeeperOutage(other) && !causes.includes(other)))
  return { impact: impactOf(involved, partitions)?.text ?? null, causes, effects }
}

type Worded = Pick<AlertRecord, 'rule' | 'annotations' | 'facts'>

/** Returns an alert's summary, with socket error codes replaced by plain words. */
export function plainSummary(alert: Worded): string {
  return factsOf(alert).plainSummary ?? alert.annotations.summary
}

/** Names an alert as a cause: the change that has led to it, or else the essence of its summary. */
export function causeInWords(alert: Worded): string {
  return alert.annotations.change ?? factsOf(alert).cause ?? plainSummary(alert)
}

/** Identifies one episode of an alert, and is the last part of the URL of its incident page. */
export function episodeOf({ fingerprint, startsAt }: Pick<AlertRecord, 'fingerprint' | 'startsAt'>): string {
  return `${fingerprint}-${startsAt}`
}

/**
 * The key prefix of acknowledgements, which are stored and replicated in the same way as silences. No alert
 * matches a key with this prefix, so an acknowledgement never silences an alert.
 */
export const acknowledgedPrefix = 'acknowledged '

export function acknowledgementKey(alert: Pick<AlertRecord, 'fingerprint' | 'startsAt'>): string {
  return acknowledgedPrefix + episodeOf(alert)
}
