import { assert } from '@vivarium/platform'
import type { Context, MiddlewareHandler } from 'hono'
import { type AuditEntry, includesRole, isRestricted, type Role } from '../../api/users.ts'
import { addressOf, hasJsonBody, RequestError, resultOfRequest } from '../http.ts'
import { safeMethods } from '../web-server/guard.ts'
import { auditTopicProblem } from './audit-protection.ts'
import type { MaskRule } from './masks.ts'
import { auditTopic, everybody, type Kind, mayUse, type User } from './user.ts'
import { visibleTo } from './visible-names.ts'

/** Longest description of a refused action. Anybody can cause those, and they have changed nothing. */
const maxRefusalLength = 2_000

/** The permissions and masks of a user. */
export interface Access {
  user: User
  /** The masks that apply to this user. */
  masks: readonly MaskRule[]
}

/** The sender of a request. Its access follows the users file for as long as its work runs (`open-visits.ts`). */
export interface Visit extends Access {
  /** Whether the dashboard can end the session. */
  canLogOut: boolean
  /** The checks that a changed access must pass, or else the visit is revoked and its connection is closed. */
  readonly conditions: ((access: Access) => boolean)[]
  /** Calls `stop` if the visit is revoked, for work that outlives the response. Returns the function that ends this. */
  onRevoked(stop: () => void): () => void
  /** Writes a line into the audit log. `isPolled` marks a request that an open page repeats by itself. */
  note(entry: Pick<AuditEntry, 'action' | 'result' | 'reason'>, options?: { isPolled: boolean }): void
}

/** Lets everybody do everything. */
export const openToAll: MiddlewareHandler = (c, next) => {
  receive(
    c,
    unnamedVisit(() => {}),
  )
  return next()
}

/**
 * Lets the holders of the token do everything, and records their changes. It does not record reads, because the first
 * entry creates a topic, which a dashboard that only watches a cluster must not do.
 */
export function openToTokenHolders(note: (entry: AuditEntry) => void): MiddlewareHandler {
  return (c, next) => {
    const isChange = !safeMethods.includes(c.req.method)
    // A replay ends after its connection has closed.
    const address = addressOf(c)
    const visit = unnamedVisit(entry => {
      if (isChange) note({ ts: Date.now(), person: '(token)', address, ...entry })
    })
    receive(c, visit)
    return next()
  }
}

function unnamedVisit(note: Visit['note']): Visit {
  return { user: everybody, canLogOut: false, masks: [], conditions: [], onRevoked: () => () => {}, note }
}

/** Remembers who has sent a request. */
export function receive(c: Context, visit: Visit): void {
  c.set('visit', visit)
}

export function visitOf(c: Context): Visit {
  const visit: Visit | undefined = c.get('visit')
  assert(visit !== undefined, 'a login, or openToAll, has seen every request')
  return visit
}

/** Describes the sender of a request for the log, with the name if it is known. */
export function senderOf(c: Context): string {
  const visit: Visit | undefined = c.get('visit')
  const name = visit?.user.name ?? null
  return name === null ? addressOf(c) : `${name} at ${addressOf(c)}`
}

/** Whether the sender of a request may use the topic, group or schema with this name. */
export function isOpenTo(c: Context, kind: Kind): (name: string) => boolean {
  const visit = visitOf(c)
  const granted = new Set<string>()
  visit.conditions.push(({ user }) => granted.values().every(name => mayUse(user, kind, name)))
  return name => {
    const isOpen = mayUse(visit.user, kind, name)
    if (isOpen) granted.add(name)
    return isOpen
  }
}

/** The first handler of every route. */
export type Declaration = MiddlewareHandler & { readonly role: Role }

/**
 * Declares the role that a route requires, and describes its action. `action` may contain placeholders for
 * values from the path, the body or the query:
 *
 * - `{to}` is replaced by the value, `{to=}` by `to=` and the value; missing values are left out,
 * - `{topic:name}`, `{group:id}` and `{subject:subject}` also require that the user has access to the named
 *   topic, group or subject,
 * - `{topics:also}` requires the same for a list of topics. The list may contain patterns, which the handler
 *   must match only against topics that the user may access,
 * - `{source:name}` is a topic whose records and configuration the action leaves as they are. Any other topic of an
 *   action that needs more than the role `read` counts as changed, and so must not be that of the audit log.
 *
 * An action that needs more than the role `read`, and names no topic, group or subject, affects the whole cluster. By
 * default, restricted users may not take it. Set `checksScope` if the handler checks the user's scope itself instead.
 *
 * Closed names are removed from the JSON reply (`visible-names.ts`). That is impossible if the reply `isFreeText`, as
 * logs are, so restricted users are refused then.
 *
 * The audit log records every action that needs more than the role `read`, and every action with `isNoted`.
 * With `hasPreview`, previews are not logged. With `quotesRecords`, error messages are not logged.
 */
export function may(
  role: Role,
  action: string,
  {
    isNoted = role !== 'read',
    checksScope = false,
    hasPreview = false,
    quotesRecords = false,
    isFreeText = false,
  } = {},
): Declaration {
  const isClusterWide = role !== 'read' && !checksScope && !/\{(topic|source|group|subject):/.test(action)
  const handler: MiddlewareHandler = async (c, next) => {
    const values = await valuesIn(c)
    const { user, note, conditions } = visitOf(c)
    const described = describe(action, values)
    const changesAuditTopic =
      role !== 'read' &&
      namesIn(action, values).some(({ declared, name }) => declared === 'topic' && name === auditTopic)
    const problemOf = (user: User) => {
      if (!includesRole(user.role, role)) return `that needs the role ${role}`
      if (isClusterWide && isRestricted(user))
        return 'that affects the whole cluster, and they are restricted to some topics or groups'
      if (isFreeText && isRestricted(user))
        return 'that text can name any topic or group, and they are restricted to some'
      if (changesAuditTopic) return `the topic ${auditTopicProblem}`
      return hiddenFrom(user, action, values)
    }
    const problem = problemOf(user)
    if (problem !== null) {
      const action = shortened(described)
      note({ action, result: 'refused', reason: shortened(problem) }, { isPolled: c.req.method === 'GET' })
      throw new RequestError(403, `${user.name ?? 'You'} may not ${action}: ${problem}`)
    }
    conditions.push(access => problemOf(access.user) === null)
    filterReply(c)
    await next()
    if (!isNoted || (hasPreview && values.isPreview === true)) return
    const reason = (quotesRecords ? null : c.error?.message) ?? `status ${c.res.status}`
    note({ action: described, result: resultOfRequest(c), ...(!c.res.ok && { reason }) })
  }
  return Object.assign(handler, { role })
}

function filterReply(c: Context): void {
  const json = c.json as (reply: unknown, ...rest: unknown[]) => Response
  const filtering: typeof json = (reply, ...rest) => json(visibleTo(visitOf(c).user, reply), ...rest)
  // Hono's own `json` is a getter, so it cannot be assigned.
  Object.defineProperty(c, 'json', { value: filtering, configurable: true })
}

function shortened(text: string): string {
  const omitted = text.length - maxRefusalLength
  return omitted <= 0 ? text : `${text.slice(0, maxRefusalLength)}… (${omitted} more characters)`
}

/** Throws if one of the routes does not declare who may use it. */
export function demandDeclarations(
  routes: readonly { method: string; path: string; handler: unknown }[],
): void {
  const nameOf = ({ method, path }: (typeof routes)[number]) => `${method} ${path}`
  const declared = new Set(routes.filter(({ handler }) => 'role' in (handler as object)).map(nameOf))
  for (const route of routes)
    assert(declared.has(nameOf(route)), `${nameOf(route)} declares a role, with may(…)`)
}

const placeholders = / ?\{(?:(topics?|source|group|subject):)?(\w+)(=?)\}/g

/**
 * Collects a request's values. As in the handlers, the path takes precedence over the body, and the body over
 * the query.
 */
async function valuesIn(c: Context): Promise<Record<string, unknown>> {
  // The check of the body reports bad JSON.
  const body: unknown = hasJsonBody(c) ? await c.req.json().catch(() => null) : null
  return { ...c.req.query(), ...(typeof body === 'object' ? body : null), ...c.req.param() }
}

function describe(action: string, values: Readonly<Record<string, unknown>>): string {
  return action
    .replace(placeholders, (placeholder, _kind, name: string, named: string) => {
      const text = shown(values[name])
      const space = placeholder.startsWith(' ') ? ' ' : ''
      return text === '' ? '' : `${space}${named === '' ? '' : `${name}=`}${text}`
    })
    .trim()
}

function shown(value: unknown): string {
  if (value === undefined || value === null) return ''
  if (Array.isArray(value)) return value.map(shown).join(', ')
  if (typeof value !== 'object') return String(value)
  return Object.entries(value)
    .map(([name, part]) => `${name}=${shown(part)}`)
    .join(' ')
}

/** The reason why a user may not use one of the names in an action; null if they may use all. */
function hiddenFrom(user: User, action: string, values: Readonly<Record<string, unknown>>): string | null {
  const hidden = namesIn(action, values).find(({ kind, name }) => !mayUse(user, kind, name))
  return hidden === undefined ? null : `the ${hidden.kind} ${hidden.name} is not open to them`
}

/** The topics, groups and subjects that a request names. `declared` is the word in the placeholder. */
function namesIn(action: string, values: Readonly<Record<string, unknown>>) {
  return [...action.matchAll(placeholders)].flatMap(([, declared, field]) => {
    if (declared === undefined) return []
    const kind: Kind = declared === 'group' || declared === 'subject' ? declared : 'topic'
    const text = shown(values[field!])
    // Some requests take a comma-separated list of topics. Group and subject names may contain commas, so
    // they are not split.
    const names = kind === 'topic' ? text.split(',').map(part => part.trim()) : [text]
    return names
      .filter(name => name !== '' && !(declared === 'topics' && name.includes('*')))
      .map(name => ({ declared, kind, name }))
  })
}
