import { errorCode } from '@vivarium/kafka-protocol'
import { nextCount } from '@vivarium/platform/internal/base'
import type { SharePartitionId } from '../state/share-progress.ts'

/** Epochs in requests that open or close a session. */
export const firstEpoch = 0
export const finalEpoch = -1

/** Bounds a session: each request can add partitions, even nonexistent ones. */
const maxPartitions = 100_000

/** The partitions that a member reads from this broker. Its requests name only those that change. */
export interface ShareSession {
  readonly groupId: string
  readonly memberId: string
  /** Epoch of its next request. */
  epoch: number
  /** By `topicId partition`. The first is read first. */
  readonly partitions: Map<string, SharePartitionId>
  /** Called when the session ends. */
  onEnd: () => void
}

export interface SessionRequest {
  readonly groupId: string
  readonly memberId: string
  readonly epoch: number
  readonly added: readonly SharePartitionId[]
  readonly removed: readonly SharePartitionId[]
}

/** The sessions of share group members with this broker. Pure. */
export class ShareSessions {
  readonly #maxCount: number
  /** The epoch of the request after the one that opens a session. */
  readonly #secondEpoch: number
  readonly #sessions = new Map<string, ShareSession>()

  constructor(maxCount: number, secondEpoch: number) {
    this.#secondEpoch = secondEpoch
    this.#maxCount = maxCount
  }

  /**
   * Returns the session after the request, or an error. Epoch 0 opens a new session, replacing the old one.
   */
  next(request: SessionRequest): ShareSession | number {
    const { groupId, memberId, epoch, added, removed } = request
    const key = keyOf(request)
    const known = this.#sessions.get(key)
    const present = epoch === firstEpoch ? 0 : (known?.partitions.size ?? 0)
    if (present + added.length > maxPartitions) return errorCode.INVALID_REQUEST
    if (epoch === firstEpoch) {
      if (known === undefined && this.#sessions.size >= this.#maxCount)
        return errorCode.SHARE_SESSION_LIMIT_REACHED
      const session: ShareSession = {
        groupId,
        memberId,
        epoch: this.#secondEpoch,
        partitions: new Map(),
        onEnd: () => {},
      }
      for (const id of added) session.partitions.set(partitionKeyOf(id), id)
      known?.onEnd()
      this.#sessions.set(key, session)
      return session
    }
    if (known === undefined) return errorCode.SHARE_SESSION_NOT_FOUND
    if (epoch === finalEpoch) return known
    if (epoch !== known.epoch) return errorCode.INVALID_SHARE_SESSION_EPOCH
    known.epoch = nextCount(epoch)
    for (const id of removed) known.partitions.delete(partitionKeyOf(id))
    for (const id of added) known.partitions.set(partitionKeyOf(id), id)
    return known
  }

  /** Whether this is still the member's current session. */
  has(session: ShareSession): boolean {
    return this.#sessions.get(keyOf(session)) === session
  }

  /** Whether its member has a session, this or a later one. */
  hasMember(session: ShareSession): boolean {
    return this.#sessions.has(keyOf(session))
  }

  delete(session: ShareSession): void {
    if (!this.has(session)) return
    this.#sessions.delete(keyOf(session))
    session.onEnd()
  }

  isUsed(groupId: string): boolean {
    return this.#sessions.values().some(session => session.groupId === groupId)
  }
}

/** Moves this partition to the end of the fetch order, for fairness. */
export function moveToEnd({ partitions }: ShareSession, id: SharePartitionId): void {
  const key = partitionKeyOf(id)
  if (partitions.delete(key)) partitions.set(key, id)
}

function partitionKeyOf({ topicId, partition }: SharePartitionId): string {
  return `${topicId} ${partition}`
}

function keyOf({ groupId, memberId }: { groupId: string; memberId: string }): string {
  return `${memberId} ${groupId}`
}
