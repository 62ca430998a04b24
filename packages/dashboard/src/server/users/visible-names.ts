/**
 * Removes the names of closed topics and groups from everything that a restricted user is sent.
 *
 * `may` applies this to the reply of every route, so a new route is filtered without knowing it. That works because
 * replies name topics and groups in the same fields everywhere. An item of a list that is about a closed name is left
 * out. Any other object keeps its shape, and gets `hiddenName` instead. Counts and sums still include what is hidden.
 * Alerts have free text, so they follow the stricter rules of `visible-alerts.ts`.
 */
import type { BrokersRecord } from '@vivarium/monitor'
import type { Live, Update } from '../../api/live.ts'
import { isRestricted, mayAdministerAll } from '../../api/users.ts'
import { mayUse, type User } from './user.ts'
import { isAlert, isAlertOpen, silencesOf, withOpenText } from './visible-alerts.ts'

const hiddenName = '(hidden)'

type Fields = Record<string, unknown>
type IsOpen = (user: User, text: string) => boolean

const topic: IsOpen = (user, name) => mayUse(user, 'topic', name)
const group: IsOpen = (user, name) => mayUse(user, 'group', name)
/** `orders-3`, or `orders-3@17` with an offset. */
const partition: IsOpen = (user, name) => topic(user, name.replace(/-\d+(@\d+)?$/, ''))

/** The fields that hold a name, or a list of names. */
const namingFields = new Map<string, IsOpen>([
  ...['topic', 'topics', 'failingTopics', 'lagging', 'reads', 'unconfirmed', 'unsubscribed', 'writes'].map(
    field => [field, topic] as const,
  ),
  ...['names', 'partitions', 'singleRecords', 'unavailableInputs'].map(field => [field, partition] as const),
  ...['group', 'groups', 'consumergroup'].map(field => [field, group] as const),
])

/** Returns a copy of a reply without the names that are closed to the user. */
export function visibleTo<T>(user: User, reply: T): T {
  return isRestricted(user) ? (filtered(user, reply, '') as T) : reply
}

/** Whether an object, such as a row or the labels of a metric, is about open names only. */
export function isVisible(user: User, item: object): boolean {
  if (isAlert(item)) return isAlertOpen(user, item)
  const { labels, resourceType, resourceName, patternType } = item as Fields
  if (isFields(labels) && !isVisible(user, labels)) return false
  if (resourceType === 'TOPIC' || resourceType === 'GROUP')
    return isOpenResource(user, resourceType, String(resourceName), patternType === 'PREFIXED')
  return Object.entries(item).every(([field, value]) => isOpenValue(user, field, value))
}

/**
 * Removes the changes from samples that a restricted user may not know of. Their texts can name anything, so only the
 * changes of open topics and of the ACLs of open topics and groups stay.
 */
export function withVisibleChanges(user: User, samples: readonly BrokersRecord[]): readonly BrokersRecord[] {
  if (!isRestricted(user)) return samples
  return samples.map(({ changes = [], ...sample }) => ({
    ...sample,
    changes: changes.filter(({ kind, name, acl }) =>
      acl === undefined
        ? (kind === 'topic' || kind === 'deletion') && topic(user, name)
        : ['TOPIC', 'GROUP'].includes(acl.resourceType) && isVisible(user, acl),
    ),
  }))
}

/** Filters a message of the live stream. `current` returns the whole state, of which a message has only parts. */
export function visibleUpdate(user: User, update: Update, current: () => Live): Update {
  const open = { ...update }
  // The reason can quote any part of the users file.
  if (!mayAdministerAll(user)) open.usersFileProblem = undefined
  if (!isRestricted(user)) return open
  if (update.brokers != null) {
    // These fields describe topics and their clients in their own terms, and no page needs them.
    const { changes, clientFailures, trafficDrops, deadLetters, ...brokers } = update.brokers
    open.brokers = { ...brokers, brokers: brokers.brokers.map(({ mirror, ...broker }) => broker) }
  }
  // A new alert can make an existing silence visible.
  if (update.alerts !== undefined || update.silences !== undefined) {
    const { alerts, history, silences } = current()
    open.silences = silencesOf(user, visibleTo(user, [...alerts, ...history]), silences)
  }
  return visibleTo(user, open)
}

function filtered(user: User, value: unknown, field: string): unknown {
  if (Array.isArray(value))
    return value
      .filter(item => (isFields(item) ? isVisible(user, item) : isOpenValue(user, field, item)))
      .map(item => filtered(user, item, field))
  if (!isFields(value)) return isOpenValue(user, field, value) ? value : hiddenName
  // Only this list of `names` has topics instead of partitions.
  const fieldOf = (name: string) => (field === 'silentTopics' && name === 'names' ? 'topics' : name)
  const fields = isAlert(value) ? withOpenText(user, value) : value
  return Object.fromEntries(
    Object.entries(fields).map(([name, part]) => [name, filtered(user, part, fieldOf(name))]),
  )
}

function isOpenValue(user: User, field: string, value: unknown): boolean {
  return typeof value !== 'string' || (namingFields.get(field)?.(user, value) ?? true)
}

/** Whether an ACL applies to a name that is open to the user, without naming anything else. */
function isOpenResource(user: User, type: 'TOPIC' | 'GROUP', name: string, isPrefix: boolean): boolean {
  const [isOpen, patterns] = type === 'TOPIC' ? [topic, user.topics] : [group, user.groups]
  if (name === '*' || isOpen(user, name)) return true
  return isPrefix && (patterns ?? []).some(pattern => pattern.startsWith(name))
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
}
