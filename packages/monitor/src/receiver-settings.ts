/** Receivers and the heartbeat, as monitor.json and alerts.json describe them. */

import { z } from 'zod'
import { defaultForm } from './alerts/form-of-url.ts'

const reference = z.union([
  z.strictObject({ file: z.string().min(1) }),
  z.strictObject({ env: z.string().min(1) }),
])

/**
 * A string, or a reference to a file or environment variable, so that the settings need not contain the
 * secret.
 */
export type Secret = string | z.infer<typeof reference>

const secretOf = (literal: z.ZodType<string>) =>
  z.unknown().transform((given, context): Secret => {
    const { success, data, error } = (typeof given === 'object' ? reference : literal).safeParse(given)
    if (success) return data
    const message =
      typeof given === 'object' ? 'is neither { "file": path } nor { "env": name }' : error.issues[0]!.message
    context.addIssue({ code: 'custom', message })
    return z.NEVER
  })

const secret = secretOf(z.string())
const url = secretOf(z.url({ error: 'is not a valid URL' }))

const endpoint = {
  url,
  basicAuth: z.strictObject({ username: z.string(), password: secret }).optional(),
  bearerToken: secret.optional(),
  /** URL of an HTTP proxy, instead of HTTPS_PROXY and HTTP_PROXY. */
  proxy: url.optional(),
  /** Certificates and a key in PEM format. `ca` replaces the system's trusted certificates. */
  tls: z
    .strictObject({
      ca: secret.optional(),
      cert: secret.optional(),
      key: secret.optional(),
      /** The host name expected in the receiver's certificate. Defaults to the host in `url`. */
      serverName: z.string().min(1).optional(),
      insecureSkipVerify: z.boolean().optional(),
    })
    .refine(({ cert, key }) => (cert === undefined) === (key === undefined), {
      error: 'needs both "cert" and "key" for a client certificate',
    })
    .optional(),
}

const severity = z.enum(['info', 'warning', 'critical'])
const oneOrMore = <T extends z.ZodType>(item: T) =>
  z.preprocess(given => (Array.isArray(given) ? given : [given]), z.array(item).min(1)).optional()

export const receiver = z
  .strictObject({
    ...endpoint,
    /** The default is `slack` or `teams` for their URLs, and otherwise `alertmanager`. */
    form: z.enum(['alertmanager', 'alertmanager-api', 'slack', 'teams', 'pagerduty', 'email']).optional(),
    secret: secretOf(z.string().min(16, 'is shorter than 16 characters')).optional(),
    routingKey: secret.optional(),
    from: z.string().optional(),
    to: z.array(z.string()).min(1).optional(),
    minimum: severity.default('info'),
    /** Restricts this receiver to the alerts that match every key. In the values, `*` is a wildcard. */
    match: z
      .strictObject({
        name: oneOrMore(z.string().min(1)),
        labels: z.record(z.string(), oneOrMore(z.string().min(1))).optional(),
        topic: oneOrMore(z.string().min(1)),
        group: oneOrMore(z.string().min(1)),
        severity: oneOrMore(severity),
      })
      .optional(),
    /** Restricts this receiver to the alerts that no receiver with a `match` asks for. */
    fallback: z.boolean().optional(),
    /** The interval between reminders for an unacknowledged critical alert. 0 disables reminders. */
    remindMinutes: z.number().min(0).optional(),
  })
  .refine(({ form, remindMinutes }) => form !== 'alertmanager-api' || remindMinutes === undefined, {
    path: ['remindMinutes'],
    error: 'has no effect on Alertmanager: set its repeat_interval',
  })
  .refine(({ form, routingKey }) => form !== 'pagerduty' || routingKey !== undefined, {
    path: ['routingKey'],
    error: 'is missing: PagerDuty shows it as the integration key',
  })
  .refine(({ form, from, to }) => form !== 'email' || (from !== undefined && to !== undefined), {
    error: 'needs "from" and "to" for e-mail',
  })
  .refine(({ basicAuth, bearerToken }) => basicAuth === undefined || bearerToken === undefined, {
    error: 'has both "basicAuth" and "bearerToken"',
  })
  // The form for a URL in a file or a variable is chosen when that URL is read.
  .overwrite(given =>
    typeof given.url === 'string' ? { ...given, form: given.form ?? defaultForm(given.url) } : given,
  )

export const heartbeat = z.strictObject({ ...endpoint, everySeconds: z.number().min(1).default(60) })

export type ReceiverSettings = z.infer<typeof receiver>
export type HeartbeatSettings = z.infer<typeof heartbeat>
