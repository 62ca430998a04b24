export const webhookOption = {
  argument: '<url>',
  about: 'Webhook URL that receives alerts: a Slack webhook, or any URL that takes Alertmanager’s format.',
} as const

const slackHosts = ['hooks.slack.com', 'hooks.slack-gov.com']

/**
 * Returns the monitor's receiver for a webhook URL. Slack rejects Alertmanager's format, so its URLs get
 * Slack's format.
 */
export function receiverAt(url: string): { url: string; form?: 'slack' } {
  return slackHosts.includes(URL.parse(url)?.hostname ?? '') ? { url, form: 'slack' } : { url }
}
