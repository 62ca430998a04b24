/**
 * Decides which alerts and silences a restricted user sees.
 *
 * The text of an alert can name any topic or group, and free text cannot be filtered safely. So the labels decide:
 * the user sees an alert only if it is about a topic or a group, and if these are open. Even then, an alert about an
 * open group may describe its position in a closed topic. Such an alert gets a text that is made from its labels.
 */
import type { AlertRecord } from '@vivarium/monitor'
import { acknowledgementKey, impactOf } from '@vivarium/monitor/internal'
import { isSilencedBy, pairsIn } from '@vivarium/monitor/silencing'
import type { SilenceView } from '../../api/live.ts'
import { mayUse, type User } from './user.ts'

export function isAlert(value: object): value is AlertRecord {
  return 'fingerprint' in value && 'labels' in value && 'annotations' in value
}

/** Whether a restricted user may know of an alert. */
export function isAlertOpen(user: User, { labels: { topic, group } }: AlertRecord): boolean {
  if (topic === undefined && group === undefined) return false
  return (
    (topic === undefined || mayUse(user, 'topic', topic)) &&
    (group === undefined || mayUse(user, 'group', group))
  )
}

/** Replaces the texts of an open alert, unless they are known to name only open topics. */
export function withOpenText(user: User, alert: AlertRecord): AlertRecord {
  if (namesOnlyOpenTopics(user, alert)) return alert
  const { rule, labels, annotations } = alert
  const subject = labels.group === undefined ? `Topic ${labels.topic}` : `Group ${labels.group}`
  // The impact is made from the labels, the value and the detail, of which only the detail is free text.
  const impact = annotations.detail === undefined ? impactOf([alert], 0)?.text : undefined
  return {
    ...alert,
    annotations: {
      summary: impact ?? `${subject} has the alert ${rule}`,
      advice: 'The details of this alert are hidden, because they may name topics that are not open to you.',
      runbook: annotations.runbook,
      expiry: annotations.expiry,
    },
    facts: {},
  }
}

function namesOnlyOpenTopics(user: User, { labels, facts }: AlertRecord): boolean {
  if (facts?.quote !== undefined) return false
  if (user.topics === undefined) return true
  const named = [...(labels.topic === undefined ? [] : [labels.topic]), ...(facts?.topics ?? [])]
  return named.length > 0 && named.every(topic => mayUse(user, 'topic', topic))
}

/**
 * Returns the silences and acknowledgements of the user's alerts. A silence that can cover other alerts too loses its
 * note, which may be about those, and is left out if its key has a closed name.
 */
export function silencesOf(
  user: User,
  alerts: readonly AlertRecord[],
  silences: readonly SilenceView[],
): SilenceView[] {
  const ownKeys = new Set(alerts.flatMap(alert => [alert.fingerprint, acknowledgementKey(alert)]))
  return silences.flatMap(silence => {
    if (ownKeys.has(silence.key)) return silence
    const hasOpenKey = (pairsIn(silence.key) ?? []).every(
      ([label, pattern]) => (label !== 'topic' && label !== 'group') || mayUse(user, label, pattern),
    )
    const applies = alerts.some(alert => isSilencedBy(silence.key, alert))
    return hasOpenKey && applies ? { ...silence, note: '' } : []
  })
}
