import { matchesAny } from '../../api/patterns.ts'
import { includesRole, isRestricted, type Role } from '../../api/people.ts'

/** Somebody who uses the page, and what they may do. */
export interface Person {
  /** null where the page asks for no names. */
  name: string | null
  role: Role
  /** Patterns of the topics and groups that they may use, such as `shop-*`; undefined: all. */
  topics?: readonly string[] | undefined
  groups?: readonly string[] | undefined
  seesMasked: boolean
}

/** Everybody, on a page that asks for no names. */
export const everybody: Person = { name: null, role: 'administer', seesMasked: true }

/** Kinds of names to which a person can be limited. */
export type Kind = 'topic' | 'group' | 'subject'

/** Only administrators may read or change this topic. */
export const auditTopic = 'dashboard-audit'
/** The monitor reads silences from this topic, so a record in it can silence any alert. */
export const silencesTopic = 'alert-silences'

/** Whether a person may use the topic, group or schema with this name. Says nothing about the role that an action needs. */
export function mayUse(person: Person, kind: Kind, name: string): boolean {
  if (kind === 'group') return matchesAny(person.groups, name)
  // The schemas of a topic are called topic-key and topic-value.
  const topic = kind === 'subject' ? name.replace(/-(key|value)$/, '') : name
  if (topic === auditTopic && !includesRole(person.role, 'administer')) return false
  if (topic === silencesTopic && isRestricted(person)) return false
  return matchesAny(person.topics, topic)
}
