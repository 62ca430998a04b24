/**
 * Works out the causes of an alert, what clients experience now, and what they experienced at the worst moment. Pure.
 *
 * An alert often outlasts its outage: a broker stays down for an hour, but its partitions have new leaders after
 * seconds. The two statements therefore have separate sources. `present` uses only the open alerts and the newest
 * sample. `worst` uses the recorded episodes, and is always in the past tense.
 */
import type { AlertRecord, BrokersRecord } from '@vivarium/monitor'
import {
  concernsOthers,
  diagnose,
  episodeOf,
  explains,
  impactOf,
  isOutage,
  plainSummary,
} from '@vivarium/monitor/internal'
import { type Condition, partitionCounts, presentConditions } from '../../api/conditions.ts'
import type { IncidentStatus } from '../../api/incidents.ts'
import { durationOf, type Episode } from './episodes.ts'

/**
 * An alert that was pending for less than this and never fired, as during a quick election, is not listed as
 * a cause of an incident.
 */
const blipMs = 5_000
/** The assumed duration of an alert episode whose end was not recorded. */
export const assumedMs: number = 3_600_000

interface Present {
  nowMs: number
  /** The pending and firing alerts. */
  alerts: readonly AlertRecord[]
  brokers: BrokersRecord | null
  /**
   * Whether ZooKeeper runs as a standalone server. A standalone server has no leader, so NoLeader does not
   * report its outage.
   */
  isStandalone: boolean
}

export interface Diagnosis {
  status: IncidentStatus
  /** The episodes of the alert, of its causes and of their consequences. */
  involved: Episode[]
}

export function diagnoseEpisode(own: Episode, all: readonly Episode[], now: Present): Diagnosis {
  const partitions = now.brokers?.partitions ?? 0
  const endOf = ({ alert, isOpen, endsAt }: Episode) =>
    endsAt ?? (isOpen ? Number.POSITIVE_INFINITY : alert.startsAt + assumedMs)
  const overlapping = all.filter(
    other =>
      concernsOthers(other.alert) && other.alert.startsAt <= endOf(own) && endOf(other) >= own.alert.startsAt,
  )
  const firedMs = own.alert.firedAt ?? own.alert.startsAt
  const mayBeCause = (other: Episode) => {
    const { firedAt, startsAt, rule } = other.alert
    if (endOf(other) < firedMs) return false
    if (firedAt !== null || other.isOpen) return true
    // If the quorum found a leader before the alert fired, this was a normal election and is not a cause.
    if (rule === 'ControllerQuorumLost' || rule === 'NoLeader') return false
    return startsAt <= firedMs || endOf(other) - startsAt >= blipMs
  }
  const candidates = overlapping.filter(mayBeCause).map(({ alert }) => alert)
  const causes = causesOf(own.alert, candidates, now.brokers)
  const isCause = ({ alert }: Episode) => causes.some(cause => cause.fingerprint === alert.fingerprint)
  const isEffect = (condition: Condition) => causes.some(cause => explains(cause, condition))
  const involved = [
    own,
    ...overlapping.filter(other => other !== own && (isCause(other) || isEffect(other.alert))),
  ]

  const isOngoing = involved.some(
    episode => episode.isOpen && (episode === own || isCause(episode) || isOutage(episode.alert)),
  )
  const present = isOngoing ? presentOf(involved, isEffect, now) : null
  const impact =
    impactOf(
      involved.map(({ alert }) => alert),
      partitions,
    )?.text ?? null
  const status = {
    ...own,
    impact,
    causes,
    openCauses: involved
      .filter(episode => episode.isOpen && isCause(episode))
      .map(({ alert }) => alert.fingerprint),
    present,
    worst: impact === present?.text ? null : worstOf(involved, present, now),
  }
  return { status, involved }
}

function causesOf(
  alert: AlertRecord,
  others: readonly AlertRecord[],
  brokers: BrokersRecord | null,
): AlertRecord[] {
  const { causes, effects } = diagnose(alert, others, brokers?.partitions ?? 0)
  // Brokers that use ZooKeeper cannot fail over while the ensemble has no leader.
  const noLeader = others.find(({ rule }) => rule === 'NoLeader')
  const needsFailover = [...causes, ...effects].some(({ rule }) => rule === 'OfflinePartitions')
  if (noLeader !== undefined && needsFailover && brokers?.quorum === undefined) causes.push(noLeader)
  // A process in a crash loop raises the same alert several times, so remove the duplicates.
  return Array.from(Map.groupBy(causes, cause => cause.fingerprint).values(), ([first]) => first!)
}

function presentOf(
  involved: readonly Episode[],
  isEffect: (condition: Condition) => boolean,
  { alerts, brokers, isStandalone }: Present,
): IncidentStatus['present'] {
  const latest = new Map(alerts.map(alert => [episodeOf(alert), alert]))
  const open = involved
    .filter(({ isOpen }) => isOpen)
    .map(({ alert }) => latest.get(episodeOf(alert)) ?? alert)
  if (isStandalone && open.some(({ rule }) => rule === 'ServerDown'))
    return { text: 'ZooKeeper is down: its clients fail', isOutage: true }
  const isAboutPartitions = open.some(({ rule }) => partitionCounts.has(rule))
  const conditions = presentConditions([...open, ...alerts.filter(isEffect)], brokers).filter(
    condition => !partitionCounts.has(condition.rule) || isAboutPartitions || isEffect(condition),
  )
  const impact = impactOf(conditions, brokers?.partitions ?? 0)
  if (impact !== null) return { text: impact.text, isOutage: impact.isOutage }
  // Ignore open alerts about partitions: the newest sample shows that the partitions have recovered, and
  // alerts resolve slightly later.
  const remaining = open.find(({ rule }) => !partitionCounts.has(rule))
  return {
    text: remaining === undefined ? 'All partitions have recovered' : plainSummary(remaining),
    isOutage: false,
  }
}

function worstOf(
  involved: readonly Episode[],
  present: IncidentStatus['present'],
  { nowMs, brokers }: Present,
): IncidentStatus['worst'] {
  const impact = impactOf(
    involved.map(({ alert }) => alert),
    brokers?.partitions ?? 0,
    'past',
  )
  // While the incident is ongoing, report the worst past impact only if that impact was an outage.
  if (impact === null || (present !== null && !impact.isOutage)) return null
  const episodes = involved.filter(({ alert }) => alert.rule === impact.rule)
  return {
    text: impact.text,
    isOutage: impact.isOutage,
    startsAt: Math.min(...episodes.map(({ alert }) => alert.startsAt)),
    durationMs: durationOf(episodes, nowMs),
  }
}
