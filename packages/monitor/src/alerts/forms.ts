import type { AlertRecord } from '../records.ts'
import { groupKeyOf, groupLabelsOf } from './alert-groups.ts'
import { severest } from './severest.ts'

/** The payload format that a receiver expects. */
export type PayloadFormat = 'alertmanager' | 'alertmanager-api' | 'slack' | 'teams' | 'pagerduty' | 'email'

/**
 * The maximum number of other firing alerts listed in a notification, which limits the size of the request.
 */
const maxStillFiring = 200

/**
 * Builds the request body for a batch of alerts. The alerts share an incident or rule, and are either all
 * firing or all resolved. `stillFiring` lists the other firing alerts of the same alert group, which were
 * sent to the receiver earlier.
 */
export function bodyFor(
  form: Exclude<PayloadFormat, 'email'>,
  alerts: readonly AlertRecord[],
  routingKey: string,
  wallMs: number,
  stillFiring: readonly AlertRecord[] = [],
): unknown {
  switch (form) {
    case 'alertmanager':
      return alertmanagerBody(alerts, stillFiring)
    case 'alertmanager-api':
      return alerts.map(alert => postableAlert(alert, wallMs))
    case 'slack':
      return slackBody(alerts, stillFiring)
    case 'teams':
      return teamsBody(alerts, stillFiring)
    case 'pagerduty':
      return pagerDutyBody(alerts[0]!, routingKey)
  }
}

/** Subject and text of an e-mail about a batch of alerts. */
export function mailFor(
  alerts: readonly AlertRecord[],
  stillFiring: readonly AlertRecord[] = [],
): { subject: string; text: string } {
  const first = alerts[0]!
  const isOver = statusOf(first) === 'resolved'
  const { impact, cause, link, summary } = first.annotations
  const status = `[${statusWordOf(first, stillFiring).toUpperCase()}]`
  const kind = `${first.rule} (${first.severity}, ${first.labels.cluster})`
  const title = impact === undefined ? `${status} ${kind}: ${summary}` : `${status} ${impact}: ${kind}`
  const paragraphs = [
    ...(impact === undefined ? [] : [`${impact}\nCause: ${cause}`]),
    ...(link === undefined ? [] : [link]),
    linesOf(alerts, stillFiring).join('\n'),
    `Since ${new Date(first.startsAt).toISOString()}${isOver ? `, until ${new Date(first.ts).toISOString()}` : ''}`,
    ...(isOver ? [] : [adviceOf(first)]),
  ]
  const subject = shortened(title.replace(/\s+/g, ' '), 200)
  return { subject, text: `${paragraphs.join('\n\n')}\n` }
}

/**
 * Returns the lines of a notification's text. Usually these are the summaries of the alerts. For an incident,
 * they are the first alert's summary and its list of consequences. A notification of resolved alerts ends
 * with a line for each alert in `stillFiring`, up to a limit.
 */
function linesOf(alerts: readonly AlertRecord[], stillFiring: readonly AlertRecord[]): string[] {
  const { summary, consequences } = alerts[0]!.annotations
  const own =
    consequences === undefined
      ? alerts.map(({ annotations }) => annotations.summary)
      : [summary, ...consequences.split('\n')]
  if (statusOf(alerts[0]!) === 'firing') return own
  const left = severest(stillFiring, maxStillFiring).map(
    ({ annotations }) => `Still firing: ${annotations.summary}`,
  )
  const { expiry } = alerts[0]!.annotations
  return [...own, ...(expiry === undefined ? [] : [expiry]), ...left]
}

/** Returns an alert's advice, after the change that has caused the alert and the command that undoes it. */
function adviceOf({ annotations }: AlertRecord, quote = (text: string) => text): string {
  const { advice, cause, change, undo } = annotations
  return [
    ...(change === undefined || cause !== undefined ? [] : [`Cause: ${quote(change)}`]),
    ...(undo === undefined ? [] : [`To undo the change: ${quote(undo)}`]),
    advice,
  ].join('\n')
}

/** PagerDuty takes one alert at a time. */
export function alertsPerPost(form: PayloadFormat): number {
  return form === 'pagerduty' ? 1 : 50
}

/**
 * Builds a webhook body in version 4 of Alertmanager's format, which many receivers understand. The body
 * describes the whole alert group. Each alert has its own status, and the group is resolved only when none of
 * its alerts is firing.
 */
function alertmanagerBody(batch: readonly AlertRecord[], stillFiring: readonly AlertRecord[]): unknown {
  const first = batch[0]!
  const listed = severest(stillFiring, maxStillFiring)
  const alerts = [...batch, ...listed]
  return {
    version: '4',
    groupKey: groupKeyOf(first),
    status: stillFiring.length > 0 ? 'firing' : statusOf(first),
    receiver: 'webhook',
    groupLabels: groupLabelsOf(first),
    commonLabels: common(alerts.map(labelsOf)),
    commonAnnotations: common(alerts.map(({ annotations }) => annotations)),
    externalURL: first.annotations.link?.replace(/\/(incidents\/[^/]+|alerts)$/, '') ?? '',
    truncatedAlerts: stillFiring.length - listed.length,
    alerts: alerts.map(alert => ({
      status: statusOf(alert),
      labels: labelsOf(alert),
      annotations: alert.annotations,
      startsAt: new Date(alert.startsAt).toISOString(),
      endsAt: alert.endsAt === null ? '0001-01-01T00:00:00Z' : new Date(alert.endsAt).toISOString(),
      generatorURL: alert.annotations.link ?? '',
      fingerprint: alert.fingerprint,
    })),
  }
}

/**
 * The interval at which firing alerts are resent to Alertmanager, which keeps alerts only in memory and
 * expires them.
 */
export const alertmanagerResendMs = 60_000

/**
 * Formats an alert for Alertmanager's API v2. As with Prometheus, a firing alert expires after four missed
 * resends.
 */
function postableAlert(alert: AlertRecord, wallMs: number): unknown {
  const endsAt = alert.endsAt ?? wallMs + 4 * alertmanagerResendMs
  return {
    labels: labelsOf(alert),
    annotations: alert.annotations,
    // Alertmanager rejects an alert that ends before it starts, which can happen if the clock was set back.
    startsAt: new Date(Math.min(alert.startsAt, endsAt)).toISOString(),
    endsAt: new Date(endsAt).toISOString(),
    ...(alert.annotations.link !== undefined && { generatorURL: alert.annotations.link }),
  }
}

function labelsOf(alert: AlertRecord): Record<string, string> {
  return { alertname: alert.rule, severity: alert.severity, ...alert.labels }
}

/**
 * Slack's incoming webhooks; Mattermost and Discord (at `/slack`) accept the same format. Discord rejects
 * text longer than 4096 characters.
 */
const maxSlackText = 3_000
const maxSlackLine = 400

function slackBody(alerts: readonly AlertRecord[], stillFiring: readonly AlertRecord[]): unknown {
  const first = alerts[0]!
  const isOver = statusOf(first) === 'resolved'
  const colour = isAllClear(first, stillFiring)
    ? 'good'
    : first.severity === 'critical'
      ? 'danger'
      : 'warning'
  const advice = isOver ? '' : `\n${adviceOf(first, slackCode)}`
  const lines = linesOf(alerts, stillFiring).map(line => `• ${slackText(line)}`)
  let text = ''
  let shown = 0
  while (shown < lines.length && text.length + lines[shown]!.length < maxSlackText)
    text += `${lines[shown++]}\n`
  if (shown < lines.length) text += `… and ${lines.length - shown} more\n`
  const { impact, cause = '', link } = first.annotations
  const headline = [
    `${statusWordOf(first, stillFiring)}: *${slackText(impact ?? first.rule)}* (${first.severity}, ${slackText(first.labels.cluster!)})`,
    ...(impact === undefined ? [] : [`${first.rule}: ${slackText(cause)}`]),
    ...(link === undefined ? [] : [`<${link}|Open the incident>`]),
  ]
  return {
    text: headline.join('\n'),
    attachments: [{ color: colour, text: `${text.trimEnd()}${advice}`, mrkdwn_in: ['text'] }],
  }
}

/**
 * Escapes untrusted text. Slack interprets `<!channel>` and `<http://…|a link>` as commands. Mattermost and
 * Discord interpret `@channel`, `@everyone` and `[a link](http://…)`, so an invisible character breaks these up.
 */
function slackText(text: string): string {
  return shortened(text, maxSlackLine)
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/@|\](?=[([])/g, '$&\u200b')
}

/** Formats untrusted text as code, in which mentions have no effect, so that it can be copied unchanged. */
function slackCode(text: string): string {
  if (text.includes('`')) return slackText(text)
  return `\`${slackText(text).replaceAll('\u200b', '')}\``
}

/** Teams drops a message of more than 28 KB, after its webhook has accepted the message. */
const maxTeamsLines = 12
const maxTeamsLine = 400

/** Builds an Adaptive Card for a Workflows webhook of Microsoft Teams, which shows no other kind of body. */
function teamsBody(alerts: readonly AlertRecord[], stillFiring: readonly AlertRecord[]): unknown {
  const first = alerts[0]!
  const { impact, cause, link } = first.annotations
  const isOver = statusOf(first) === 'resolved'
  const color = isAllClear(first, stillFiring)
    ? 'Good'
    : first.severity === 'critical'
      ? 'Attention'
      : 'Warning'
  // Unlike a TextBlock, a TextRun does not interpret Markdown, so a log line cannot become a link.
  const paragraph = (text: string, style = {}) => ({
    type: 'RichTextBlock',
    inlines: [{ type: 'TextRun', text: shortened(text, maxTeamsLine), ...style }],
  })
  const lines = linesOf(alerts, stillFiring)
  const texts = [
    ...(impact === undefined ? [] : [`Cause: ${cause}`]),
    ...lines.slice(0, maxTeamsLines).map(line => `• ${line}`),
    ...(lines.length > maxTeamsLines ? [`… and ${lines.length - maxTeamsLines} more`] : []),
    ...(isOver ? [] : adviceOf(first).split('\n')),
  ]
  const content = {
    $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
    type: 'AdaptiveCard',
    version: '1.2',
    msteams: { width: 'Full' },
    body: [
      paragraph(`${statusWordOf(first, stillFiring)}: ${impact ?? first.rule}`, {
        weight: 'Bolder',
        size: 'Medium',
        color,
      }),
      paragraph(`${first.rule} (${first.severity}, ${first.labels.cluster})`, { isSubtle: true }),
      ...texts.map(text => paragraph(text)),
    ],
    ...(link !== undefined && {
      actions: [{ type: 'Action.OpenUrl', title: 'Open the incident', url: link }],
    }),
  }
  return {
    type: 'message',
    attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content }],
  }
}

/** Never splits a surrogate pair, which some receivers reject. */
function shortened(text: string, length: number): string {
  if (text.length <= length) return text
  const kept = text.slice(0, length - 1).toWellFormed()
  return `${kept.replace(/\ufffd$/, '')}…`
}

/** PagerDuty's Events API v2. */
function pagerDutyBody(alert: AlertRecord, routingKey: string): unknown {
  const { labels, annotations } = alert
  const { impact, cause, link, summary } = annotations
  return {
    routing_key: routingKey,
    event_action: statusOf(alert) === 'firing' ? 'trigger' : 'resolve',
    dedup_key: `${alert.fingerprint}-${alert.startsAt}`,
    ...(link !== undefined && { links: [{ href: link, text: 'Open the incident' }] }),
    payload: {
      summary: shortened(impact === undefined ? summary : `${impact}. Cause: ${cause}`, 1024),
      source: shortened(labels.server ?? labels.broker ?? labels.group ?? labels.cluster!, 255),
      severity: alert.severity,
      timestamp: new Date(alert.startsAt).toISOString(),
      group: labels.cluster,
      class: alert.rule,
      custom_details: { ...labels, advice: adviceOf(alert), consequences: annotations.consequences },
    },
  }
}

function statusOf(alert: AlertRecord): 'firing' | 'resolved' {
  return alert.state === 'firing' ? 'firing' : 'resolved'
}

function isAllClear(alert: AlertRecord, stillFiring: readonly AlertRecord[]): boolean {
  return statusWordOf(alert, stillFiring) === 'Resolved'
}

function statusWordOf(alert: AlertRecord, stillFiring: readonly AlertRecord[]): string {
  if (statusOf(alert) === 'resolved' && alert.annotations.expiry !== undefined) return 'Expired'
  if (statusOf(alert) === 'resolved') return stillFiring.length === 0 ? 'Resolved' : 'Partly resolved'
  if (alert.isUpdate) return 'Update'
  return alert.isReminder ? 'Still firing' : 'Firing'
}

function common<T>(all: readonly Record<string, T>[]): Record<string, T> {
  const [first = {}, ...others] = all
  return Object.fromEntries(
    Object.entries(first).filter(([key, value]) => others.every(other => other[key] === value)),
  )
}
