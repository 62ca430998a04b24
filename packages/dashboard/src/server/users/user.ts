import { raisedAlerts, zookeeperClients } from '@vivarium/kafka-client/monitoring'
import { isSystemTopic } from '@vivarium/monitor/internal/system-topics'
import { matchesAny } from '../../api/patterns.ts'
import { includesRole, isRestricted, type Role } from '../../api/users.ts'

/** A user of the dashboard, and what they may do. */
export interface User {
  /** null where the dashboard has no logins. */
  name: string | null
  role: Role
  /** Patterns of the topics and groups that they may use, such as `shop-*`; undefined: all. */
  topics?: readonly string[] | undefined
  groups?: readonly string[] | undefined
  seesMasked: boolean
}

/** Everybody, in a dashboard without logins. */
export const everybody: User = { name: null, role: 'administer', seesMasked: true }

/** Kinds of names to which a user can be limited. */
export type Kind = 'topic' | 'group' | 'subject'

/** Only administrators may read this topic, and nobody may change it (`audit-protection.ts`). */
export const auditTopic = 'dashboard-audit'
/** The monitor reads silences from this topic, so a record in it can silence any alert. */
export const silencesTopic = 'alert-silences'

/**
 * Whether a user has access to the topic, group or schema with this name. Does not check the role that an
 * action requires.
 */
export function mayUse(user: User, kind: Kind, name: string): boolean {
  if (kind === 'group') return matchesAny(user.groups, name)
  // The schemas of a topic are called topic-key and topic-value.
  const topic = kind === 'subject' ? name.replace(/-(key|value)$/, '') : name
  // Only administrators see the clients of ZooKeeper on their page, too.
  const isForAdministrators = topic === auditTopic || topic === zookeeperClients.name
  if (isForAdministrators && !includesRole(user.role, 'administer')) return false
  // A record in either topic affects alerts beyond the user's own topics and groups.
  if ((topic === silencesTopic || topic === raisedAlerts.name) && isRestricted(user)) return false
  // The records of a system topic name other topics and groups, so a pattern such as `*-lag` is not enough.
  if (isSystemTopic(topic) && isRestricted(user)) return user.topics?.includes(topic) === true
  return matchesAny(user.topics, topic)
}
