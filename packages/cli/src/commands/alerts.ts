import { existsSync } from 'node:fs'
import type { AlertRecord } from '@vivarium/monitor'
import { severityRanks } from '@vivarium/monitor/internal/client'
import { isSilencedBy } from '@vivarium/monitor/silencing'
import type { CommandIo } from '../io.ts'
import { pairsOf } from '../monitoring/alert-words.ts'
import { findMonitor, monitorOptions, settingsFileOf } from '../monitoring/find-monitor.ts'
import { openAlerts } from '../monitoring/monitor-state.ts'
import { runMonitor } from '../monitoring/run-monitor.ts'
import { takesDuration } from '../tool/conventions.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { formatDuration } from '../tool/quantities.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium alerts',
  about: 'List or silence alerts, or send a test alert and its resolution to each receiver.',
  words: '[list|silence|unsilence|silences|test] [<rule>|<fingerprint>] [<label>=<value> …]',
  runsBare: true,
  defaultCluster: 'own choice',
  findsLocalCluster: true,
  misuseExitCode: 2,
  exitCodes: {
    1: 'the alerts cannot be read, a receiver failed the test, or no receiver would get the alert',
  },
  options: {
    ...monitorOptions,
    for: { ...takesDuration(), synonyms: ['duration'], about: 'Length of the silence.', default: '1h' },
    note: {
      argument: '<text>',
      synonyms: ['comment'],
      about: 'The reason for the silence, shown on the Alerts page.',
    },
    force: { about: 'Silence a rule of your own, or labels, although no open alert matches.' },
    alerts: { argument: '<file>', about: 'An alerts.json to test instead of the active one.' },
  },
  examples: [
    'vivarium alerts list',
    'vivarium alerts silence UnderReplicated --for 2h --note "new disks"',
    'vivarium alerts unsilence UnderReplicated',
    'vivarium alerts list --monitor /etc/vivarium/monitor.json --json',
    'vivarium alerts test --alerts /tmp/alerts.json',
    'vivarium alerts test ConsumerStuck group=billing',
  ],
  notes:
    'With the name of an alert, the test only shows the receivers that it would reach. The test needs no running cluster. It reads secrets and proxy settings from this command’s environment.',
} as const

/** A monitor whose newest sample in Kafka is older than this has stopped, or cannot write to Kafka. */
const maxSampleAgeMs = 60_000
const recentMs = 15 * 60_000
const maxResolved = 5

export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const [verb] = options.words
  const [misplaced] = verb === 'silence' ? [] : options.among(['for', 'note', 'force'])
  if (misplaced !== undefined)
    throw new UsageError(`--${misplaced} is only for: vivarium alerts silence <rule>`)
  // Loaded only here, because the table of all rules would slow down the other actions.
  if (verb === 'silence' || verb === 'unsilence' || verb === 'silences')
    return (await import('../monitoring/silence-alerts.ts'))[verb](options, io, out)
  const action = options.words.join(' ') || 'list'
  if (action === 'list') return list(options, io, out)
  if (verb === 'test') return testReceivers(options, io, out)
  throw new UsageError(`The actions are list, silence, unsilence, silences and test, not ${action}`)
})

async function list(options: Given<typeof spec>, io: CommandIo, out: Output): Promise<number> {
  if (options.has('alerts')) throw new UsageError('--alerts is only for test')
  const { alerts, resolved, silences, newestMs } = await openAlerts(await findMonitor(options, io), out)
  const nowMs = Date.now()
  const isSilenced = (alert: AlertRecord) =>
    [...silences].some(([key, { until }]) => until > nowMs && isSilencedBy(key, alert))
  const isStale = newestMs !== undefined && nowMs - newestMs > maxSampleAgeMs
  if (isStale) {
    const since = newestMs === 0 ? 'yet' : `for ${formatDuration(nowMs - newestMs)}`
    out.notice(
      `Warning: the monitor has written no sample to Kafka ${since}, so this list may be out of date.`,
    )
  } else if (alerts.length === 0) out.notice('No alert is firing or pending.')

  alerts.sort((a, b) => severityRanks[b.severity] - severityRanks[a.severity] || a.startsAt - b.startsAt)
  const rows = alerts.map(alert => {
    out.result({ ...alert, isSilenced: isSilenced(alert) }, '')
    const { severity, state, rule, startsAt, annotations } = alert
    const age = formatDuration(Math.max(0, nowMs - startsAt))
    return [severity, isSilenced(alert) ? 'silenced' : state, rule, age, annotations.summary]
  })
  if (rows.length > 0) out.text(out.table(['severity', 'state', 'rule', 'age', 'summary'], rows))
  for (const line of recentlyResolved(resolved, nowMs)) out.notice(line)
  return isStale ? 1 : 0
}

/** One line for each alert that has just ended, newest first. */
function recentlyResolved(resolved: readonly AlertRecord[], nowMs: number): string[] {
  return resolved
    .filter(({ ts }) => nowMs - ts < recentMs)
    .toSorted((a, b) => b.ts - a.ts)
    .slice(0, maxResolved)
    .map(({ rule, ts, annotations }) => {
      const age = formatDuration(Math.max(0, nowMs - ts))
      return `${rule} was resolved ${age} ago: ${annotations.summary}`
    })
}

/** Sends a test alert to each configured receiver. This works without a running cluster. */
function testReceivers(options: Given<typeof spec>, io: CommandIo, out: Output): Promise<number> {
  const [other] = options.among(['bootstrap-server', 'cluster', 'command-config'])
  if (other !== undefined)
    throw new UsageError(
      `The test reads the receivers from the monitor's settings: pass --monitor or --data, not --${other}`,
    )
  const config = settingsFileOf(options)
  if (!existsSync(config))
    throw new ToolError(
      `There is no ${config}. Fix: start the cluster once, or pass a monitor.json with --monitor`,
    )
  const alerts = options.value('alerts')
  const pairs = pairsOf(options.words.slice(1))
  if (pairs.length > 0 && pairs.filter(([key]) => key === 'name').length !== 1)
    throw new UsageError('Name one alert, as in: vivarium alerts test ConsumerStuck group=billing')
  const task = pairs.length === 0 ? ['--test-alerts'] : ['--test-routes', `${new URLSearchParams(pairs)}`]
  return runMonitor([config, ...task, ...(alerts === null ? [] : [alerts])], io, out)
}
