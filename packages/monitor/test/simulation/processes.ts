import type { KafkaBroker } from '@vivarium/broker'
import { LogFeed, type LogFiles } from '@vivarium/log-feed'
import { createLog, type Log, type LogEvent, sleep } from '@vivarium/platform'
import type { MachineAccess, World } from '@vivarium/simulator'
import { createBroker, installBrokerSettings } from '../../../test-support/src/simulation/cluster.ts'
import { createZooKeeperServer } from '../../../test-support/src/simulation/ensemble.ts'
import { type Program, type Run, SimulatedServer } from '../../../test-support/src/simulation/server.ts'

/** A server, broker or monitor whose whole log is kept, as a text in the time zone of its machine. */
export class SimulatedProcess<T extends Program = Program> extends SimulatedServer<T> {
  readonly name: string
  isFrozen = false
  /** The UTC offset of the timestamps in its log. */
  zoneMs = 0
  log = ''
  loggedMs = 0
  /** Whether it serves its log, from a spool with one file for each start. */
  servesLog = false
  /** Offsets in `log` at which those files begin. */
  readonly starts: number[] = []
  readonly watchers = new Set<() => void>()
  #feed: LogFeed | null = null
  readonly #create: (run: Run) => Promise<T>

  constructor(name: string, host: string, world: World, create: (run: Run) => Promise<T>) {
    super(host, world)
    this.name = name
    this.#create = create
  }

  get isBroker(): boolean {
    return this.name.startsWith('broker-')
  }

  get program(): T | null {
    return this.server
  }

  protected openLog({ clock }: MachineAccess): Log {
    return createLog({
      layout: event => this.#format(event),
      sink: line => this.#append(line),
      wallMs: clock.wallMs,
    })
  }

  protected create(run: Run): Promise<T> {
    if (this.servesLog) this.#serveLog(run.access)
    return this.#create(run)
  }

  protected logExit(log: Log, error: Error): void {
    if (this.name.startsWith('monitor')) throw error
    log.error(error.message)
  }

  /** Begins a graceful shutdown, as after SIGTERM. */
  stop(): void {
    if (this.state !== 'running') return
    if (!this.isBroker) this.run!.access.log.info('Stopping: SIGTERM')
    void this.shutDown()
  }

  protected override async beforeExit(): Promise<void> {
    if (this.run !== null)
      await Promise.race([this.#feed?.untilDelivered(0), sleep(this.run.access.clock, 500)])
  }

  protected override end(): void {
    super.end()
    this.isFrozen = false
    this.watchers.clear()
  }

  freeze(): void {
    this.isFrozen = true
    this.machine.freeze()
  }

  thaw(): void {
    this.isFrozen = false
    this.machine.thaw()
  }

  warn(message: string): void {
    this.run!.access.log.warn(message)
  }

  #serveLog(access: MachineAccess): void {
    if (this.starts.at(-1) !== this.log.length) this.starts.push(this.log.length)
    const log = {
      path: String(this.starts.length - 1),
      files: { ...filesOf(() => this, this.world, access), isSpool: true },
    }
    this.#feed = new LogFeed(new Map([[this.isBroker ? 'broker' : 'zookeeper', log]]), access)
    void this.#feed.listen({ host: this.host, port: 9181 })
  }

  #format({ wallMs, level, name, message }: LogEvent): string {
    const time = new Date(wallMs + this.zoneMs).toISOString().replace('T', ' ').replace('.', ',').slice(0, -1)
    const upper = level.toUpperCase()
    // The test files are ASCII, so that offsets in the text are offsets in the file.
    const text = message.replace(/[^ -~]/g, '?')
    return this.isBroker
      ? `[${time}] ${upper} ${text} (${name})\n`
      : `${time} [myid:1] - ${upper} [main:${name}@1] - ${text}\n`
  }

  #append(line: string): void {
    this.log += line
    this.loggedMs = this.world.nowMs
    for (const onChange of this.watchers) onChange()
  }
}

export function zooKeeperServer(name: string, id: number, world: World): SimulatedProcess {
  const process = new SimulatedProcess<Program>(name, `10.0.0.${id}`, world, createZooKeeperServer)
  const members = [1, 2, 3].map(n => `server.${n}=10.0.0.${n}:2888:3888;10.0.0.${n}:2181`)
  const settings = [
    'dataDir=/data',
    'tickTime=2000',
    'initLimit=10',
    'syncLimit=5',
    'preAllocSize=4',
    '4lw.commands.whitelist=*',
  ]
  process.machine.disk.install('/zoo.cfg', [...settings, 'admin.enableServer=false', ...members].join('\n'))
  process.machine.disk.install('/data/myid', String(id))
  return process
}

/** Its timeouts are the defaults, because the time until an alert depends on them. */
export function broker(id: number, world: World, settings = {}): SimulatedProcess<KafkaBroker> {
  const host = `10.0.3.${id}`
  const process = new SimulatedProcess(`broker-${id}`, host, world, createBroker)
  installBrokerSettings(process.machine, id, host, {
    'zookeeper.connect': [1, 2, 3].map(n => `10.0.0.${n}:2181`).join(),
    'default.replication.factor': 3,
    'min.insync.replicas': 2,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
    'replica.fetch.wait.max.ms': 3_000,
    'log.index.size.max.bytes': 4_096,
    ...settings,
  })
  return process
}

/** The logs of these processes, each at the path `/<name>.log`, as a monitor with this clock sees them. */
export function logFilesOf(
  processes: readonly SimulatedProcess[],
  world: World,
  access: MachineAccess,
): LogFiles {
  return filesOf(path => processes.find(({ name }) => path === `/${name}.log`)!, world, access)
}

/** The path of a spool's file is its number. */
function filesOf(at: (path: string) => SimulatedProcess, world: World, { clock }: MachineAccess): LogFiles {
  const textOf = (path: string) => {
    const { log, starts, servesLog } = at(path)
    return servesLog ? log.slice(starts[Number(path)], starts[Number(path) + 1]) : log
  }
  const inodeOf = (path: string) => (at(path).servesLog ? path : '1')
  return {
    open: async path => ({
      inode: inodeOf(path),
      size: async () => textOf(path).length,
      read: async (into, position) =>
        into.write(textOf(path).slice(position, position + into.length), 'latin1'),
      close: async () => {},
    }),
    rotated: async path =>
      at(path)
        .starts.slice(0, -1)
        .map((_, number) => String(number)),
    stat: path => ({
      inode: inodeOf(path),
      sizeBytes: textOf(path).length,
      modifiedMs: clock.wallMs() - Math.floor(world.nowMs) + Math.floor(at(path).loggedMs),
    }),
    watch: (path, onChange) => {
      const { watchers } = at(path)
      watchers.add(onChange)
      return () => watchers.delete(onChange)
    },
    // The servers' data directories are on their own machines, so only the paths of their logs exist here.
    disk: async path =>
      at(path) === undefined
        ? null
        : { totalBytes: 100, freeBytes: at(path).machine.disk.faults.isFull ? 0 : 50 },
  }
}
