/**
 * Keeps the logs of a reverted directory (`generations.ts`) from leading while another replica may have more.
 *
 * The broker registers as one that may lack records, so the controller removes it from every ISR that has another
 * member or an eligible replica. Where it is the last member, it refuses to lead until the controller has compared
 * the replicas (`controller/leader-choice.ts`). Apache's controllers compare nothing, so under them
 * it leads at once.
 *
 * Invariants, which make the doubt outlast restarts:
 * - A directory's generation is not raised while any of its logs is in doubt and assigned to this broker.
 * - A log that is set aside stays in doubt, because an undelete may open it again. It must not make the rest of its
 *   directory count as a snapshot, so the generation is raised, and the generation's file lists the log.
 */
import type { LogDirectory } from '@vivarium/log-storage'
import { background, type Clock, type Disk, type Log, type Random, type Timer } from '@vivarium/platform'
import { within } from '@vivarium/platform/internal/base'
import type { BackgroundTasks } from '../background-tasks.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { ZooKeeperSession } from '../metadata/zookeeper-session.ts'
import type { ReplicaRole } from './control-requests.ts'
import { Generations, halfStep, halfStepIntervalMs, wholeStep } from './generations.ts'

/** How long a shutdown waits for the disks and for ZooKeeper to store the last generation. */
const shutdownTimeoutMs = 1_000

/** The two ways to end the outage of a partition whose last in-sync replica is outdated. */
export const outdatedLogFix =
  'Fix: start all its replicas. If it stays offline, mount the newest volume and restart the broker, or run kafka-leader-election.sh --election-type unclean --all-topic-partitions, which prefers the replica with the most records'

interface LogIdentity {
  readonly topic: string
  readonly topicId: string | null
  readonly partition: number
}

interface OutdatedLogsHost {
  readonly id: number
  readonly zookeeper: ZooKeeperSession
  readonly features: { surveysReplicas(controllerId: number): Promise<boolean> }
  readonly metadata: Pick<MetadataCache, 'liveBrokers' | 'isAlive' | 'onUpdate'>
  readonly tasks: BackgroundTasks
  readonly clock: Clock
  readonly disk: Disk
  readonly random: Random
}

export class OutdatedLogs {
  readonly #broker: OutdatedLogsHost
  readonly #log: Log
  readonly #generations: Generations
  #directories: readonly LogDirectory[] = []
  /** The names of the logs in doubt that hold back a generation, by the path of their directory. No set is empty. */
  readonly #inDoubt = new Map<string, Set<string>>()
  #isRegistered = () => false
  #timer: Timer | null = null

  constructor(broker: OutdatedLogsHost, log: Log) {
    this.#broker = broker
    this.#log = log
    this.#generations = new Generations(broker, log)
  }

  /** Call this before the broker registers. Returns the paths of the outdated directories. */
  async find(directories: readonly LogDirectory[]): Promise<string[]> {
    this.#directories = directories
    const outdated = await this.#generations.findOutdated(this.#workingFolders)
    for (const directory of directories.filter(({ path }) => outdated.includes(path))) {
      this.#log.warn(
        `${directory.path} is older than it was when this broker last ran, as after the restore of a snapshot: its logs may lack records`,
      )
      // A kept log is in doubt too, because its topic may have been undeleted since the snapshot.
      const logs = logsOf(directory)
      for (const log of logs) this.#generations.inDoubt.add(keyOf(log))
      const names = new Set(logs.map(({ topic, partition }) => `${topic}-${partition}`))
      if (names.size > 0) this.#inDoubt.set(directory.path, names)
    }
    const { inDoubt } = this.#generations
    const existing = new Set(directories.flatMap(logsOf).map(keyOf))
    for (const key of inDoubt.difference(existing)) inDoubt.delete(key)
    return outdated
  }

  get #workingFolders(): string[] {
    return this.#directories.filter(({ failure }) => failure === null).map(({ path }) => path)
  }

  /** Call this when the broker has registered. */
  start(isRegistered: () => boolean): void {
    this.#isRegistered = isRegistered
    this.#raiseInBackground()
    this.#raiseWhenBrokersLeave()
    this.#timer = this.#broker.tasks.every(
      'Raising the generations of the log directories',
      halfStepIntervalMs,
      () => this.#raise(halfStep),
    )
  }

  /** A broker that has left misses the next records, so it could not reveal that this one has lost them. */
  #raiseWhenBrokersLeave(): void {
    const { metadata } = this.#broker
    let live = metadata.liveBrokers()
    metadata.onUpdate(() => {
      if (live.some(({ id }) => !metadata.isAlive(id))) this.#raiseInBackground()
      live = metadata.liveBrokers()
    })
  }

  /** Call this at a graceful shutdown, when the broker no longer leads. */
  async shutDown(): Promise<void> {
    const { zookeeper, clock } = this.#broker
    if (zookeeper.isConnected) await within(clock, shutdownTimeoutMs, this.#raise(wholeStep))
  }

  stop(): void {
    this.#timer?.cancel()
    this.#isRegistered = () => false
  }

  async #raise(step: number): Promise<void> {
    const folders = this.#workingFolders.filter(path => !this.#inDoubt.has(path))
    if (this.#isRegistered()) await this.#generations.raise(folders, step)
  }

  #raiseInBackground(): void {
    background(this.#raise(wholeStep), error =>
      this.#log.error('Could not raise the generations of the log directories', error),
    )
  }

  has(log: LogIdentity): boolean {
    if (this.#generations.inDoubt.has(keyOf(log))) return true
    const name = `${log.topic}-${log.partition}`
    return this.#inDoubt.size > 0 && this.#inDoubt.values().some(names => names.has(name))
  }

  /** Call this for each role. Resolves to whether the replica's log was in doubt, and still is. */
  async staysInDoubt(role: ReplicaRole): Promise<boolean> {
    const { topic, topicId, index, state, isNew, controllerId } = role
    if (!this.has({ topic, topicId, partition: index })) return false
    const { id, features } = this.#broker
    const name = `${topic}-${index}`
    const isInSync = state.isr.includes(id) && this.#directories.some(each => hasLogFor(role, each))
    // A replica outside the ISR gets back in only by catching up, or through an unclean election.
    const isAtStake = isInSync && state.replicas.length > 1 && !isNew
    if (isAtStake && (await features.surveysReplicas(controllerId))) {
      if (state.leader === id || state.leader === -1)
        this.#log.warn(
          `[Broker id=${id}] does not lead ${name}, because its log is from an older snapshot. The partition stays offline while another replica has more records or is down. ${outdatedLogFix}`,
        )
      return true
    }
    if (isInSync && (state.leader === id || state.leader === -1))
      this.#log.warn(
        `[Broker id=${id}] leads ${name} with a log from an older snapshot: any later records are lost`,
      )
    this.#generations.inDoubt.delete(keyOf({ topicId, partition: index }))
    this.release([name])
    return false
  }

  /** Releases all logs except these, because the others have been set aside. */
  keepOnly(assigned: ReadonlySet<string>): void {
    for (const names of [...this.#inDoubt.values()]) this.release(names.difference(assigned))
  }

  /** Stops these logs from holding back the generations of their directories. */
  release(logNames: Iterable<string>): void {
    for (const [path, names] of this.#inDoubt) {
      for (const name of logNames) names.delete(name)
      if (names.size > 0) continue
      this.#inDoubt.delete(path)
      this.#raiseInBackground()
    }
  }
}

function logsOf(directory: LogDirectory): LogIdentity[] {
  return [...directory.partitions(), ...directory.kept.all]
}

/** The key has the topic's id, because another topic may take the name of a deleted one. */
function keyOf({ topicId, partition }: Omit<LogIdentity, 'topic'>): string {
  return `${topicId}:${partition}`
}

/** Whether a directory has the replica's log, or a kept log that the role would open again. */
function hasLogFor({ topic, topicId, index }: ReplicaRole, directory: LogDirectory): boolean {
  const kept = directory.kept.of(topic, index)
  return (
    directory.get(topic, index) !== null || kept.some(log => log.topicId === topicId && !log.isSuperseded)
  )
}
