import { createHmac } from 'node:crypto'
import type { Clock } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import { withLink } from './annotate.ts'
import { bodyFor, mailFor, type PayloadFormat } from './forms.ts'
import { retryAfterMsOf } from './retry-after.ts'
import type { Choice } from './routing.ts'
import { type Endpoint, postJson, sendMail, type Transport } from './transport.ts'

export interface Receiver extends Endpoint, Choice {
  form: PayloadFormat
  /** Signs each post, so that the receiver can verify the sender. */
  secret?: string | undefined
  /** PagerDuty's integration key. */
  routingKey?: string | undefined
  /** Sender and recipients of e-mail. */
  from?: string | undefined
  to?: readonly string[] | undefined
  /** The interval between reminders for a critical alert. 0 disables reminders. */
  remindMinutes?: number | undefined
  /** Base of the links in notifications. */
  dashboardUrl?: string | undefined
}

/**
 * The result of a post. The outcome `refused` means that the receiver has rejected the notification. The
 * outcome `failed` means that the receiver has not responded, or has asked for a retry.
 */
export interface Answer {
  outcome: 'accepted' | 'refused' | 'failed'
  reason: string
  /** Set if the notification was accepted for only some of its recipients. */
  warning?: string
  /**
   * Set if the failure does not depend on the notification's content, as with a rate limit, a wrong address
   * or wrong credentials.
   */
  isAboutReceiver?: boolean
  /** How long the receiver asks us to wait before the next post. */
  retryAfterMs?: number | undefined
}

/** Request Timeout and Too Many Requests ask for a retry. */
const retriable = [408, 429]
/**
 * The HTTP statuses that reject a notification's content. Other 4xx rejections concern the address or the
 * credentials.
 */
const aboutContent = [400, 413, 422]
/** The SMTP reply codes for an unavailable service and for failed authentication. */
const aboutMailServer = [421, 454, 530, 534, 535, 538]
const maxKeyLength = 255

/**
 * Sends a batch of alerts that share an incident or rule, and are either all firing or all resolved. `others`
 * lists the remaining firing alerts of the group. Never rejects.
 */
export async function send(
  receiver: Receiver,
  batch: readonly AlertRecord[],
  world: { clock: Clock; transport: Transport },
  closing: AbortSignal,
  others: readonly AlertRecord[] = [],
): Promise<Answer> {
  const { form, secret, routingKey = '', from = '', to = [] } = receiver
  const alerts = batch.map(alert => withLink(alert, receiver.dashboardUrl))
  const stillFiring = others.map(alert => withLink(alert, receiver.dashboardUrl))
  try {
    if (form === 'email') {
      const answer = await sendMail(receiver, { from, to, ...mailFor(alerts, stillFiring) }, world, closing)
      return {
        outcome: answer.status < 400 ? 'accepted' : answer.status < 500 ? 'failed' : 'refused',
        reason: reasonOf(answer),
        ...(aboutMailServer.includes(answer.status) && { isAboutReceiver: true }),
        ...(answer.status < 400 && answer.text !== '' && { warning: `${answer.text}. Fix: correct "to"` }),
      }
    }
    const body = JSON.stringify(bodyFor(form, alerts, routingKey, world.clock.wallMs(), stillFiring))
    const headers = {
      'idempotency-key': idempotencyKeyOf(alerts),
      ...(secret !== undefined && { 'x-vivarium-signature': sign(body, secret, world.clock.wallMs()) }),
    }
    const { status, text, retryAfter } = await postJson(receiver, { body, headers }, world, closing)
    const reason = reasonOf({
      status,
      text: status >= 300 && status < 400 ? 'a redirect, which is not followed' : text,
    })
    if (status < 300) return { outcome: 'accepted', reason }
    if (
      status === 400 &&
      form === 'alertmanager' &&
      /\/api\/v[12]\/alerts\/?$/.test(new URL(receiver.url).pathname)
    )
      return {
        outcome: 'refused',
        reason: `${reason}. Fix: for Alertmanager itself, set "form" to "alertmanager-api"`,
      }
    const retryAfterMs = retryAfterMsOf(retryAfter, world.clock.wallMs())
    // Some services answer 403 with `Retry-After` at their rate limit.
    if (retriable.includes(status) || retryAfterMs !== undefined)
      return { outcome: 'failed', reason, isAboutReceiver: true, retryAfterMs }
    if (status >= 500) return { outcome: 'failed', reason }
    return { outcome: 'refused', reason, ...(!aboutContent.includes(status) && { isAboutReceiver: true }) }
  } catch (error) {
    reportIfBug(error)
    const { message, code } = error as NodeJS.ErrnoException
    return { outcome: 'failed', reason: message || (code ?? 'no connection') }
  }
}

/**
 * Derives the idempotency key from all alerts in the batch. If a retry includes additional alerts, its key
 * changes, so the receiver does not discard it as a duplicate.
 */
function idempotencyKeyOf(alerts: readonly AlertRecord[]): string {
  const ids = alerts.map(({ id }) => id).join('-')
  return ids.length <= maxKeyLength ? ids : hashOf(ids)
}

/** The timestamp is signed, too, so that a receiver can reject a replayed post. */
function sign(body: string, secret: string, nowMs: number): string {
  return `t=${nowMs},v1=${createHmac('sha256', secret).update(`${nowMs}.${body}`).digest('hex')}`
}

function reasonOf({ status, text }: { status: number; text: string }): string {
  const line = text.replace(/\s+/g, ' ').trim()
  return `it returned status ${status}${line === '' ? '' : `: ${line}`}`
}
