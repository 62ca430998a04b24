import { matchesAny } from './patterns.ts'

/** Permissions of a user of the dashboard. Each role includes the ones before it. */
export const roles = ['read', 'write', 'administer'] as const
export type Role = (typeof roles)[number]

/** The user who is logged in. */
export interface Me {
  /** null: the dashboard has no logins, so everybody may do everything. */
  name: string | null
  role: Role
  /**
   * Whether the dashboard can end the session. If a proxy has logged the user in, only the proxy can log them
   * out.
   */
  canLogOut: boolean
  /** Patterns of the topics and groups to which the user is restricted; missing: all. */
  topics?: readonly string[] | undefined
  groups?: readonly string[] | undefined
}

type Scope = Pick<Me, 'topics' | 'groups'>

/** One line of the audit log. */
export interface AuditEntry {
  ts: number
  /** The name of the user; `(token)` if the dashboard's token was used instead, and null before a login. */
  person: string | null
  /** Address from which the request came. */
  address: string
  /** A few words, such as `delete topic orders`. */
  action: string
  /** `unknown`: a server did not confirm the change, but may have made it. */
  result: 'done' | 'refused' | 'failed' | 'unknown'
  /** Why it was not done. */
  reason?: string | undefined
  /** Set while Kafka has not stored the entry, so that a restart of the dashboard would take it off the page. */
  isUnstored?: true
}

export function includesRole(role: Role, needed: Role): boolean {
  return roles.indexOf(role) >= roles.indexOf(needed)
}

/**
 * Whether a user is restricted to some topics or groups, and so may change nothing that affects the whole
 * cluster.
 */
export function isRestricted({ topics, groups }: Scope): boolean {
  return topics !== undefined || groups !== undefined
}

/** Whether a user sees znodes and the audit log, which name all topics and groups. */
export function mayAdministerAll(user: Scope & { role: Role }): boolean {
  return includesRole(user.role, 'administer') && !isRestricted(user)
}

/** Whether an alert with these labels is about nothing but the user's own topics and groups. */
export function isAlertInScope(user: Scope, { topic, group }: Readonly<Record<string, string>>): boolean {
  if (!isRestricted(user)) return true
  if (topic === undefined && group === undefined) return false
  return (
    (topic === undefined || matchesAny(user.topics, topic)) &&
    (group === undefined || matchesAny(user.groups, group))
  )
}
