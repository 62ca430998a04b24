import {
  type ClientFailure,
  type ClusterChange,
  failureQuietMs,
  type TrafficDrop,
} from '../../records/clients.ts'
import {
  causeOfRejection,
  changedCredential,
  isInEffect,
  loweredQuota,
  notesAbout,
  revokedAccess,
} from '../blame.ts'
import { listsOf } from '../groups/group-lists.ts'
import { isRestarting, isUnsettled } from '../presence.ts'
import { harm, outage } from '../relations.ts'
import { type Finding, listed, type Rule, rule } from '../rule.ts'
import { brokersIn, type View } from '../view.ts'
import { activityOf, shortened } from '../zookeeper/culprits.ts'

/**
 * The errors that no retry overcomes. Other rules report the errors that follow from a failed broker or disk.
 */
const permanentErrors =
  /^(MESSAGE_TOO_LARGE|RECORD_LIST_TOO_LARGE|INVALID_RECORD|CORRUPT_MESSAGE|INVALID_TIMESTAMP|INVALID_REQUIRED_ACKS|UNSUPPORTED_\w+|\w+_AUTHORIZATION_FAILED)$/
/** The errors that one bad record can cause, while the topic accepts other records. Empty means unknown. */
const recordErrors = /^(\w+_TOO_LARGE|INVALID_RECORD|CORRUPT_MESSAGE|INVALID_TIMESTAMP|)$/
/** A drop of the traffic is attributed to a broker's failure if both begin within this time. */
const coincidenceMs = 20_000
/** Fewer or briefer denials are somebody who tries out a new ACL. */
const minDenials = 3
const minDenyingMs = 3_000

const failuresOf = ({ brokers }: View, kind: ClientFailure['kind']) =>
  (brokers?.clientFailures ?? []).filter(failure => failure.kind === kind)
const isOngoing = ({ idleMs }: ClientFailure) => idleMs < failureQuietMs
const clientOf = ({ clientId, principal }: ClientFailure) => clientId || principal

/** Keeps one of the findings that have the same labels: the first that can start an alert. */
function distinct(findings: readonly Finding[]): Finding[] {
  return Array.from(
    Map.groupBy(findings, ({ labels }) => JSON.stringify(labels)).values(),
    same => same.find(({ isExcused }) => !isExcused) ?? same[0]!,
  )
}

function fallOf(drops: readonly TrafficDrop[]): string {
  const total = (rate: 'usualPerSecond' | 'perSecond') => {
    const sum = drops.reduce((all, drop) => all + drop[rate], 0)
    return sum < 3 ? Math.round(sum * 10) / 10 : Math.round(sum)
  }
  return `from ${total('usualPerSecond')} to ${total('perSecond')} records/s`
}

/** A producer that has lost all its permissions fails already when it asks for the topic's metadata. */
function isDeniedProducer(view: View, failure: ClientFailure): boolean {
  if (failure.reason !== 'Describe' || !failure.resource.startsWith('Topic:')) return false
  const change = revokedAccess(view, 'Write', failure)
  const hasWritten = failuresOf(view, 'write').some(
    ({ resource, principal }) => `Topic:${resource}` === failure.resource && principal === failure.principal,
  )
  return (
    change !== undefined && (hasWritten || (change.from === 'allow' && change.acl!.operation === 'WRITE'))
  )
}

/** Whether more than an odd record is rejected. Rejecting those is the purpose of a limit. */
function isPersistent({ brokers }: View, failure: ClientFailure, minShare: number): boolean {
  const { resource, scrapes, share = 0, sinceMs, isRepeated, hasRecovered } = failure
  if (failure.idleMs === 0 && scrapes >= (share > minShare ? 2 : 3)) return true
  const hasStoppedTraffic = (brokers?.trafficDrops ?? []).some(
    drop => drop.topic === resource && Math.abs(drop.sinceMs - sinceMs) < coincidenceMs,
  )
  return !hasRecovered && (isRepeated || hasStoppedTraffic)
}

/** The calm minute of an incident covers longer pauses, while the pages already show the recovery. */
const maxBridgedMs = 20_000

/** Sporadic failures have ended only after several of their usual pauses, or else their alert would flap. */
function mayRecur({ idleMs, longestPauseMs = 0 }: ClientFailure): boolean {
  return idleMs < failureQuietMs + Math.min(3 * longestPauseMs, maxBridgedMs)
}

function countedRejections(view: View, minShare: number): Finding[] {
  const ofMetadata = failuresOf(view, 'denied')
    .filter(failure => isOngoing(failure) && isDeniedProducer(view, failure))
    .map(failure => ({
      ...failure,
      resource: failure.resource.slice('Topic:'.length),
      reason: 'TOPIC_AUTHORIZATION_FAILED',
    }))
  const isHealthy = view.brokers?.underReplicated.count === 0 && !isUnsettled(view, 30)
  const failing = [...failuresOf(view, 'write'), ...ofMetadata].flatMap(failure => {
    const { reason, hasRecovered } = failure
    const isPermanent = permanentErrors.test(reason)
    if (!isPermanent && !isHealthy) return []
    const change = causeOfRejection(view, failure)
    // A producer may have exited after its first error, so a harmful change counts until a write succeeds.
    const isFailing =
      change === undefined
        ? (isPermanent || reason === '') && mayRecur(failure)
        : isOngoing(failure) || ((!hasRecovered || mayRecur(failure)) && isInEffect(view, change))
    return isFailing ? { ...failure, change } : []
  })
  return Array.from(
    Map.groupBy(failing, ({ resource }) => resource),
    ([topic, all]) => {
      const clients = listed(all.map(clientOf).filter(Boolean))
      const errors = listed(all.map(({ reason }) => reason).filter(Boolean))
      const detail = [clients && `from ${clients}`, errors && `with ${errors}`].filter(Boolean).join(' ')
      const share = Math.max(...all.map(failure => failure.share ?? 0))
      const change = all.find(failure => failure.change)?.change
      const hasPersisted = all.some(failure => failure.change && isPersistent(view, failure, minShare))
      const isOddRecord =
        !hasPersisted && all.every(({ change, reason }) => change && recordErrors.test(reason))
      return {
        labels: { topic },
        summary: `Topic ${topic} rejects writes ${detail}`.trim(),
        value: share,
        // Without a change to explain them, errors that have already stopped start no alert.
        isExcused:
          change === undefined
            ? all.every(({ idleMs, scrapes, share = 0 }) => idleMs > 0 || scrapes < 2 || share <= minShare)
            : isOddRecord,
        isUrgent: hasPersisted && all.some(({ reason }) => recordErrors.test(reason)),
        notes: { detail, ...notesAbout(change) },
      }
    },
  )
}

/**
 * If the brokers do not count every rejection, traffic that stops at the moment of a harmful change shows it.
 */
function inferredRejections(view: View): Finding[] {
  if (view.brokers?.countsRejections || view.brokers?.brokers.some(({ isUp }) => !isUp)) return []
  return (view.brokers?.trafficDrops ?? []).flatMap(drop => {
    const { topic, sinceMs } = drop
    const change = causeOfRejection(view, { resource: topic, reason: '', principal: '', sinceMs })
    if (change === undefined || !isInEffect(view, change)) return []
    const detail = `(inferred from its traffic, which fell ${fallOf([drop])})`
    return {
      labels: { topic },
      summary: `Topic ${topic} rejects writes ${detail}`,
      notes: { detail, ...notesAbout(change) },
    }
  })
}

function denial(
  resource: string,
  client: string,
  change: ClusterChange | undefined,
  evidence = '',
): Finding[] {
  const [, type, name = ''] = /^(Topic|Group|TransactionalId):(.*)$/s.exec(resource) ?? []
  if (change === undefined || type === undefined) return []
  const label = type === 'TransactionalId' ? 'transactional_id' : type.toLowerCase()
  const detail = `to ${client} on ${label.replace('_', ' ')} ${name}${evidence}`
  return [
    {
      labels: { [label]: name },
      summary: `Access is denied ${detail}`,
      notes: { detail, ...notesAbout(change) },
    },
  ]
}

function countedDenials(view: View): Finding[] {
  return failuresOf(view, 'denied')
    .filter(failure => isOngoing(failure) && !isDeniedProducer(view, failure))
    .flatMap(failure => {
      const { reason, resource, principal } = failure
      // The permission to read or to write implies the permission to describe.
      const operations = reason === 'Describe' ? ['Read', 'Write', reason] : [reason]
      return denial(
        resource,
        principal,
        operations.map(operation => revokedAccess(view, operation, failure)).find(Boolean),
      )
    })
}

/** Finds the groups that stopped reading at the moment at which a permission to read was revoked. */
function inferredDenials(view: View): Finding[] {
  if (!view.changes.some(({ kind }) => kind === 'acl')) return []
  return listsOf(view.groups).all.flatMap(
    ({ group, lagging = [], oldestMs = 0, inactiveMs = 0, stalledMs, verdict }) => {
      const hasJustLeft = verdict === 'empty' && inactiveMs < oldestMs + coincidenceMs
      if (stalledMs === undefined && !hasJustLeft) return []
      const sinceMs = view.wallMs - (stalledMs ?? oldestMs)
      return [`Group:${group}`, ...lagging.map(topic => `Topic:${topic}`)]
        .filter(
          resource =>
            !view.brokers?.countsRejections ||
            failuresOf(view, 'denied').some(failure => failure.resource === resource),
        )
        .flatMap(resource => {
          const change = revokedAccess(view, 'Read', { resource, principal: '', sinceMs })
          return denial(
            resource,
            `group ${group}`,
            change,
            ' (inferred from its commits, which have stopped)',
          )
        })
    },
  )
}

/** Finds the applications that a changed ACL has locked out of their znodes. One change often affects many. */
function znodeDenials(view: View): Finding[] {
  const lockouts = activityOf(view)?.lockouts ?? []
  const persistent = [...Map.groupBy(lockouts, ({ client }) => client).values()]
    .filter(rows => {
      const denials = rows.reduce((sum, row) => sum + row.denials, 0)
      const spanMs = Math.max(...rows.map(row => row.sinceMs)) - Math.min(...rows.map(row => row.agoMs))
      return denials >= minDenials && spanMs >= minDenyingMs
    })
    .flat()
  const [first] = persistent
  if (first === undefined) return []
  const znodes = listed(
    persistent.map(({ path, isBelow }) => `${isBelow ? 'a znode below ' : ''}${shortened(path)}`),
  )
  const detail = `to ${listed(persistent.map(({ client }) => client))} on ${znodes}`
  const advice =
    'The earlier ACL allowed these requests. If the change was a mistake, restore the ACL with setAcl in zkCli.sh. Otherwise give the application the credentials that the new ACL asks for.'
  return [
    {
      labels: { service: 'zookeeper' },
      summary: `A changed ACL in ZooKeeper denies access ${detail}`,
      maxSeverity: 'warning',
      notes: { detail, advice, client: first.client, path: shortened(first.path) },
    },
  ]
}

/** Rules about clients that fail or stall, although the partitions are available. */
export const clientRules: readonly Rule[] = [
  rule({
    name: 'TopicWritesFail',
    when: 'a topic rejects more than an odd record after a change of its settings or ACLs, or keeps rejecting more than `above` (0 to 1) of its writes with an error that no retry overcomes',
    severity: 'critical',
    forSeconds: 5,
    thresholds: { above: 0.25 },
    needsWarmUp: true,
    causes: [],
    impact: outage(20, (verb, { detail, labels }) =>
      `Topic ${labels.topic} ${verb('rejects', 'rejected')} writes ${detail}`.trim(),
    ),
    silencedBy: 'own process',
    advice:
      'If a change is named and was a mistake, undo it. Otherwise correct the producer, or the limit or ACL that the error refers to. Applications that ignore the error lose records.',
    find: (view, { above }) => distinct([...countedRejections(view, above), ...inferredRejections(view)]),
  }),
  rule({
    name: 'AccessDenied',
    when: 'after a change of the ACLs, a client is denied a topic, a group or a transactional id; or, as a warning, keeps being denied znodes that it could use before',
    severity: 'critical',
    forSeconds: 5,
    needsWarmUp: true,
    causes: [],
    impact: harm(80, (verb, { detail }) => `Access ${verb('is', 'was')} denied ${detail}`),
    silencedBy: 'own process',
    advice:
      'If the change was a mistake, undo it, and restart the consumers that have exited. Otherwise stop the client.',
    find: view => distinct([...countedDenials(view), ...inferredDenials(view), ...znodeDenials(view)]),
  }),
  rule({
    name: 'ClientLoginsFail',
    when: 'logins to the brokers fail after a SCRAM credential was replaced or deleted, or the logins of an existing SCRAM user keep failing',
    severity: 'warning',
    forSeconds: 5,
    needsWarmUp: true,
    causes: [],
    impact: harm(78, (verb, { detail }) => `New connections of ${detail} ${verb('fail', 'failed')}`),
    silencedBy: 'own process',
    advice:
      "Give the clients the new password, or set the old password again. A new password closes no open connection, but Vivarium's brokers close those of a deleted credential. The brokers' logs name the addresses.",
    find: view =>
      distinct(
        failuresOf(view, 'login')
          .filter(isOngoing)
          .flatMap(failure => {
            const change = changedCredential(view, failure)
            if (change === undefined && (failure.principal === '' || failure.scrapes < 3)) return []
            const principal = failure.principal || `User:${change!.name}`
            const detail = failure.principal || 'some clients'
            return {
              labels: { principal },
              summary: `The brokers refuse the logins of ${detail}`,
              notes: { detail, ...notesAbout(change) },
            }
          }),
      ),
  }),
  rule({
    name: 'ClientsThrottled',
    when: 'clients are throttled by a quota that was set or lowered within the last hour',
    severity: 'warning',
    forSeconds: 5,
    needsWarmUp: true,
    causes: [],
    impact: harm(72, (verb, { detail }) => `A quota ${verb('slows', 'slowed')} down ${detail}`),
    silencedBy: 'own process',
    advice:
      'The requests of these clients are delayed, and may time out. If the quota is meant to be this low, no action is needed.',
    find: view => {
      const throttled = failuresOf(view, 'throttled')
      return [...Map.groupBy(throttled, failure => loweredQuota(view, failure))].flatMap(([change, all]) => {
        // A client far above its quota is paused for minutes, in which it sends no request to count.
        if (change === undefined || !(all.some(isOngoing) || isInEffect(view, change))) return []
        const detail = listed(all.map(clientOf))
        return {
          labels: { quota: change.key, entity: change.name },
          summary: `${change.key} throttles ${detail}`,
          notes: { detail, ...notesAbout(change) },
        }
      })
    },
  }),
  rule({
    name: 'ProducersStalled',
    when: 'the steady traffic of a topic fell by more than half when a broker went down, and has not recovered although the producers have not exited, except during a graceful restart of up to `restartSeconds` seconds',
    severity: 'critical',
    forSeconds: 10,
    thresholds: { restartSeconds: 60 },
    role: 'noticed late',
    causes: ['kafka'],
    impact: outage(30, (verb, { detail }) => `Writes ${verb('have fallen', 'fell')} ${detail}`),
    silencedBy: 'nothing',
    topics: ({ brokers }) => brokers?.trafficDrops?.map(({ topic }) => topic) ?? [],
    advice:
      'Some clients keep waiting for a broker that does not respond, even after its partitions have new leaders. If the broker hangs, kill it, which closes their connections. Restart the clients that do not recover, and lower their request timeout.',
    find: (view, { restartSeconds }) => {
      const failed = brokersIn(view).flatMap(({ id, name, error = '' }) => {
        const absence = view.presence.away[name]
        return absence === undefined || isRestarting(view, name, restartSeconds)
          ? []
          : {
              id,
              atMs: view.wallMs - (view.nowMs - absence.sinceMs),
              mayHang: !absence.isRestart && !error.includes('ECONNREFUSED'),
            }
      })
      const coinciding = (view.brokers?.trafficDrops ?? []).filter(({ sinceMs, replicas }) =>
        failed.some(
          ({ id, atMs }) => Math.abs(sinceMs - atMs) < coincidenceMs && (replicas?.includes(id) ?? true),
        ),
      )
      if (coinciding.length === 0) return []
      // A job may just have ended. Unless the brokers know, assume that clients wait only for a hung broker.
      const stalled = coinciding.filter(
        ({ isConnected }) => isConnected ?? failed.some(({ mayHang }) => mayHang),
      )
      const isExcused = stalled.length === 0
      const drops = isExcused ? coinciding : stalled
      const clients = listed(drops.flatMap(drop => drop.clients ?? []))
      const detail = `${fallOf(drops)} on ${listed(drops.map(({ topic }) => topic))}${clients && `: ${clients} stopped writing`}`
      return [{ summary: `Writes have fallen ${detail}`, value: drops.length, isExcused, notes: { detail } }]
    },
  }),
]
