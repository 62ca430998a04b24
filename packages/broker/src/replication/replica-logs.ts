/**
 * Decides which log a replica uses, and sets aside the logs that must not be used.
 *
 * A broker that is down during a reassignment or a topic deletion never gets the request to delete its log.
 * That log is out of date: it may have records that have since been deleted. But the broker cannot simply
 * erase a log that the controller does not mention, because ZooKeeper may have lost data, and the log may be
 * the only copy. So the log is closed and set aside, and the replica's next role decides what happens:
 *
 *     next role of the replica                        usual cause                           log
 *     being added, and not in the ISR                 a reassignment back to this broker    starts empty
 *     any other role with the same topic id           an undelete, or repaired metadata     is opened again
 *     a role with another topic id                    the name was reused                   starts empty
 *
 * Invariants:
 * - Nothing here erases a log that was set aside. `extensions/undelete/stray-logs.ts` does so when that is safe.
 * - Once a replica has started empty, none of its earlier logs is opened again.
 * - A replica that the controller may elect keeps its log.
 */
import { errorCode } from '@vivarium/kafka-protocol'
import type { LogManager, PartitionLog } from '@vivarium/log-storage'
import { background, type Log } from '@vivarium/platform'
import { onlyIfBug } from '@vivarium/platform/internal/base'
import type { BlockedReplicas } from '../disk-space/blocked-replicas.ts'
import type { ReplicaRole } from './control-requests.ts'

export class ReplicaLogs {
  readonly #brokerId: number
  readonly #logs: LogManager
  readonly #log: Log
  /** The unassigned logs whose disks have had no space for setting them aside. */
  #postponed: PartitionLog[] = []

  constructor(brokerId: number, logs: LogManager, log: Log) {
    this.#brokerId = brokerId
    this.#logs = logs
    this.#log = log
  }

  /**
   * Sets aside the logs of all partitions that are not in `assigned`: closes each log, and keeps its files in
   * a directory with the suffix `-stray`.
   */
  async setAsideUnassigned(assigned: ReadonlySet<string>, blocked: BlockedReplicas): Promise<void> {
    const unassigned = [...this.#logs.logs()].filter(({ name }) => !assigned.has(name))
    this.#postponed = unassigned.filter(log => log.topicId !== null && !canBeKept(log))
    if (unassigned.length === 0) return
    const names = unassigned
      .slice(0, 20)
      .map(({ name }) => name)
      .join(', ')
    this.#log.warn(
      `[Broker id=${this.#brokerId}] has logs of partitions that it does not serve: ${names}${unassigned.length > 20 ? ', …' : ''}`,
    )
    for (const log of unassigned.filter(canBeKept)) await this.#keepUnassigned(log, blocked)
  }

  get hasPostponed(): boolean {
    return this.#postponed.some(canBeKept)
  }

  /** Sets aside the postponed logs that have space now, unless they have been used or removed meanwhile. */
  async setAsidePostponed(hasRole: (log: PartitionLog) => boolean, blocked: BlockedReplicas): Promise<void> {
    const due = this.#postponed.filter(canBeKept)
    this.#postponed = this.#postponed.filter(log => !canBeKept(log))
    for (const log of due)
      if (log.isOpen && !hasRole(log) && !blocked.has(log.name)) await this.#keepUnassigned(log, blocked)
  }

  async #keepUnassigned(log: PartitionLog, blocked: BlockedReplicas): Promise<void> {
    await blocked
      .run(log.name, () => this.#logs.keep(log, { reason: 'unassigned' }))
      .catch(error => this.#log.error(`Could not set ${log.name} aside`, error))
  }

  /**
   * Sets aside the log of a deleted topic, so that the topic can be undeleted. If that fails, the caller
   * deletes the log.
   */
  async keepForUndelete(log: PartitionLog, { isUnconfirmed }: { isUnconfirmed: boolean }): Promise<void> {
    if (log.reserve?.isFull) return this.#log.warn(`${log.name} is not kept: its disk is full`)
    await this.#logs.keep(log, { reason: 'deleted', isUnconfirmed }).then(
      () =>
        this.#log.info(
          `[Broker id=${this.#brokerId}] Keeping the files of ${log.name} for vivarium undelete`,
        ),
      error => this.#log.warn(`${log.name} is not kept: ${error.message}`, onlyIfBug(error)),
    )
  }

  /**
   * Sets aside an old log so that a new replica of the same partition can be created. `origin` describes the
   * old log in the warning for the operator.
   */
  async setAside(log: PartitionLog, origin: string): Promise<void> {
    const prefix = `[Broker id=${this.#brokerId}]`
    if (canBeKept(log)) {
      await this.#logs.keep(log, { reason: 'unassigned' })
      this.#log.warn(`${prefix} Set aside ${log.folder}, which has the records of ${origin}`)
    } else {
      const folder = await this.#logs.setAside(log.topic, log.partition)
      this.#log.warn(`${prefix} ${folder} has the records of ${origin}. Delete it if you do not need them`)
    }
  }

  /**
   * If a reassignment adds a replica for which this broker still has an old log open, sets the old log aside.
   * This can happen when the controller has sent no full LeaderAndIsr request since the earlier replica was
   * removed from this broker.
   */
  async setAsideIfAddedAgain(role: ReplicaRole, minIsr: number): Promise<void> {
    const log = this.#logs.get(role.topic, role.index)
    // Keep using the log while the ISR is below its minimum size, because replicas outside the ISR may then
    // be eligible leaders (KIP-966).
    const mayBeElected = role.state.isr.length < minIsr
    if (log !== null && role.isNew && this.#isBeingAdded(role) && !mayBeElected)
      await this.setAside(log, 'an earlier replica on this broker')
  }

  /** Opens the log that was set aside for this replica. Resolves to null if the replica must start empty. */
  async reopen(role: ReplicaRole): Promise<PartitionLog | null> {
    const candidates = this.#logs.directories
      .filter(({ failure }) => failure === null)
      .flatMap(directory => directory.kept.of(role.topic, role.index).map(log => ({ directory, log })))
      .filter(({ log }) => log.topicId === role.topicId && !log.isSuperseded)
      .sort((a, b) => a.log.keptMs - b.log.keptMs)
    const newest = this.#isBeingAdded(role) ? undefined : candidates.pop()
    for (const { directory, log } of candidates) await directory.kept.mark(log, 'isSuperseded')
    if (newest === undefined || !(await newest.directory.kept.exists(newest.log))) return null
    return newest.directory.revive(newest.log)
  }

  /** Starts moving a replica's log to the directory at `path`. Returns an error code. */
  move(topic: string, index: number, log: PartitionLog | null, path: string): number {
    const to = this.#logs.directories.find(directory => directory.path === path)
    if (to === undefined) return errorCode.LOG_DIR_NOT_FOUND
    if (to.failure !== null) return errorCode.KAFKA_STORAGE_ERROR
    if (log === null) {
      // A replica that the controller is about to assign to this broker will be created there.
      this.#logs.prefer(topic, index, path)
      return errorCode.REPLICA_NOT_AVAILABLE
    }
    background(this.#logs.move(log, to), error =>
      this.#log.error(`${log.name} could not be moved to ${path}`, error),
    )
    return errorCode.NONE
  }

  #isBeingAdded({ state }: ReplicaRole): boolean {
    return state.adding.includes(this.#brokerId) && !state.isr.includes(this.#brokerId)
  }
}

/**
 * Whether a log can be set aside for later use. This requires a topic id to identify the log, and enough disk
 * space for a small state file.
 */
function canBeKept(log: PartitionLog): boolean {
  return log.topicId !== null && log.reserve?.isExhausted !== true
}
