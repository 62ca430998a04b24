import { resolve } from 'node:path'
import type { Log } from '@vivarium/platform'
import { type Address, ConfigError, formatAddress, sleep } from '@vivarium/platform'
import { nodeClock } from '@vivarium/platform/node'
import { parseChannelAddress } from '../channel.ts'
import { LogFeed, type LogKind } from '../log-feed.ts'
import { openLogCopy } from './log-copy.ts'
import { openLogSpool, spoolFiles } from './log-spool.ts'
import { readMonitorSecrets, secretFix, secretNetwork, secretVariable } from './secret-network.ts'

const listenVariable = 'VIVARIUM_LOG_LISTEN'
const spoolVariable = 'VIVARIUM_LOG_SPOOL'

/**
 * How long an exiting process waits for the connected monitors to confirm that they have received its last
 * log lines.
 */
const lastLinesMs = 500
/**
 * If a process fails within this time of its start, no monitor may have connected yet. The process then
 * delays its exit by up to `startupLastLinesMs`, so that a monitor can connect and read the error.
 */
const startupMs = 15_000
const startupLastLinesMs = 3_000
const listenAgainMs = 5_000
const refusalsEveryMs = 60_000

interface ThreadData {
  logFeed: { kind: LogKind; path: string; address: Address; secrets: string[]; isDelivered: Int32Array }
}

type Notice = [level: 'info' | 'warn', message: string]

const threads = () => process.getBuiltinModule('node:worker_threads')

/**
 * Makes a server's log readable for monitors on other machines, if VIVARIUM_LOG_LISTEN is set. A separate
 * thread serves the log, so that monitors get the last lines even while the main thread hangs or is about to
 * exit.
 */
export class ServedLog {
  readonly #kind: LogKind
  readonly #program: URL
  #spool: (line: string) => void = () => {}
  #copy: ((line: string) => void) | null = null
  #serveWithoutSecret: ((isSecured: boolean) => void) | null = null

  /** `program` is run in the thread, and must call `runIfLogThread`. */
  constructor(kind: LogKind, program: URL) {
    this.#kind = kind
    this.#program = program
  }

  /** A log sink that writes only to the files that monitors read. */
  readonly sink = (line: string): void => {
    this.#spool(line)
    this.#copy?.(line)
  }

  /** Whether monitors can read the log over the network. */
  get isServed(): boolean {
    return Boolean(process.env[listenVariable])
  }

  /** Returns a log sink that writes each line both to `sink` and to the spool file that monitors read. */
  tee(sink: (line: string) => void): (line: string) => void {
    return line => {
      // Write to the spool first. If the process is killed between the two writes, monitors still get every
      // line that the ordinary log has.
      this.sink(line)
      sink(line)
    }
  }

  /**
   * Opens the spool file that monitors read. Call this method before reading the configuration. If a
   * monitoring secret is set, configuration errors then also reach the monitors.
   */
  async open(log: Log): Promise<void> {
    const { [listenVariable]: listen, [spoolVariable]: folder = 'log-spool' } = process.env
    if (!listen) return
    const address = parseChannelAddress(listen)
    if (address === null)
      throw new ConfigError({
        key: listenVariable,
        value: listen,
        problem: 'is not host:port',
        fix: 'write for example :9181',
      })
    const secrets = readMonitorSecrets()
    const path = resolve(folder, `${this.#kind}.log`)
    const onDrop = (error: Error) =>
      process.nextTick(() => log.error(`Log lines do not reach the monitors: ${path}: ${error.message}`))
    this.#spool = await openLogSpool(path, onDrop).catch((error: NodeJS.ErrnoException) => {
      // Continue without a spool if the disk is full, because the server must still be able to start.
      if (error.code === 'ENOSPC') {
        onDrop(error)
        return () => {}
      }
      const fix = 'choose a writable directory that no other server uses'
      throw new ConfigError({
        key: spoolVariable,
        value: folder,
        problem: `cannot be used: ${error.message}`,
        fix,
      })
    })
    const serve = () => this.#serve({ kind: this.#kind, path, address, secrets }, log)
    if (secrets.length > 0) return serve()
    this.#serveWithoutSecret = isSecured => {
      if (!isSecured) return serve()
      log.error(
        `This server has security enabled, so it serves its log only with a secret that the monitors share. Fix: ${secretFix}`,
      )
    }
  }

  /** From now on, also writes the log to a file for monitors on this machine. `key` has asked for that. */
  keepCopy(dataDirectory: string, key: string, log: Log): void {
    this.#copy = openLogCopy(dataDirectory, key, log)
  }

  /**
   * Call this method when the server has read its configuration. It has an effect only if no monitoring
   * secret is set. If the server has security enabled (`isSecured`), the method logs an error. Otherwise, the
   * method starts serving the log without a secret.
   */
  onConfigured({ isSecured }: { isSecured: boolean }): void {
    this.#serveWithoutSecret?.(isSecured)
  }

  #serve(feed: Omit<ThreadData['logFeed'], 'isDelivered'>, log: Log): void {
    const isDelivered = new Int32Array(new SharedArrayBuffer(4))
    const workerData: ThreadData = { logFeed: { ...feed, isDelivered } }
    const thread = new (threads().Worker)(this.#program, { workerData })
    thread.on('message', ([level, message]: Notice) => log[level](message))
    thread.on('error', error => {
      Atomics.store(isDelivered, 0, 1)
      log.error('The log is no longer served to monitors', error)
    })
    thread.unref()
    process.on('exit', code => {
      const hasFailedToStart = code !== 0 && process.uptime() * 1000 < startupMs
      thread.postMessage(hasFailedToStart ? 1 : 0)
      Atomics.wait(isDelivered, 0, 0, hasFailedToStart ? startupLastLinesMs : lastLinesMs)
    })
  }
}

/**
 * If the current thread is the worker thread of a `ServedLog`, starts serving the log and returns true.
 * Otherwise returns false.
 */
export function runIfLogThread(): boolean {
  const { workerData, parentPort } = threads()
  const data = (workerData as Partial<ThreadData> | null)?.logFeed
  if (data === undefined) return false
  const { kind, path, address, secrets, isDelivered } = data
  const notify = (...notice: Notice) => parentPort!.postMessage(notice)
  const network = secretNetwork(
    secrets,
    refusalLogger(message => notify('warn', message)),
  )
  const feed = new LogFeed(new Map([[kind, { path, files: spoolFiles }]]), { network, clock: nodeClock })
  parentPort!.on('message', async (minFollowers: number) => {
    await feed.untilDelivered(minFollowers)
    Atomics.store(isDelivered, 0, 1)
    Atomics.notify(isDelivered, 0)
  })
  const listen = async () => {
    for (let attempt = 0; ; attempt++) {
      const listener = await feed.listen(address).catch((error: Error) => error)
      if (!(listener instanceof Error)) return notify('info', servingNotice(listener.address, secrets))
      if (attempt === 0)
        notify('warn', `Cannot serve the log at ${formatAddress(address)}, retrying: ${listener.message}`)
      await sleep(nodeClock, listenAgainMs)
    }
  }
  void listen()
  return true
}

export function servingNotice(address: Address, secrets: readonly string[]): string {
  const readers =
    secrets.length > 0 ? 'monitors that know the secret' : `anybody, because ${secretVariable} is not set`
  return `Serving the log at ${formatAddress(address)} to ${readers}`
}

/** Reports clients with a wrong secret, at most once a minute. */
export function refusalLogger(warn: (message: string) => void): (host: string) => void {
  let nextMs = 0
  return host => {
    if (nodeClock.monotonicMs() < nextMs) return
    nextMs = nodeClock.monotonicMs() + refusalsEveryMs
    warn(`Refused the monitoring connection from ${host}: the client uses a different ${secretVariable}`)
  }
}
