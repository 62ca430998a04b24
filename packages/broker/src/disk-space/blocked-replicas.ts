/**
 * Keeps a replica that waits for disk space from blocking the controller's requests.
 *
 * On a disk without a free byte, writes wait. Creating, truncating, reopening or closing a log needs writes,
 * and the controller sends its next request only after the response to the previous one. One waiting replica
 * would therefore stop all role changes and all metadata updates of this broker.
 *
 * So a change that waits for space is answered with KAFKA_STORAGE_ERROR, and finishes in the background. The
 * controller takes that replica offline, and elects another leader. When space has returned, this broker asks
 * the controller to send the roles again.
 *
 * Invariants:
 * - The changes of one replica never overlap, and keep their order.
 * - A replica that was reported as offline does not start to lead until the controller sends a new role.
 * - Every such report is followed by a request for the roles, once space has returned.
 */
import { errorCode } from '@vivarium/kafka-protocol'
import type { Clock, Log } from '@vivarium/platform'

/** A change counts as blocked if it has taken this long, and writes are waiting for space. */
const blockedAfterMs = 200

interface BlockedReplicasOptions {
  readonly clock: Clock
  readonly log: Log
  /** Returns the reserves of the working log directories. */
  reserves(): readonly { readonly hasWaitingWrites: boolean }[]
  requestRoles(): Promise<void>
}

export class BlockedReplicas {
  readonly #options: BlockedReplicasOptions
  /** The last unfinished change of each blocked replica, by the name of its log. */
  readonly #unfinished = new Map<string, Promise<void>>()
  #needsRoles = false

  constructor(options: BlockedReplicasOptions) {
    this.#options = options
  }

  has(name: string): boolean {
    return this.#unfinished.has(name)
  }

  get #canCreateLogs(): boolean {
    return this.#options.reserves().some(({ hasWaitingWrites }) => !hasWaitingWrites)
  }

  /** Gives a replica a role, unless that is certain to block. Resolves to an error code. */
  async takeRole(
    name: string,
    { hasLog }: { hasLog: boolean },
    take: () => Promise<number>,
  ): Promise<number> {
    if (this.has(name)) return errorCode.KAFKA_STORAGE_ERROR
    if (hasLog || this.#canCreateLogs) return this.run(name, take)
    this.#needsRoles = true
    this.#warn(name)
    return errorCode.KAFKA_STORAGE_ERROR
  }

  /** Changes a replica. Resolves to the change's error code, or to KAFKA_STORAGE_ERROR if it blocks. */
  async run(name: string, change: () => Promise<number | undefined> | Promise<void>): Promise<number> {
    const earlier = this.#unfinished.get(name)
    if (earlier !== undefined) return this.#finishLater(name, earlier.then<unknown>(change))
    const { clock, reserves } = this.#options
    const changing = change()
    const blocked = Promise.withResolvers<number>()
    const timer = clock.every(blockedAfterMs, () => {
      if (!reserves().some(({ hasWaitingWrites }) => hasWaitingWrites)) return
      this.#warn(name)
      blocked.resolve(this.#finishLater(name, changing))
    })
    try {
      return (await Promise.race([changing, blocked.promise])) ?? errorCode.NONE
    } finally {
      timer.cancel()
    }
  }

  /** Requests the roles if an offline replica can work again. Call this periodically. */
  async recover(): Promise<void> {
    if (!this.#needsRoles || !this.#canCreateLogs) return
    this.#needsRoles = false
    try {
      await this.#options.requestRoles()
    } catch (error) {
      this.#needsRoles = true
      throw error
    }
  }

  /** Resolves when all changes have ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#unfinished.values())
  }

  #finishLater(name: string, changing: Promise<unknown>): number {
    const finished = changing
      .catch(error => this.#options.log.error(`Could not change the replica of ${name}`, error))
      .then(() => {
        if (this.#unfinished.get(name) !== finished) return
        this.#unfinished.delete(name)
        this.#needsRoles = true
      })
    this.#unfinished.set(name, finished)
    return errorCode.KAFKA_STORAGE_ERROR
  }

  #warn(name: string): void {
    this.#options.log.warn(`The replica of ${name} is offline until its disk has free space`)
  }
}
