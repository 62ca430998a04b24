/**
 * Finds the change that has caused a problem. Pure.
 *
 * Busy clusters change all the time, so closeness in time proves nothing. A change is blamed only if
 * - it applies to the affected topic, group or client,
 * - it goes in the direction that produces this very error,
 * - it came before the problem, and
 * - it has not been undone.
 */
import type { ClientFailure, ClusterChange } from '../records/clients.ts'
import { type Changes, keptMs } from './changes.ts'
import type { Notes } from './rule.ts'

type Fits = (change: ClusterChange) => boolean

/** The monitor can notice a change this much later than its effect. */
const noticeMs = 20_000
const hourMs = 3_600_000

export function notesAbout(change: ClusterChange | undefined): Notes {
  if (change === undefined) return {}
  const time = new Date(change.ts).toISOString().slice(0, 19).replace('T', ' ')
  return { change: `${change.text} at ${time} UTC`, undo: change.undo }
}

/** Whether the setting still has the value that this change gave it. */
export function isInEffect({ changes }: Changes, change: ClusterChange): boolean {
  return changes.findLast(other => isSameSetting(other, change)) === change
}

function isSameSetting(a: ClusterChange, b: ClusterChange): boolean {
  return a.kind === b.kind && a.name === b.name && a.key === b.key
}

/** Returns the latest change that fits a problem which began at `sinceMs`. */
function latest(
  { changes }: Changes,
  sinceMs: number,
  lookbackMs: number,
  fits: Fits,
): ClusterChange | undefined {
  // A repair may go beyond the old value, so what counts is whether both changes together still fit.
  const isUndone = (change: ClusterChange, index: number) =>
    changes
      .slice(index + 1)
      .filter(later => isSameSetting(later, change))
      .some(({ to }) => to === change.from || !fits({ ...change, to }))
  return changes.findLast(
    (change, index) =>
      change.ts <= sinceMs + noticeMs &&
      change.ts >= sinceMs - lookbackMs &&
      fits(change) &&
      !isUndone(change, index),
  )
}

const limitOf = (value: string | null) =>
  value === null || Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value)
const isLowered: Fits = ({ from, to }) => limitOf(to) < limitOf(from)
const lowers =
  (key: RegExp): Fits =>
  change =>
    key.test(change.key) && isLowered(change)
const addsPolicy =
  (policy: string): Fits =>
  ({ key, from, to }) =>
    key === 'cleanup.policy' && !from?.includes(policy) && to?.includes(policy) === true
const raisesMinIsr: Fits = change => change.key === 'min.insync.replicas' && !isLowered(change)

/** The changes of a topic's settings that can cause each error of a write. */
const causesOfErrors: ReadonlyMap<string, readonly Fits[]> = new Map([
  [
    'MESSAGE_TOO_LARGE',
    [lowers(/^max\.message\.bytes$/), ({ key, to }) => key === 'compression.type' && to === 'uncompressed'],
  ],
  ['RECORD_LIST_TOO_LARGE', [lowers(/^segment\.bytes$/)]],
  [
    'INVALID_RECORD',
    [addsPolicy('compact'), ({ key, to }) => key.endsWith('.schema.validation') && to === 'true'],
  ],
  [
    'UNSUPPORTED_FOR_MESSAGE_FORMAT',
    [({ key, to }) => key === 'message.format.version' && /^0\.(8|9|10)\./.test(to ?? '')],
  ],
  ['CORRUPT_MESSAGE', [addsPolicy('compact')]],
  ['INVALID_TIMESTAMP', [lowers(/^message\.timestamp\..*\.ms$/), ({ to }) => to === 'CreateTime']],
  ['NOT_ENOUGH_REPLICAS', [raisesMinIsr]],
  ['UNKNOWN_TOPIC_OR_PARTITION', [({ kind, to }) => kind === 'deletion' && to === null]],
])

function appliesTo({ kind, name, overriddenBy }: ClusterChange, topic: string): boolean {
  return kind === 'broker'
    ? !overriddenBy?.includes(topic)
    : (kind === 'topic' || kind === 'deletion') && name === topic
}

/** `resource` is written like `Topic:orders`. An empty principal is unknown. */
function revokes(operation: string, resource: string, principal: string): Fits {
  const type = resource.slice(0, resource.indexOf(':'))
  const name = resource.slice(type.length + 1)
  const isSame = (constant: string, word: string) => constant.replaceAll('_', '') === word.toUpperCase()
  return ({ acl, from, to, isFirstAcl }) => {
    if (acl === undefined || !isSame(acl.resourceType, type)) return false
    const { resourceName, patternType } = acl
    if (!(patternType === 'PREFIXED' ? name.startsWith(resourceName) : [name, '*'].includes(resourceName)))
      return false
    const isAboutRequest =
      (principal === '' || [principal, 'User:*'].includes(acl.principal)) &&
      (acl.operation === 'ALL' || isSame(acl.operation, operation))
    if (isAboutRequest && (from === 'allow' || to === 'deny')) return true
    return isFirstAcl === true && (principal === '' || !isAboutRequest)
  }
}

export function revokedAccess(
  view: Changes,
  operation: string,
  { resource, principal, sinceMs }: Pick<ClientFailure, 'resource' | 'principal' | 'sinceMs'>,
): ClusterChange | undefined {
  const fits = revokes(operation, resource, principal)
  // A first ACL is only a suspect at the moment of its creation, because most clusters deny by default
  // anyway.
  const lookbackMs = principal === '' ? noticeMs : hourMs
  return (
    latest(view, sinceMs, lookbackMs, change => change.to !== 'allow' && fits(change)) ??
    latest(view, sinceMs, noticeMs, fits)
  )
}

/** An empty `reason` is an unknown error, for which only a change at the same moment is blamed. */
export function causeOfRejection(
  view: Changes,
  failure: Pick<ClientFailure, 'resource' | 'reason' | 'principal' | 'sinceMs'>,
): ClusterChange | undefined {
  const { resource: topic, reason, sinceMs } = failure
  const candidates = reason === '' ? [...causesOfErrors.values()].flat() : (causesOfErrors.get(reason) ?? [])
  const fits: Fits = change => appliesTo(change, topic) && candidates.some(causes => causes(change))
  const mayBeDenied = reason === '' || reason === 'TOPIC_AUTHORIZATION_FAILED'
  return (
    latest(view, sinceMs, reason === '' ? noticeMs : hourMs, fits) ??
    (mayBeDenied ? revokedAccess(view, 'Write', { ...failure, resource: `Topic:${topic}` }) : undefined)
  )
}

/** Throttling is the purpose of a quota, so a lowered quota is news for only an hour. */
export function loweredQuota(
  view: Changes,
  { reason, principal, clientId, sinceMs }: ClientFailure,
): ClusterChange | undefined {
  return latest(view, view.wallMs, hourMs, change => {
    const { user, 'client-id': client } = change.entity ?? {}
    // A client that was throttled before may have a quota of its own, which overrides a default.
    if ((user === null || client === null) && change.ts > sinceMs + noticeMs) return false
    const applies = (user == null || `User:${user}` === principal) && (client == null || client === clientId)
    return change.kind === 'quota' && change.key === reason && applies && isLowered(change)
  })
}

/** Open connections outlive a credential, so the failures of a known user can begin much later. */
export function changedCredential(
  view: Changes,
  { principal, reason, sinceMs }: ClientFailure,
): ClusterChange | undefined {
  return latest(
    view,
    sinceMs,
    principal === '' ? noticeMs : keptMs,
    ({ kind, name, key }) =>
      kind === 'credential' && ['', `User:${name}`].includes(principal) && ['', key].includes(reason),
  )
}

/**
 * `waitedMs` is a lower bound on the age of the unread records, which may be twice as old. `setting` is the
 * limit that reaches them, if it is known.
 */
export function shortenedRetention(
  view: Changes,
  topics: readonly string[],
  waitedMs: number,
  atMs: number,
  setting?: string,
): ClusterChange | undefined {
  const reachesRecords: Fits = change =>
    lowers(/^retention\.ms$/)(change) && limitOf(change.to) <= 2 * waitedMs + noticeMs
  const candidates = [addsPolicy('delete')]
  if (setting !== 'retention.bytes') candidates.push(reachesRecords)
  if (setting !== 'retention.ms') candidates.push(lowers(/^retention\.bytes$/))
  return latest(
    view,
    atMs,
    keptMs,
    change => topics.some(topic => appliesTo(change, topic)) && candidates.some(fits => fits(change)),
  )
}

export function raisedMinIsr(view: Changes, partitions: readonly string[]): ClusterChange | undefined {
  const topics = partitions.map(name => name.replace(/-\d+$/, ''))
  return latest(
    view,
    view.wallMs,
    hourMs,
    change => raisesMinIsr(change) && topics.every(topic => appliesTo(change, topic)),
  )
}
