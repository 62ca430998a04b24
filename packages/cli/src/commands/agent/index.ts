import { statfs } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import {
  type FedLog,
  LogFeed,
  type LogFiles,
  type LogKind,
  nodeLogFiles,
  parseChannelAddress,
  readMonitorSecrets,
  refusalLogger,
  secretFix,
  secretNetwork,
  servingNotice,
  spoolFiles,
} from '@vivarium/log-feed'
import { ConfigError, createLog, kafkaLayout, type Log } from '@vivarium/platform'
import { nodeClock, onStopSignal } from '@vivarium/platform/node'
import { UsageError } from '../../tool/options.ts'
import { type Given, ToolError, tool } from '../../tool/tool.ts'
import { Journal } from './journal.ts'

const spec = {
  name: 'vivarium agent',
  about: "Serve the logs and the free disk space of this machine's Apache servers to the monitor.",
  misuseExitCode: 2,
  options: {
    'zookeeper-log': { argument: '<file>', about: 'The log file of the ZooKeeper server.' },
    'zookeeper-unit': { argument: '<unit>', about: 'The server’s systemd unit, if it logs to the journal.' },
    'broker-log': { argument: '<file>', about: 'The log file of the broker.' },
    'broker-unit': { argument: '<unit>', about: 'The server’s systemd unit, if it logs to the journal.' },
    disk: {
      argument: '<directory>',
      about: 'Report the free space of this disk. If repeated, report the fullest disk.',
      isRepeatable: true,
      default: "the log's",
    },
    listen: { argument: '<host:port>', about: "The address for the monitor's logAddress.", default: ':9181' },
    spool: {
      argument: '<directory>',
      about: 'Directory in which the agent stores journal entries.',
      default: 'log-spool',
    },
    'no-secret': { about: 'Serve the logs to anybody who can reach the port.' },
  },
  examples: [
    'vivarium agent --zookeeper-log /var/log/zookeeper/zookeeper.log --disk /var/lib/zookeeper',
    'vivarium agent --zookeeper-unit zookeeper --broker-unit kafka --spool /var/lib/vivarium/log-spool',
    'vivarium agent --broker-log /opt/kafka/logs/server.log --listen 10.0.0.7:9181',
  ],
  notes: 'The variable VIVARIUM_MONITOR_SECRET holds the secret that the agent shares with the monitors.',
} as const

const kinds: readonly LogKind[] = ['zookeeper', 'broker']

export const run = tool<keyof typeof spec.options>(spec, async (options, io) => {
  const listen = options.filled('listen') ?? spec.options.listen.default
  const address = parseChannelAddress(listen)
  if (address === null) throw new UsageError(`--listen ${listen} is not host:port or :port`)
  const secrets = secretsFor(options)
  const log = createLog({
    layout: kafkaLayout(),
    sink: line => io.stdout.write(line),
    wallMs: nodeClock.wallMs,
    name: 'Agent',
  })
  const stopping = new AbortController()
  const stopped = new Promise(end => onStopSignal(end))
  try {
    const logs = await logsFor(options, log, stopping.signal)
    const network = secretNetwork(secrets, refusalLogger(log.warn))
    const listener = await new LogFeed(logs, { network, clock: nodeClock })
      .listen(address)
      .catch((error: Error) => {
        throw new ToolError(
          `Cannot listen at ${listen}: ${error.message}. Fix: choose another address with --listen`,
        )
      })
    log.info(servingNotice(listener.address, secrets))
    await stopped
    await listener.close()
  } finally {
    stopping.abort()
  }
})

function secretsFor(options: Given<typeof spec>): string[] {
  try {
    const secrets = readMonitorSecrets()
    if (options.has('no-secret') || secrets.length > 0) return secrets
  } catch (error) {
    throw error instanceof ConfigError ? new ToolError(error.message) : error
  }
  throw new ToolError(
    `Logs can hold passwords, so the agent needs a secret. Fix: ${secretFix}; or give --no-secret`,
  )
}

async function logsFor(
  options: Given<typeof spec>,
  log: Log,
  signal: AbortSignal,
): Promise<Map<LogKind, FedLog>> {
  const disks = options.values('disk')
  await Promise.all(disks.map(path => statfs(path))).catch((error: Error) => {
    throw new UsageError(`--disk: ${error.message}`)
  })
  const logs = new Map<LogKind, FedLog>()
  for (const kind of kinds) {
    const [file, unit] = [options.filled(`${kind}-log`), options.filled(`${kind}-unit`)]
    if (file !== null && unit !== null)
      throw new UsageError(`Give only one of --${kind}-log and --${kind}-unit`)
    if (file !== null) logs.set(kind, fileLog(resolve(file), disks, log))
    if (unit === null) continue
    const path = resolve(join(options.filled('spool') ?? spec.options.spool.default, `${kind}-journal.log`))
    const journal = await Journal.open(unit, path, log, signal).catch((error: Error) => {
      throw new ToolError(
        `${path} cannot be written: ${error.message}. Fix: choose another directory with --spool`,
      )
    })
    logs.set(kind, { path, files: withDisks(spoolFiles, disks), problem: () => journal.problem })
  }
  if (logs.size === 0) throw new UsageError('Name a log file or a unit, for example with --zookeeper-log')
  return logs
}

/**
 * Describes a log file that the agent serves. A missing file is only a warning, because the agent can start
 * before the server has created the file.
 */
function fileLog(path: string, disks: readonly string[], log: Log): FedLog {
  const problem = () => (nodeLogFiles.stat!(path) === null ? `${path} does not exist on its machine` : null)
  nodeLogFiles.open(path).then(
    file => (file === null ? log.warn(`${path} does not exist yet`) : file.close()),
    (error: Error) => log.error(`${path} cannot be read: ${error.message}`),
  )
  return { path, files: withDisks(nodeLogFiles, disks), problem }
}

function withDisks(files: LogFiles, disks: readonly string[]): LogFiles {
  const fullest = async () => {
    const sizes = (await Promise.all(disks.map(files.disk))).filter(size => size !== null)
    return sizes.sort((a, b) => a.freeBytes / a.totalBytes - b.freeBytes / b.totalBytes)[0] ?? null
  }
  return disks.length === 0 ? files : { ...files, disk: fullest }
}
