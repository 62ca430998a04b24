import { Admin, type Cluster, type PartitionOffset, type TopicPartition } from '@vivarium/kafka-client'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { Refusal } from './refusal.ts'

/** The new offsets of a group. */
export type ResetTarget =
  | { to: 'earliest' | 'latest' | 'current' }
  | { to: 'offset'; offset: number }
  | { to: 'shift'; by: number }
  | { to: 'time'; timestampMs: number }
  | { to: 'given'; offsets: readonly PartitionOffset[] }

interface OffsetChange extends PartitionOffset {
  /** The offset before the reset; null if there is none. */
  readonly committed: number | null
  /** The log start offset. */
  readonly start: number
  readonly end: number
}

/**
 * Computes the new offset of each partition. An offset outside the log is replaced by the log's start or end
 * offset, with a warning. If a partition has no committed offset, a reset to `current` uses the log end
 * offset, and a reset by `shift` is an error.
 */
export async function planReset(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  committed: readonly PartitionOffset[],
  target: ResetTarget,
  warn: (message: string) => void,
): Promise<OffsetChange[]> {
  const offsetsAt = async (at: 'earliest' | 'latest' | number) => {
    const found = partitions.length === 0 ? [] : await new Admin(cluster).listOffsets(partitions, at)
    return new Map(found.map(entry => [partitionName(entry), entry.offset]))
  }
  const first = await offsetsAt('earliest')
  const last = await offsetsAt('latest')
  const committedAt = new Map(committed.map(entry => [partitionName(entry), entry.offset]))
  const given = target.to === 'given' ? new Map(target.offsets.map(e => [partitionName(e), e.offset])) : null
  const inTime = target.to === 'time' ? await offsetsAt(Math.max(0, target.timestampMs)) : null
  const newOffset = (name: string): number => {
    const [start, end, current] = [first.get(name)!, last.get(name)!, committedAt.get(name)]
    const bounded = (wanted: number) => {
      const nearest = Math.min(Math.max(wanted, start), end)
      const problem = wanted > end ? 'higher than latest' : 'lower than earliest'
      if (nearest !== wanted)
        warn(
          `New offset (${wanted}) is ${problem} offset for topic partition ${name}. Value will be set to ${nearest}`,
        )
      return nearest
    }
    switch (target.to) {
      case 'earliest':
        return start
      case 'latest':
        return end
      case 'current':
        return current ?? end
      case 'offset':
        return bounded(target.offset)
      case 'given':
        return bounded(given!.get(name)!)
      case 'time':
        if ((inTime!.get(name) ?? -1) >= 0) return inTime!.get(name)!
        warn(`No offset was found for topic partition ${name} at that time. Value will be set to ${end}`)
        return end
      case 'shift':
        if (current === undefined)
          throw new Refusal(
            'invalid',
            `Cannot shift offset for partition ${name} since there is no current committed offset`,
          )
        return bounded(current + target.by)
    }
  }
  return partitions.map(({ topic, partition }) => {
    const name = partitionName({ topic, partition })
    return {
      topic,
      partition,
      offset: newOffset(name),
      committed: committedAt.get(name) ?? null,
      start: first.get(name)!,
      end: last.get(name)!,
    }
  })
}

/** Commits a planned reset. A group with members is refused, because they would overwrite the new offsets. */
export async function applyReset(
  cluster: Cluster,
  group: { id: string; isShare?: boolean; hasMembers?: boolean },
  changes: readonly OffsetChange[],
): Promise<void> {
  if (group.hasMembers)
    throw new Refusal('conflict', `${group.id} has active members; stop them before you reset its offsets`)
  if (changes.length === 0) return
  const admin = new Admin(cluster)
  const offsets = changes.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
  if (group.isShare) await admin.alterShareGroupOffsets(group.id, offsets)
  else await admin.alterConsumerGroupOffsets(group.id, offsets)
}
