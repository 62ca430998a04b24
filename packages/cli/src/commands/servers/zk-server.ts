// Implements ZooKeeper's zkServer.sh. Init scripts, health checks and tutorials depend on that script's
// messages, exit codes and pid file. This command keeps the pid file where Apache's script does, and so can
// also stop a server that Apache's script has started.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { decodeText, type Property, parseProperties } from '@vivarium/platform'
import { isWindows, resolveDataDirectory } from '@vivarium/platform/internal'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { nodeNetwork } from '@vivarium/platform/node'
import type { CommandIo } from '../../io.ts'
import { commandLineOf } from '../../process-list.ts'
import { UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import { version } from '../../version.ts'
import { zooKeeperAccess } from '../../zookeeper-access.ts'
import { type ClientPort, clientPortLine, clientPortOf } from '../../zookeeper-client-port.ts'
import { lastError } from '../up/last-error.ts'
import { serverMode } from '../up/probe.ts'
import { prepareLogDirectory } from './log-files.ts'
import { runInBackground, runInForeground } from './run-server.ts'
import { type ZkEnvironment, zkEnvironment } from './zk-server-environment.ts'

const spec = {
  name: 'zkServer',
  about: 'Start, stop or check one ZooKeeper server.',
  words: 'start | start-foreground | stop | restart | status | version  [<file>]',
  options: {
    config: { argument: '<directory>', about: 'The directory of zoo.cfg. Default: ZOOCFGDIR, or conf.' },
  },
  examples: ['zkServer.sh start', 'zkServer.sh status', 'zkServer.sh --config /etc/zookeeper stop zoo2.cfg'],
  notes:
    'The file is a name in the configuration directory, or a path. A server in the background appends its log to a file in ZOO_LOG_DIR (default: logs). zookeeper-env.sh and java.env in the configuration directory may set that variable, ZOOPIDFILE and SERVER_JVMFLAGS.',
} as const

/** One server, as its configuration file and the environment describe it. */
interface Instance extends ZkEnvironment {
  pidFile: string
  clientPort: ClientPort | null
  settings: ReadonlyMap<string, Property>
}

type Action = (instance: Instance, out: Output, io: CommandIo) => Promise<number>

const actions: Readonly<Record<string, Action>> = {
  start,
  'start-foreground': startInForeground,
  stop,
  status,
  restart: async (instance, out, io) => {
    await stop(instance, out)
    return start(instance, out, io)
  },
}

const pollMs = 50
/**
 * The server must stay alive for this long before its start is reported as successful, as in Apache's
 * zkServer.sh.
 */
const minStartMs = 1_000
/**
 * The maximum time to wait for the client port to open. A server that is still running after this time is
 * reported as started, because it may be loading a large snapshot.
 */
const maxStartMs = 30_000
const maxStopMs = 120_000

export const run = tool(spec, async (options, io, out) => {
  const [action = '', file, ...more] = options.words
  if (action === 'version') return out.result({ version }, `Vivarium ${version} (ZooKeeper 3.9)\n`)
  if (action === 'print-cmd')
    throw new UsageError('print-cmd is not supported, because there is no Java command. Use start-foreground')
  if (!Object.hasOwn(actions, action) || more.length > 0)
    throw new UsageError(`Usage: zkServer.sh [--config <directory>] ${spec.words}`)
  const environment = zkEnvironment(options.filled('config'), file)
  io.stderr.write(`Using config: ${environment.configFile}\n`)
  return actions[action]!(readInstance(environment), out, io)
})

/**
 * Reads only the settings that this command needs, so that a mistake in another setting does not prevent a
 * stop.
 */
function readInstance(environment: ZkEnvironment): Instance {
  const { configFile, configDirectory, env } = environment
  if (readIfPresent(configFile) === null) {
    const sample = join(configDirectory, 'zoo_sample.cfg')
    const fix = existsSync(sample)
      ? `copy ${sample} to that name`
      : 'name the directory of zoo.cfg with --config'
    throw new ToolError(`${configFile} does not exist. Fix: ${fix}`)
  }
  const settings = parseProperties(readFileSync(configFile), configFile)
  const given = settings.get('dataDir')?.value.trim()
  if (!given) throw new ToolError(`${configFile} has no dataDir. Fix: add dataDir=/some/directory`)
  const dataDir = resolveDataDirectory(given, configFile)
  const id = readIfPresent(join(dataDir, 'myid'))?.trim() ?? null
  return {
    ...environment,
    settings,
    pidFile: resolve(env.ZOOPIDFILE || join(dataDir, 'zookeeper_server.pid')),
    clientPort: clientPortOf(settings, id, path => readIfPresent(resolve(dirname(configFile), path))),
  }
}

async function start(instance: Instance, out: Output, io: CommandIo): Promise<number> {
  const { configFile, logFiles, pidFile, clientPort, env } = instance
  const running = runningPid(pidFile)
  if (running !== null) {
    out.result(
      { started: false, pid: running },
      `Starting zookeeper ... already running as process ${running}.\n`,
    )
    return 1
  }
  const fail = (reason: string) => {
    out.result({ started: false, reason }, 'Starting zookeeper ... FAILED TO START\n')
    io.stderr.write(`${reason}\n`)
    return 1
  }
  // Fail if another program already listens on the client port. Otherwise, this command would later take the
  // open port as a sign that this server has started.
  if (clientPort !== null && (await isListening(clientPort)))
    return fail(
      `Another program listens at ${clientPort.host}:${clientPort.port}. Fix: stop it, or choose another client port in ${configFile}`,
    )
  prepareFiles(instance, io)
  // Create the pid file before starting the server. If writing the file failed only after the start, the
  // server would be running, and this command could never stop it.
  writePidFile(pidFile, '')
  const child = runInBackground('zookeeper-server', [configFile], logFiles, env)
  writePidFile(pidFile, `${child.pid}`)

  const startedMs = performance.now()
  while (child.exitCode === null && child.signalCode === null) {
    const elapsedMs = performance.now() - startedMs
    const isUp = elapsedMs >= minStartMs && (clientPort === null || (await isListening(clientPort)))
    if (isUp || elapsedMs >= maxStartMs) {
      out.result({ started: true, pid: child.pid, log: logFiles.console }, 'Starting zookeeper ... STARTED\n')
      if (clientPort === null)
        io.stderr.write(`WARNING: The server has no client port. Fix: add clientPort=2181 to ${configFile}\n`)
      if (!isUp) io.stderr.write(`The server does not listen for clients yet. Its log: ${logFiles.console}\n`)
      return 0
    }
    await sleep(pollMs)
  }
  rmSync(pidFile, { force: true })
  return fail(
    `${lastError(logFiles.console) ?? 'The server has exited.'}\nThe whole log: ${logFiles.console}`,
  )
}

function startInForeground(instance: Instance, _: Output, io: CommandIo): Promise<number> {
  const { configFile, logFiles, env, settings } = instance
  if (logFiles.appenders.length > 0 || settings.has('auditlog.file')) prepareFiles(instance, io)
  return runInForeground('zookeeper-server', [configFile], logFiles.appenders, env)
}

/**
 * Stops the server and waits until it has exited, so that an immediate restart finds the ports and the data
 * directory free.
 */
async function stop({ pidFile }: Instance, out: Output): Promise<number> {
  if (isWindows)
    throw new ToolError(
      'Windows has no signal that stops a server gracefully. Fix: run it with start-foreground, and press Ctrl-C',
    )
  const pid = runningPid(pidFile)
  if (pid === null) {
    const reason = existsSync(pidFile)
      ? `the process in ${pidFile} is not a running server`
      : `could not find file ${pidFile}`
    rmSync(pidFile, { force: true })
    out.result({ stopped: null }, `Stopping zookeeper ... no zookeeper to stop (${reason})\n`)
    return 0
  }
  try {
    process.kill(pid, 'SIGTERM')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EPERM')
      throw new ToolError(`Process ${pid} belongs to another user. Fix: run this command as that user`)
    // ESRCH: the server has exited in the meantime.
    if (code !== 'ESRCH') throw error
  }
  const deadlineMs = performance.now() + maxStopMs
  while (isServer(pid)) {
    if (performance.now() > deadlineMs)
      throw new ToolError(
        `Process ${pid} has not exited within ${maxStopMs / 1000} s. Fix: see its log for the reason, or run kill -9 ${pid}`,
      )
    await sleep(pollMs)
  }
  rmSync(pidFile, { force: true })
  out.result({ stopped: pid }, 'Stopping zookeeper ... STOPPED\n')
  return 0
}

async function status({ clientPort, env }: Instance, out: Output, io: CommandIo): Promise<number> {
  if (clientPort === null)
    throw new ToolError('Unable to find either secure or unsecure client port in any configs. Terminating.')
  out.text(`${clientPortLine(clientPort)}\n`)
  const tls = clientPort.isSecure ? (await zooKeeperAccess(null, env)).tls : null
  let reason: string
  try {
    const mode = await serverMode(clientPort, tls)
    if (mode !== null) {
      out.result({ ...clientPort, mode }, `Mode: ${mode}\n`)
      return 0
    }
    reason = notServing
  } catch (error) {
    reportIfBug(error)
    reason = (error as Error).message
  }
  if (clientPort.isSecure && tls === null) reason = needsTls
  out.result({ ...clientPort, mode: null }, 'Error contacting service. It is probably not running.\n')
  io.stderr.write(`${reason}\n`)
  return 1
}

const notServing =
  'The server runs, but does not serve clients: it is starting, or its ensemble has no quorum.'
const needsTls =
  'The server takes only TLS connections. Fix: put -Dzookeeper.client.secure=true and the key stores of a client into CLIENT_JVMFLAGS'

function prepareFiles({ logDirectory, logFiles, configDirectory }: Instance, io: CommandIo): void {
  const paths = [logFiles.console, ...logFiles.appenders.map(({ path }) => path)]
  prepareLogDirectory(logDirectory, paths, 'ZOO_LOG_DIR')
  // Warn that the appenders of logback and log4j are ignored. They may name other log files, and a log shipper
  // that follows those files would receive no more lines.
  for (const name of ['logback.xml', 'log4j.properties'])
    if (existsSync(join(configDirectory, name)))
      io.stderr.write(
        `WARNING: ${name} sets only the log levels of this server. Its log is in ${paths.join(' and ')}; ZOO_LOG_DIR and ZOO_LOG_FILE name another file\n`,
      )
}

function writePidFile(path: string, text: string): void {
  try {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  } catch (error) {
    throw new ToolError(
      `FAILED TO WRITE PID: ${(error as Error).message}. Fix: let this user write to dataDir, or set ZOOPIDFILE`,
    )
  }
}

/**
 * Returns the process id in the pid file if that process is a ZooKeeper server, and otherwise null. The check
 * is needed because the pid file remains after a crash or a reboot, and the system may since have given the
 * id to another program.
 */
function runningPid(pidFile: string): number | null {
  const pid = Number(readIfPresent(pidFile))
  return Number.isInteger(pid) && pid > 0 && isServer(pid) ? pid : null
}

/**
 * Whether the process is a ZooKeeper server, either Vivarium's or Apache's. The check ignores where the
 * server is installed, because an upgrade may have changed the path since the server started.
 */
function isServer(pid: number): boolean {
  return /\bzookeeper-server\b|\bQuorumPeerMain\b/.test(commandLineOf(pid) ?? '')
}

async function isListening(address: ClientPort): Promise<boolean> {
  try {
    const connection = await nodeNetwork.connect(address, { timeoutMs: 1_000 })
    connection.destroy()
    return true
  } catch {
    return false
  }
}

function readIfPresent(path: string): string | null {
  try {
    return decodeText(readFileSync(path))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw new ToolError(`Cannot read ${path}: ${(error as Error).message}`)
  }
}
