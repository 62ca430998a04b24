import { json, type Schema } from '../formats/formats.ts'
import { type Topic, topic } from '../formats/topic.ts'
import type { Severity } from './alert-records.ts'

/** An alert that a program raises. Its name and labels identify it, so another record with both renews it. */
export interface RaisedAlert {
  /** Letters and digits, beginning with a capital, such as `ManyErrors`. It must not be the name of a rule. */
  name: string
  /** Up to 16. Receivers and silences can match them, and maintenance of a `server` or `broker` silences. */
  labels?: Readonly<Record<string, string>> | undefined
  severity: Severity
  /** Plain text. The monitor keeps the first 1,000 characters, on one line. */
  summary: string
  /** The alert expires this long after the timestamp of its newest record: 300 by default, and at most a day. */
  expiresInSeconds?: number | undefined
  /** Resolves the alert at once. */
  isResolved?: boolean | undefined
}

const maxLabels = 16
const maxExpirySeconds = 86_400
/** The monitor sets these labels. */
const reservedLabels = ['alertname', 'cluster', 'origin', 'severity']

type Issue = { message: string; path: string[] }

function* issuesOf(alert: Record<string, unknown>): Generator<Issue> {
  const { name, labels = {}, severity, summary, expiresInSeconds = 1, isResolved = false } = alert
  const expected = (what: string, ...path: string[]) => ({ message: `expected ${what}`, path })
  if (typeof name !== 'string' || !/^[A-Z][A-Za-z0-9]{0,63}$/.test(name))
    yield expected('up to 64 letters and digits, beginning with a capital,', 'name')
  if (severity !== 'info' && severity !== 'warning' && severity !== 'critical')
    yield expected('info, warning or critical', 'severity')
  if (typeof summary !== 'string') yield expected('a string', 'summary')
  if (
    typeof expiresInSeconds !== 'number' ||
    !(expiresInSeconds >= 1 && expiresInSeconds <= maxExpirySeconds)
  )
    yield expected(`a number from 1 to ${maxExpirySeconds}`, 'expiresInSeconds')
  if (typeof isResolved !== 'boolean') yield expected('true or false', 'isResolved')
  if (typeof labels !== 'object' || labels === null || Object.keys(labels).length > maxLabels)
    return yield expected(`an object with up to ${maxLabels} labels`, 'labels')
  for (const [label, value] of Object.entries(labels))
    if (!/^[A-Za-z]\w{0,63}$/.test(label) || reservedLabels.includes(label))
      yield expected(
        `a name of letters, digits and _, other than ${reservedLabels.join(', ')},`,
        'labels',
        label,
      )
    else if (typeof value !== 'string') yield expected('a string', 'labels', label)
}

const schema: Schema<RaisedAlert> = {
  '~standard': {
    version: 1,
    vendor: 'vivarium',
    validate: value => {
      const issues = [...issuesOf(Object(value))]
      return issues.length === 0 ? { value: value as RaisedAlert } : { issues }
    },
  },
}

/**
 * The topic in which programs raise alerts. The monitor routes, silences and resolves them like its own. Keys are
 * ignored.
 *
 * @example
 * await producer.send({ topic: raisedAlerts, value: { name: 'NoOrders', severity: 'critical', summary: 'No order since 9:00' } })
 */
export const raisedAlerts: Topic<string, RaisedAlert> = topic('alerts-raised', { value: json(schema) })
