import { styleText } from 'node:util'
import type { Cluster } from '@vivarium/kafka-client'
import type { LogRecord } from '@vivarium/monitor'
import { topics } from '@vivarium/monitor/internal/client'
import { reportIfBug, splitList } from '@vivarium/platform/internal/base'
import { noteUnavailable } from '../../kafka-tools/offsets.ts'
import {
  type FoundMonitor,
  findMonitor,
  isKafkaUnavailable,
  monitorOptions,
} from '../../monitoring/find-monitor.ts'
import { askStatus, watchedNames } from '../../monitoring/monitor-state.ts'
import { resolveName } from '../../server-names.ts'
import { takesTime } from '../../tool/conventions.ts'
import { UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'
import { Progress } from '../../tool/progress.ts'
import { formatTime } from '../../tool/quantities.ts'
import { printable } from '../../tool/tables.ts'
import { type Given, ToolError, tool } from '../../tool/tool.ts'
import { untilSignal } from '../../until-signal.ts'
import { type LogQuery, type LogSource, MonitorLogs, TopicLogs } from './log-sources.ts'
import { MergedLogs } from './merged-logs.ts'

const defaultLast = 100
/** The maximum number of entries to show. It is limited because the entries are sorted in memory. */
const maxLast = 100_000

const spec = {
  name: 'vivarium logs',
  about: 'Print the logs of all ZooKeeper servers and brokers, as the monitor has collected them.',
  words: '[<process> …]',
  runsBare: true,
  defaultCluster: 'own choice',
  findsLocalCluster: true,
  endsWithReader: true,
  misuseExitCode: 2,
  options: {
    follow: { short: 'f', about: 'Keep printing new entries until Ctrl-C.' },
    server: {
      argument: '<name>',
      about: 'Show only this server or broker. Same as the positional argument.',
      isRepeatable: true,
    },
    level: { argument: '<debug|info|warn|error>', about: 'Only entries of this level or a more severe one.' },
    since: { ...takesTime, about: 'Only entries from this time on.' },
    last: {
      short: 'n',
      argument: '<count>',
      about: 'The number of newest entries.',
      default: `${defaultLast}, or ${maxLast} with --since`,
    },
    ...monitorOptions,
  },
  examples: [
    'vivarium logs --follow',
    'vivarium logs server-1 broker-2 --level warn',
    'vivarium logs --since 10m --json',
  ],
  notes:
    'While Kafka is down, the entries come from the monitor’s memory. With --json, each entry is one line.',
} as const

const levels = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL']

export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const sinceMs = options.number('since')
  const last = options.integer('last', { min: 0, max: maxLast }) ?? (sinceMs === null ? defaultLast : maxLast)
  const minRank = minRankOf(options.value('level'))
  const monitor = await findMonitor(options, io)
  const servers = await serversOf(options, monitor, out)
  const matches = ({ server, level, ts }: LogRecord) =>
    (servers.size === 0 || servers.has(server)) && rankOf(level) >= minRank && ts >= (sinceMs ?? -Infinity)

  let connected: Cluster | undefined
  await using _ = { [Symbol.asyncDispose]: async () => connected?.close() }
  noteUncollected(monitor, servers, out)
  const reading = readNewest(monitor, { matches, sinceMs, last }, cluster => (connected = cluster), out)
  const { logs, entries } = await new Progress(io).during('the logs', reading)
  out.printsEvents = true
  if (entries.length === maxLast) out.notice(`These are only the newest ${maxLast} entries.`)
  if (entries.length === 0 && !options.has('follow'))
    out.notice('The monitor has collected no such log entry.')
  await print(entries, out)
  if (!options.has('follow')) return
  using stop = untilSignal()
  for await (const more of logs.following(stop.signal)) await print(more, out)
})

function minRankOf(level: string | null): number {
  if (level === null) return 0
  const rank = levels.indexOf(level.toUpperCase().replace('WARNING', 'WARN'))
  if (rank < 0) throw new UsageError(`--level takes debug, info, warn or error, not ${level}`)
  return rank
}

/** Returns the severity rank of a log level. An unknown level counts as INFO. */
function rankOf(level: string): number {
  return levels.indexOf(levels.includes(level) ? level : 'INFO')
}

async function serversOf(
  options: Given<typeof spec>,
  monitor: FoundMonitor,
  out: Output,
): Promise<Set<string>> {
  const words = [...options.words, ...options.values('server')].flatMap(word => splitList(word))
  if (words.length === 0) return new Set()
  const names = await watchedNames(monitor, await askStatus(monitor, out))
  return new Set(words.map(word => resolveName(word, names, 'server or broker')))
}

/**
 * Reads the newest log entries from both the monitor's topics and the monitor's memory. If one of the two
 * sources is unavailable, prints a notice about what may be missing.
 */
async function readNewest(
  monitor: FoundMonitor,
  query: LogQuery,
  closeLater: (cluster: Cluster) => void,
  out: Output,
): Promise<{ logs: MergedLogs; entries: LogRecord[] }> {
  const notice = (text: string) => out.notice(text)
  const found = new Map<LogSource, LogRecord[]>()
  try {
    const cluster = await monitor.connect(topics.logs)
    closeLater(cluster)
    const source = new TopicLogs(cluster, query, notice)
    found.set(source, await source.newest())
    noteUnavailable(out, source.unavailable)
  } catch (error) {
    if (monitor.client === null || !isKafkaUnavailable(error)) throw error
    notice(
      `Kafka cannot serve the logs (${error.message}). These are the newest entries in the monitor’s memory.`,
    )
  }
  if (monitor.client !== null) {
    const source = new MonitorLogs(monitor.client, query, notice)
    try {
      found.set(source, await source.newest())
    } catch (error) {
      reportIfBug(error)
      const silent = `monitor at ${monitor.client.host} does not answer`
      if (found.size === 0) throw new ToolError(`The ${silent} either: ${(error as Error).message}`)
      notice(`Warning: the ${silent} (${(error as Error).message}), so the newest entries may be missing.`)
    }
  }
  const logs = new MergedLogs([...found.keys()])
  return { logs, entries: logs.merge([...found.values()], query.last) }
}

/**
 * Warns about servers whose logs the monitor does not collect. Otherwise the user would assume that these
 * servers have logged nothing.
 */
function noteUncollected({ config }: FoundMonitor, servers: ReadonlySet<string>, out: Output): void {
  if (config === null) return
  const names = [...config.servers, ...config.brokers]
    .filter(({ logFile, logAddress, logTopic }) => (logFile ?? logAddress ?? logTopic) === undefined)
    .map(({ name }) => name)
    .filter(name => servers.size === 0 || servers.has(name))
  if (names.length > 0)
    out.notice(
      `Warning: the monitor does not get the logs of ${names.join(', ')}. Fix: docs/guides/logs.md shows how to collect them.`,
    )
}

const colours: Readonly<Record<string, 'yellow' | 'red'>> = { WARN: 'yellow', ERROR: 'red', FATAL: 'red' }

async function print(entries: readonly LogRecord[], out: Output): Promise<void> {
  for (const entry of entries) {
    const { ts, server, level, message, stack } = entry
    const label = printable(level).padEnd(5)
    const shownLevel =
      out.isForTerminal && Object.hasOwn(colours, level) ? styleText(colours[level]!, label) : label
    // Indent continuation lines, so that part of a multi-line message cannot be mistaken for a separate log
    // entry.
    const text = (stack ? `${message}\n${stack}` : message)
      .trimEnd()
      .split(/\r?\n/)
      .map(printable)
      .join('\n    ')
    out.event(entry, `${formatTime(ts)}  ${printable(server)}  ${shownLevel}  ${text}\n`)
    await out.drained()
  }
}
