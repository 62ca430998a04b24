import { logSourceRules } from './logs/log-source-rules.ts'
import { type Rule, rule } from './rule.ts'
import { sampleTimes } from './view.ts'

/** Rules about the monitor itself. Alerts about a receiver go to the other receivers only. */
export const monitorRules: readonly Rule[] = [
  rule({
    name: 'NoData',
    when: 'the monitor has had no sample of a server or of the brokers, not even a failed probe, for `seconds` seconds and 3 scrape intervals',
    severity: 'critical',
    thresholds: { seconds: 30 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice: "Other alerts about this source cannot be trusted while this one fires. Check the monitor's log.",
    find: (view, { seconds }) => {
      const limitMs = Math.max(seconds * 1000, 3 * view.own.scrapeIntervalMs)
      return [...sampleTimes(view)]
        .filter(([, ts]) => view.nowMs - Math.max(ts, view.wokeMs) > limitMs)
        .map(([source]) => ({ labels: { source }, summary: `The monitor gets no samples of ${source}` }))
    },
  }),
  ...logSourceRules,
  rule({
    name: 'StandbyUnavailable',
    when: 'the other monitor of a `pair` does not respond, or would be unable to take over',
    severity: 'warning',
    forSeconds: 60,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'This monitor has no working standby. If the other monitor is running but unreachable, both monitors send every alert: check `pair` in monitor.json, the network between them, and VIVARIUM_MONITOR_SECRET.',
    find: ({ own: { standby } }) =>
      standby == null ? [] : [{ summary: `The other monitor cannot take over: ${standby}` }],
  }),
  rule({
    name: 'PublishingStalled',
    when: 'the brokers have not acknowledged a sample from the monitor for `seconds` seconds',
    severity: 'warning',
    // The monitor's topics do not exist at the moment at which the first broker appears.
    forSeconds: 15,
    thresholds: { seconds: 60 },
    causes: ['kafka', 'zookeeper'],
    impact: null,
    silencedBy: 'nothing',
    advice:
      "Alerts still work, but the monitor's topics and the charts are out of date. The monitor buffers 32 MiB of samples and catches up when the brokers accept writes again. Check the brokers, and the monitor's ACLs.",
    find: ({ own: { publishing }, brokers }, { seconds }) => {
      if (publishing === null || publishing.stalledMs < seconds * 1000) return []
      // BrokersUnreachable reports a cluster that has no broker yet.
      const isExcused = brokers?.brokers.length === 0
      return [{ summary: `The monitor cannot write to its topics: ${publishing.reason}`, isExcused }]
    },
  }),
  rule({
    name: 'MonitorDegraded',
    when: 'the monitor cannot save its state, use alerts.json or a secret, read the metrics of a live broker, or list the groups, or its topics have too few replicas',
    severity: 'warning',
    forSeconds: 15,
    causes: ['kafka', 'zookeeper'],
    impact: null,
    silencedBy: 'own process',
    advice:
      'The monitor keeps alerting with the settings and the state that it has in memory. Its log has the details.',
    find: ({ own }) => Object.entries(own.problems).map(([part, summary]) => ({ labels: { part }, summary })),
  }),
  rule({
    name: 'RaisedAlertRefused',
    when: 'the monitor has refused a record of the topic `alerts-raised` within the last `seconds` seconds',
    severity: 'warning',
    thresholds: { seconds: 300 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'An alert of one of your programs has reached nobody. Correct the record, give the alert a name that no rule has, or use labels with fewer values. docs/guides/analysing.md has the format and the limits.',
    find: ({ raised: { refusal }, nowMs }, { seconds }) =>
      refusal === null || nowMs - refusal.atMs > seconds * 1000
        ? []
        : [{ summary: `The alert of a program was refused: ${refusal.reason}` }],
  }),
  rule({
    name: 'NotificationRefused',
    when: 'a receiver has rejected a notification: an HTTP status of 3xx or 4xx other than 408 and 429, or SMTP 5xx',
    severity: 'critical',
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'These alerts do not reach that receiver. Look for a token or address that is no longer valid, and correct it in alerts.json. Alerts that still fire are retried at least every 5 minutes.',
    find: ({ own }) =>
      Object.entries(own.receivers).flatMap(([receiver, { refused, reason }]) => {
        const summary = `${receiver} refuses ${refused === 1 ? 'an alert' : `${refused} alerts`}: ${reason}`
        return refused === 0 ? [] : { labels: { receiver }, summary, value: refused }
      }),
  }),
  rule({
    name: 'ReceiverAway',
    when: 'a receiver with undelivered notifications does not respond, or returns a retriable error',
    severity: 'critical',
    forSeconds: 300,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Alerts are queued until it responds. Check the service and the network between it and the monitor.',
    find: ({ own }) =>
      Object.entries(own.receivers).flatMap(([receiver, { isUnreachable, reason }]) => {
        const summary = `${receiver} is not accepting alerts: ${reason}`
        return isUnreachable ? { labels: { receiver }, summary, value: 1 } : []
      }),
  }),
]
