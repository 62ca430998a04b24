/**
 * Removes the names of closed topics and groups from everything that a restricted user is sent.
 *
 * `may` applies this to the reply of every route, so a new route is filtered without knowing it. That works because
 * replies name topics and groups in the same fields everywhere. An item of a list that is about a closed name is left
 * out. Any other object keeps its shape, and gets `hiddenName` instead. Counts and sums still include what is hidden.
 */
import { isRestricted } from '../../api/users.ts'
import { mayUse, type User } from './user.ts'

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
  const { labels, resourceType, resourceName, patternType } = item as Fields
  if (isFields(labels) && !isVisible(user, labels)) return false
  if (resourceType === 'TOPIC' || resourceType === 'GROUP')
    return isOpenResource(user, resourceType, String(resourceName), patternType === 'PREFIXED')
  return Object.entries(item).every(([field, value]) => isOpenValue(user, field, value))
}

function filtered(user: User, value: unknown, field: string): unknown {
  if (Array.isArray(value))
    return value
      .filter(item => (isFields(item) ? isVisible(user, item) : isOpenValue(user, field, item)))
      .map(item => filtered(user, item, field))
  if (!isFields(value)) return isOpenValue(user, field, value) ? value : hiddenName
  // Only this list of `names` has topics instead of partitions.
  const fieldOf = (name: string) => (field === 'silentTopics' && name === 'names' ? 'topics' : name)
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [name, filtered(user, part, fieldOf(name))]),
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
