import { once } from 'node:events'
import { chmodSync, existsSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { styleText } from 'node:util'
import { adminSecurity } from '@vivarium/broker/protected-cluster'
import { background, sleep } from '@vivarium/platform'
import { bypassProxy } from '@vivarium/platform/internal'
import { counted } from '@vivarium/platform/internal/base'
import { nodeClock, onStopSignal } from '@vivarium/platform/node'
import { dashboardPage, typed } from '../../installation.ts'
import type { CommandIo } from '../../io.ts'
import { type ClusterFile, ClusterRecord } from '../../local-cluster/cluster-file.ts'
import type { Output } from '../../tool/output.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import { writeIfNew } from '../../write-whole.ts'
import { readBaseConfigs } from './base-configs.ts'
import { checkFiles } from './check-files.ts'
import { claimDirectory } from './claim.ts'
import { roomCheck } from './disk-room.ts'
import { awaitFormerRun } from './former-run.ts'
import { lastError } from './last-error.ts'
import { lateServers } from './late-servers.ts'
import { planCluster } from './plan/cluster.ts'
import { metricsPortDistance, type Plan, type PlannedProcess, type UpOptions } from './plan/planned.ts'
import { peopleFile } from './plan/watchers.ts'
import { portProblem, sparePort } from './ports.ts'
import { isReady, type OwnAccess, stoppingProgress, undrain } from './probe.ts'
import { chosenProtection, ownCertificates } from './protection.ts'
import { onRequest } from './requests.ts'
import { dataFlag } from './running-cluster.ts'
import { brokersWithData, chosenSize, forgetLeftOutBrokers, lastBrokerCount } from './size.ts'
import { type StopOptions, stoppedMessage } from './stopping.ts'
import { Supervisor } from './supervisor.ts'
import { readUpOptions, upSpec } from './up-options.ts'
import { addressTable, missingPage, threeThings } from './welcome.ts'

/** A stopping process that makes no progress for this time is killed. */
const stopTimeoutMs = 60_000

/** Starts a cluster, restarts crashed processes, and shuts down gracefully on Ctrl-C. */
export const run = tool(upSpec, async (given, io, out) => {
  const {
    options: chosen,
    size: givenSize,
    configDirectory,
    isSecure,
    needsRegistry,
    ...delays
  } = readUpOptions(given)
  bypassProxy(chosen.host)
  const base = readBaseConfigs(configDirectory, text => io.stderr.write(`${text}\n`))
  await claimDirectory(chosen.dataDirectory)
  await awaitFormerRun(chosen.dataDirectory, text => io.stderr.write(`${text}\n`))
  const asksForNames = existsSync(peopleFile(chosen))
  const isFirstStart = !existsSync(join(chosen.dataDirectory, 'broker-0'))
  const size = chosenSize(chosen.dataDirectory, givenSize)
  const lastBrokers = lastBrokerCount(chosen.dataDirectory) ?? size.brokers
  const returning = brokersWithData(chosen.dataDirectory).filter(id => id >= lastBrokers && id < size.brokers)
  const wanted = {
    ...chosen,
    ...size,
    asksForNames,
    isFirstStart,
    ...(await chosenProtection(chosen, isSecure)),
  }
  const problemOf = async (options: UpOptions) => {
    const problem = await portProblem(options.host, planCluster(options, base).processes)
    return problem === null ? null : new ToolError(problem)
  }
  let options = wanted
  const problem = await problemOf(wanted)
  if (problem !== null) {
    // Commands from before there was a registry may leave it no port.
    options = { ...wanted, withRegistry: false }
    if (needsRegistry || !wanted.withRegistry || (await problemOf(options)) !== null) throw problem
    io.stderr.write(`No schema registry is started. ${problem.message}\n`)
  }
  const monitorPort = await sparePort(
    options.host,
    options.dashboardPort + metricsPortDistance,
    planCluster(options, base).processes,
  )
  const plan = planCluster({ ...options, monitorPort }, base)
  const late = lateServers(plan, options.dataDirectory)
  await checkFiles(plan.processes, plan.files)
  writeFiles(plan)
  forgetLeftOutBrokers(options.dataDirectory, size)
  if (options.protection !== null) hideFromOthers(plan, options)
  const missing = options.withDashboard && dashboardPage !== null ? missingPage(dashboardPage) : null
  if (missing !== null) io.stderr.write(`${missing}\n`)
  return supervise(plan, options, { ...delays, late, returning }, io, out)
})

async function supervise(
  plan: Plan,
  options: UpOptions,
  {
    restartDelayMs,
    readyTimeoutMs,
    late,
    returning,
  }: { restartDelayMs: number; readyTimeoutMs: number; late: string[]; returning: number[] },
  io: CommandIo,
  out: Output,
): Promise<number> {
  // Ignore write errors, because the cluster must keep running even if its output goes to a file on a full
  // disk, or to a program that has exited.
  for (const stream of [io.stdout, io.stderr]) stream.removeAllListeners('error').on('error', () => {})
  const say = (text: string) => io.stderr.write(`${text}\n`)
  const paint = (style: 'red' | 'green' | 'yellow' | 'bold' | 'dim', text: string) =>
    io.isTty ? styleText(style, text) : text
  const access = accessOf(options)
  const startedAt = new Date()
  const startedMs = performance.now()
  const ready = new Set<string>()

  const checkRoom = roomCheck(options.dataDirectory, (text, isGood) =>
    say(paint(isGood ? 'green' : 'red', `${clockTime()} ${text}`)),
  )
  const record = new ClusterRecord(options.dataDirectory, (): ClusterFile => {
    const pids = supervisor.pids()
    return {
      supervisorPid: process.pid,
      startedAt: startedAt.toISOString(),
      isProtected: options.protection !== null,
      processes: plan.processes.map(({ name, role, address, logFile }) => ({
        name,
        role,
        pid: pids[name] ?? null,
        address,
        logFile,
      })),
    }
  })
  const supervisor: Supervisor = new Supervisor(
    plan.processes,
    {
      started: (p, pid) => {
        record.write()
        if (ready.has(p.name))
          say(paint('green', `${clockTime()} ${p.name} has been restarted (process ${pid})`))
      },
      exited: (p, how, restartInMs) => {
        record.write()
        const next =
          restartInMs === null
            ? `not restarting it. To start it: ${typed.vivarium} restart ${p.name}${dataFlag(options.dataDirectory)}`
            : `restarting it ${restartInMs === 0 ? 'now' : `in ${restartInMs / 1000} s`}`
        say(
          paint(
            restartInMs === null ? 'yellow' : 'red',
            `${clockTime()} ${p.name} exited (${how}); ${next}. Its log: ${p.logFile}`,
          ),
        )
        const reason = ready.has(p.name) ? null : lastError(p.logFile)
        if (reason !== null) say(`  ${reason}`)
        // On a full disk, the log of the process cannot contain the reason.
        checkRoom()
        // Report its next start as a restart.
        if (restartInMs !== null) ready.add(p.name)
      },
    },
    { restartDelayMs, mayRestart: checkRoom },
  )

  const stop = new AbortController()
  onStopSignal(signal => {
    // A second Ctrl-C kills all processes at once. Repeating another signal does not kill them, because
    // several programs may each send that signal, for example when the machine shuts down.
    if (stop.signal.aborted && signal === 'SIGINT') supervisor.killAll()
    stop.abort()
  })
  const stopped = once(stop.signal, 'abort')
  const servers = counted(options.servers, 'ZooKeeper server')
  say(`Starting ${servers} and ${counted(options.brokers, 'broker')} on ${options.dataDirectory} …`)
  supervisor.startAll(late)
  const stopping: StopOptions = {
    timeoutMs: stopTimeoutMs,
    progressOf: process => stoppingProgress(process, access.tls),
    onProgress: ({ name }, progress) => say(`${clockTime()} ${name}: ${progress}`),
  }
  if (late.length > 0) {
    say(`${late.join(', ')} will start when the other ZooKeeper servers have the cluster’s data.`)
    const processes = plan.processes.filter(({ name, role }) => role === 'server' && !late.includes(name))
    const startLate = async () => {
      await allReady({ ...plan, processes }, access, Number.POSITIVE_INFINITY, stop.signal)
      if (!stop.signal.aborted) for (const name of late) await supervisor.restart(name, stopping)
    }
    background(startLate(), error => say(error.message))
  }
  if (returning.length > 0) {
    // These brokers were drained before they were left out, and would otherwise stay empty.
    const processes = plan.processes.filter(({ role }) => role === 'broker')
    const readmit = async () => {
      await allReady({ ...plan, processes }, access, Number.POSITIVE_INFINITY, stop.signal)
      if (!stop.signal.aborted) await undrain(processes[0]!.address!, access.brokers, returning)
    }
    const fix = `Fix: run ${typed.vivarium} drain ${returning.join(' ')} --undo`
    background(readmit(), error => say(`The added brokers may still be drained: ${error.message}. ${fix}`))
  }
  const endRequests = onRequest(options.dataDirectory, {
    restart: name => background(supervisor.restart(name, stopping), error => say(error.message)),
    stop: () => stop.abort(),
  })

  const outcome = await Promise.race([
    allReady(plan, access, readyTimeoutMs, stop.signal).then(missing =>
      missing.length === 0 ? 'ready' : missing,
    ),
    stopped.then(() => 'stopped' as const),
  ])
  if (Array.isArray(outcome)) {
    say(
      paint(
        'red',
        `Not ready after ${readyTimeoutMs / 1000} s: ${outcome.join(', ')}. Their logs: ${join(options.dataDirectory, 'logs')}`,
      ),
    )
  } else if (outcome === 'ready') {
    for (const p of plan.processes) ready.add(p.name)
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    const processes = plan.processes.map(({ name, address, logFile }) => ({ name, address, logFile }))
    out.event(
      { ready: true, processes },
      `${addressTable(plan, options, supervisor.pids(), io)}${paint('bold', `Ready after ${seconds} s.`)} ${threeThings(plan, options)}`,
    )
  }
  await stopped
  endRequests()
  say(
    '\nShutting down gracefully: dashboard, monitor, registry, brokers, ensemble … (press Ctrl-C again to kill them)',
  )
  const killed = await supervisor.stopAll({
    ...stopping,
    onProgress: (process, progress) => {
      stopping.onProgress(process, progress)
      record.write({ stopping: `${process.name}: ${progress}` })
    },
  })
  record.remove()
  say(stoppedMessage(killed))
  return 0
}

/**
 * Waits until all processes are ready, or until the cluster is stopped. Returns the names of the processes
 * that are still not ready after `timeoutMs`.
 */
async function allReady(
  plan: Plan,
  access: OwnAccess,
  timeoutMs: number,
  stop: AbortSignal,
): Promise<string[]> {
  const deadline = performance.now() + timeoutMs
  const brokers = plan.processes.filter(p => p.role === 'broker').map(p => p.address!)
  let waiting: readonly PlannedProcess[] = plan.processes
  while (waiting.length > 0 && !stop.aborted && performance.now() < deadline) {
    const answers = await Promise.all(waiting.map(p => isReady(p, brokers, access)))
    waiting = waiting.filter((_, index) => !answers[index])
    if (waiting.length > 0) await sleep(nodeClock, 50, stop)
  }
  return waiting.map(p => p.name)
}

function writeFiles(plan: Plan): void {
  for (const p of plan.processes) mkdirSync(dirname(p.logFile), { recursive: true })
  // The files may contain the passwords of a protected cluster.
  for (const [path, content] of plan.files) writeIfNew(path, content, { mode: 0o600 })
}

function clockTime(): string {
  return new Date().toTimeString().slice(0, 8)
}

/** Makes the files of a protected cluster unreadable for other users of this machine. */
function hideFromOthers({ processes }: Plan, { dataDirectory }: UpOptions): void {
  const names = processes.filter(({ role }) => role !== 'dashboard').map(({ name }) => name)
  for (const name of ['config', 'logs', ...names]) {
    const folder = join(dataDirectory, name)
    mkdirSync(folder, { recursive: true })
    chmodSync(folder, 0o700)
  }
}

function accessOf({ protection: stored }: UpOptions): OwnAccess {
  if (stored === null) return { brokers: {}, tls: null }
  return { brokers: adminSecurity(stored.protection), tls: ownCertificates(stored.protection) }
}
