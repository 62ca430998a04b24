import { resolve } from 'node:path'
import { runIfLogThread, ServedLog } from '@vivarium/log-feed'
import {
  type Address,
  background,
  ConfigError,
  createLog,
  formatAddress,
  type Log,
  prometheusText,
  readJvmFlags,
  type TlsServer,
  zookeeperLayout,
} from '@vivarium/platform'
import {
  auditLayout,
  exitOnError,
  guardAgainstLostWakeups,
  jvmVariables,
  notifySystemd,
  openAppenders,
  renewCertificates,
  rotatingSink,
  runUntilSignal,
  setStartLevels,
  unsupportedVariableNotes,
  warnIfQuiet,
  watchOpenFiles,
} from '@vivarium/platform/internal'
import { bugsMetric, logBugsTo, reportIfBug } from '@vivarium/platform/internal/base'
import {
  fileSink,
  nodeClock,
  nodeDisk,
  nodeNetwork,
  nodeRandom,
  type OperatorPages,
  type PageRequest,
  processMetrics,
  serveOperatorPages,
} from '@vivarium/platform/node'
import { adminPage, isLessProtected } from './admin/admin-pages.ts'
import { RestoreCommand } from './admin/restore-command.ts'
import { SnapshotCommand } from './admin/snapshot-command.ts'
import { auditLogger, loggersFor, monitoredLoggers } from './loggers.ts'
import { ZooKeeperServer } from './server.ts'
import { readSettings, type ServerSettings } from './settings.ts'
import type { TlsSettings } from './tls-settings.ts'

/**
 * When the whole ensemble is starting, the first member waits this long for a quorum before it reports to
 * systemd that it has started.
 */
const joinTimeoutMs = 60_000
const logCopyKey = 'vivarium.textLogCopy.enabled'

let myid = ''
const servedLog = new ServedLog('zookeeper', new URL(import.meta.url))
const layout = zookeeperLayout(() => myid)
const log = createLog({
  layout,
  sink: servedLog.tee(fileSink('-')),
  hiddenSink: servedLog.sink,
  onEvent: openAppenders(layout),
  wallMs: nodeClock.wallMs,
  name: 'QuorumPeerMain',
})
const die = exitOnError(log)

async function main(): Promise<void> {
  logBugsTo(log)
  guardAgainstLostWakeups()
  const [configFile, ...rest] = process.argv.slice(2)
  if (configFile === undefined || rest.length > 0) {
    console.error('usage: zookeeper-server-start.sh zoo.cfg')
    process.exit(2)
  }
  // Only a level that names the audit log silences it.
  log.levels.set(auditLogger, 'info')
  await setStartLevels(log, {
    server: 'zooKeeperServer',
    configFile,
    environment: process.env,
    readFile: path => nodeDisk.readFile(path),
    loggersFor,
  })
  await servedLog.open(log)
  const jvm = readJvmFlags(process.env, jvmVariables.zooKeeperServer)
  jvm.notes.push(...unsupportedVariableNotes(process.env))
  const settings = await readSettings(nodeDisk, configFile, jvm)
  servedLog.onConfigured({ isSecured: isSecured(settings) })
  if (settings.values[logCopyKey]) servedLog.keepCopy(settings.dataDir, logCopyKey, log)
  if (settings.quorum !== null) myid = String(settings.quorum.sid)
  const world = {
    clock: nodeClock,
    random: nodeRandom,
    disk: nodeDisk,
    network: nodeNetwork,
    log,
    auditLog: auditLogOf(settings),
  }
  const server = new ZooKeeperServer(settings, world, error => process.nextTick(die, error))
  const start = async () => {
    await servePages(server, settings)
    await server.start()
    disablePretenuring()
    if (!servedLog.isServed) warnIfQuiet(log, monitoredLoggers)
    await notifySystemd(() => server.view.notReadyBecause(), joinTimeoutMs, log)
  }
  const stop = (signal: string) => {
    log.info(`Stopping: ${signal}`)
    return server.stop()
  }
  await runUntilSignal({ start, stop }, die)
}

/**
 * The objects of a write live until its commit. V8 may conclude that such objects are long-lived, and allocate
 * them in the old generation from then on. Writes then cause four times as many full garbage collections.
 */
function disablePretenuring(): void {
  process.getBuiltinModule('node:v8').setFlagsFromString('--no-allocation-site-pretenuring')
}

function isSecured({ clientTls, quorumTls, memberLogins, logins }: ServerSettings): boolean {
  return [clientTls, quorumTls, memberLogins, logins.users, logins.kerberos, logins.requiredSchemes].some(
    setting => setting != null,
  )
}

/** Opens the file of the audit log, with the layout and the rotation of Apache's logback.xml. */
function auditLogOf({ values, file }: ServerSettings): Log {
  const name = values['auditlog.file']
  if (values['audit.enable'] !== 'true' || name === null) return log
  const path = resolve(process.env.ZOO_LOG_DIR ?? '', name)
  try {
    const sink = rotatingSink(path, 10, error =>
      log.error(`Audit events are lost: ${path}: ${error.message}`),
    )
    return createLog({ layout: auditLayout, sink, wallMs: nodeClock.wallMs })
  } catch (error) {
    const problem = `cannot be opened: ${(error as Error).message}`
    const fix = 'name a file in an existing directory to which this server may write'
    throw new ConfigError({ key: 'auditlog.file', value: path, where: file, problem, fix })
  }
}

/**
 * Starts the HTTP endpoints before the database is loaded, because loading may take a while. If the endpoints
 * cannot be started, the server still starts, as Apache's does.
 */
async function servePages(server: ZooKeeperServer, settings: ServerSettings): Promise<void> {
  const { values } = settings
  const ofProcess = values['metricsProvider.exportJvmInfo'] ? processMetrics() : []
  const shortages = watchOpenFiles(log)
  const pages: OperatorPages = {
    *metrics(only) {
      yield* server.view.metricsText(only)
      yield* prometheusText([...ofProcess, bugsMetric], null, only)
    },
    problems: () => [...server.view.problems(), ...shortages()],
    notReadyBecause: () => server.view.notReadyBecause(),
  }
  const setting = 'vivarium.http.allowedHosts'
  const allowedHosts = { setting, names: values[setting] }
  const serve = async (
    what: string,
    address: Address,
    served: OperatorPages,
    tls: TlsServer | null = null,
    idleMs?: number,
  ) => {
    try {
      const { port } = await serveOperatorPages({ ...address, allowedHosts }, served, tls, idleMs)
      log.info(`Started ${what} on address ${address.host}, port ${port}`)
    } catch (error) {
      reportIfBug(error)
      log.warn(`Problem starting ${what} on ${formatAddress(address)}: ${(error as Error).message}`)
    }
  }
  if (values['admin.enableServer']) {
    const address = { host: values['admin.serverAddress'], port: values['admin.serverPort'] }
    const commandUrl = values['admin.commandURL']
    const hasOnlyFigures = isLessProtected(settings)
    const snapshots = new SnapshotCommand(server, settings, { clock: nodeClock, disk: nodeDisk })
    const restores = new RestoreCommand(server, settings, nodeClock)
    const served = {
      ...pages,
      page: (path: string, request: PageRequest) =>
        snapshots.page(path, request) ?? adminPage(path, commandUrl, server.view, { hasOnlyFigures }),
      post: (path: string, request: PageRequest, body: AsyncIterable<Buffer>) =>
        restores.page(path, request, body),
    }
    const clientAuth = values['admin.needClientAuth'] ? 'required' : 'none'
    const tls =
      settings.adminTls &&
      httpTls('AdminServer', { ...settings.adminTls, clientAuth }, !values['admin.forceHttps'])
    await serve('AdminServer', address, served, tls, values['admin.idleTimeout'])
  }
  for (const { port, tls, admitsPlain } of settings.metricsPorts ?? []) {
    const address = { host: values['metricsProvider.httpHost'], port }
    await serve(
      'the Prometheus endpoint',
      address,
      pages,
      tls && httpTls('The Prometheus endpoint', tls, admitsPlain),
    )
  }
}

function httpTls(
  what: string,
  { identity, clientAuth, reload }: TlsSettings,
  admitsPlain: boolean,
): TlsServer {
  const tls: TlsServer = {
    ...identity,
    clientAuth,
    admitsPlain,
    onRefused: (host, problem) => log.debug(`${what} refused the connection of /${host}: ${problem}`),
  }
  if (reload !== undefined) renewCertificates({ clock: nodeClock, log }, tls, reload)
  return tls
}

if (!runIfLogThread()) background(main(), die)
