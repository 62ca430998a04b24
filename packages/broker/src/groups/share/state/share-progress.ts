import {
  decodeStored,
  encodeStored,
  shareSnapshotKey,
  shareSnapshotValue,
  shareUpdateKey,
  shareUpdateValue,
} from '@vivarium/kafka-protocol'

/** Identifies a share partition: one partition as consumed by one share group. */
export interface SharePartitionId {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

/**
 * The states of a record, with their codes in `__share_group_state`. The `acquired` state is never stored. A
 * record is `archiving` while it waits to be written to the group's dead-letter topic.
 */
export const recordState = { available: 0, acquired: 1, accepted: 2, archiving: 3, archived: 4 } as const

export function isFinished(state: number): boolean {
  return state === recordState.accepted || state === recordState.archived
}

/** Consecutive records with the same state and delivery count, or consecutive finished records. */
export interface StateBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryState: number
  readonly deliveryCount: number
}

/** A share group's progress in a partition. */
export interface ShareProgress {
  /** Incremented with each snapshot. */
  readonly snapshotEpoch: number
  /** Bumped when an administrator resets the start offset. Writes from earlier epochs are fenced. */
  readonly stateEpoch: number
  /** Epoch of the partition's leader. Writes from earlier leaders are fenced. */
  readonly leaderEpoch: number
  /** All records before it are accepted or archived; −1 while the group has not read anything. */
  readonly startOffset: number
  /** Number of records from the start offset on that are accepted or archived; −1 if unknown. */
  readonly deliveryCompleteCount: number
  /**
   * The record states, in offset order and without overlaps. A record in a gap between two batches counts as
   * never delivered.
   */
  readonly stateBatches: readonly StateBatch[]
}

/** An update to the progress. Its start offset is −1 if unchanged. */
export type ProgressChange = Pick<
  ShareProgress,
  'leaderEpoch' | 'startOffset' | 'deliveryCompleteCount' | 'stateBatches'
>

export function progressAfter(before: ShareProgress, change: ProgressChange): ShareProgress {
  const startOffset = Math.max(before.startOffset, change.startOffset)
  return {
    ...before,
    startOffset,
    leaderEpoch: Math.max(before.leaderEpoch, change.leaderEpoch),
    deliveryCompleteCount: change.deliveryCompleteCount,
    stateBatches: merged(before.stateBatches, change.stateBatches, startOffset),
  }
}

/**
 * Combines two lists of state batches. Where both lists cover a record, a finished state wins, and otherwise
 * the state with the higher delivery count. A late or duplicate write therefore does no harm.
 *
 *     0–9 available, 1 delivery    +    5–6 accepted, 1 delivery    =    0–4 available, 5–6 accepted, 7–9 available
 *
 * Adjacent finished batches become one, so the size of the result depends only on the unfinished records. That
 * batch has the highest of their delivery counts, because Apache's coordinators and those of Vivarium 0.7 let
 * a higher count win even over a finished state.
 */
export function merged(
  a: readonly StateBatch[],
  b: readonly StateBatch[],
  startOffset: number,
): readonly StateBatch[] {
  const result: StateBatch[] = []
  let [i, j, offset] = [0, 0, startOffset]
  for (;;) {
    while (i < a.length && a[i]!.lastOffset < offset) i++
    while (j < b.length && b[j]!.lastOffset < offset) j++
    const [x, y] = [a[i], b[j]]
    if (x === undefined && y === undefined) return result
    const firstOffset = Math.max(offset, Math.min(x?.firstOffset ?? Infinity, y?.firstOffset ?? Infinity))
    const holding = [x, y].filter(
      batch => batch !== undefined && batch.firstOffset <= firstOffset,
    ) as StateBatch[]
    const ends = [x, y].map(batch => {
      if (batch === undefined) return Infinity
      return batch.firstOffset <= firstOffset ? batch.lastOffset : batch.firstOffset - 1
    })
    const lastOffset = Math.min(...ends)
    const { deliveryState, deliveryCount } = holding.reduce((best, batch) =>
      isLater(batch, best) ? batch : best,
    )
    pushJoiningFinished(result, { firstOffset, lastOffset, deliveryState, deliveryCount })
    offset = lastOffset + 1
  }
}

function pushJoiningFinished(list: StateBatch[], next: StateBatch): void {
  const last = list.at(-1)
  const joins =
    last !== undefined &&
    last.lastOffset + 1 === next.firstOffset &&
    isFinished(last.deliveryState) &&
    isFinished(next.deliveryState)
  if (joins)
    list[list.length - 1] = {
      firstOffset: last.firstOffset,
      lastOffset: next.lastOffset,
      deliveryState: Math.max(last.deliveryState, next.deliveryState),
      deliveryCount: Math.max(last.deliveryCount, next.deliveryCount),
    }
  else push(list, next)
}

function isLater(a: StateBatch, b: StateBatch): boolean {
  if (isFinished(a.deliveryState) !== isFinished(b.deliveryState)) return isFinished(a.deliveryState)
  if (a.deliveryCount !== b.deliveryCount) return a.deliveryCount > b.deliveryCount
  return a.deliveryState > b.deliveryState
}

/** Appends a batch to a list, or extends the last one if it only continues that. */
export function push(list: StateBatch[], next: StateBatch): void {
  const last = list.at(-1)
  const continues =
    last !== undefined &&
    last.lastOffset + 1 === next.firstOffset &&
    last.deliveryState === next.deliveryState &&
    last.deliveryCount === next.deliveryCount
  if (continues) list[list.length - 1] = { ...last, lastOffset: next.lastOffset }
  else list.push(next)
}

// ---- records ----------------------------------------------------------------------------------------------

export interface StoredChange {
  readonly key: Buffer
  readonly value: Buffer | null
}

/** The record with the whole state. */
export function snapshotOf(id: SharePartitionId, progress: ShareProgress, nowMs: number): StoredChange {
  const times = { createTimestamp: nowMs, writeTimestamp: nowMs }
  return {
    key: encodeStored(shareSnapshotKey, 0, id),
    value: encodeStored(shareSnapshotValue, 0, { ...progress, ...times }),
  }
}

/** The record with a change. `snapshotEpoch` is that of the snapshot before it. */
export function updateOf(id: SharePartitionId, change: ProgressChange, snapshotEpoch: number): StoredChange {
  return {
    key: encodeStored(shareUpdateKey, 1, id),
    value: encodeStored(shareUpdateValue, 0, { ...change, snapshotEpoch }),
  }
}

export function deletionOf(id: SharePartitionId): StoredChange {
  return { key: encodeStored(shareSnapshotKey, 0, id), value: null }
}

/**
 * Decodes a record of `__share_group_state`. Returns null if the record type is unknown. A snapshot whose
 * `progress` is null is a tombstone, and deletes the state.
 */
export function readChange(
  key: Buffer,
  value: Buffer | null,
):
  | { kind: 'snapshot'; id: SharePartitionId; progress: ShareProgress | null }
  | { kind: 'update'; id: SharePartitionId; change: ProgressChange }
  | null {
  switch (key.readInt16BE(0)) {
    case shareSnapshotKey.versions[0]: {
      const progress = value === null ? null : decodeStored(shareSnapshotValue, value).value
      return { kind: 'snapshot', id: decodeStored(shareSnapshotKey, key).value, progress }
    }
    case shareUpdateKey.versions[0]: {
      if (value === null) return null
      const change = decodeStored(shareUpdateValue, value).value
      return { kind: 'update', id: decodeStored(shareUpdateKey, key).value, change }
    }
    default:
      return null
  }
}
