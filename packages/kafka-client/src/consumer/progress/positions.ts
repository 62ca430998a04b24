import type { EpochOffset } from '../../cluster/group-offsets.ts'
import { KafkaError } from '../../common/errors.ts'
import type { PartitionOffset, TopicPartition } from '../../common/records.ts'
import { byPartition } from '../../common/records.ts'
import type { LateStart } from '../late-starts.ts'
import { LeaderEpochs } from '../leader-epochs.ts'
import { decodeBeginning, encodeBeginning } from './beginnings.ts'
import { Gaps, gapsTextIn } from './gaps.ts'

/** The offsets of a position whose partition has been unavailable since it was assigned. */
export const unknownOffset = -1

/** The offset at which to start a partition. With `unknownOffset`, `lateStart` says how to look it up. */
export interface Start extends PartitionOffset {
  lateStart?: LateStart
  gaps?: Gaps | null
  committedGaps?: string
}

/** Progress of a consumer in a partition. All offsets are those of the next record. */
export interface Position extends TopicPartition {
  /** Offset after the last record that the program has received. */
  next: number
  /** Offset after the last record that the program has processed. */
  done: number
  /** The group's committed offset as far as this consumer knows; null if there is none. */
  committed: number | null
  /** The records beyond `done` that are processed; null unless records have been processed by key. */
  gaps: Gaps | null
  /** The text of the gaps in the metadata of the committed offset. */
  committedGaps: string
  /**
   * The offset at which this consumer began to read the partition. If records must be redelivered and the
   * group has no committed offset, reading restarts here.
   */
  first: number
  /** Where to start, while the offsets are `unknownOffset`. */
  readonly lateStart: LateStart
  /** The leader epochs of the records that were received. */
  epochs: LeaderEpochs
  /** The last known high watermark, for the time in which the reader has none; null if there is none. */
  endOffset: number | null
  /** Metadata that is committed with each offset. */
  metadata: string
  /**
   * `leaving`: the partition is being revoked; the application finishes its records in progress, but gets no
   * further records. `gone`: the partition may already have another owner.
   */
  state: 'owned' | 'leaving' | 'gone'
  isPaused: boolean
  /** The position to which the program has gone from here with `seek`; null if it has not. */
  movedTo: Position | null
  /** Aborts the running handler. Created lazily: null until a handler accesses its abort signal. */
  abort: AbortController | null
}

/**
 * Tracks a consumer's position in its current and former partitions. If a former partition is assigned again,
 * and no other member has committed an offset for it in the meantime, the consumer resumes at its own
 * position and reprocesses no record.
 */
export class Positions {
  /** False once the brokers have refused the size of such metadata. */
  commitsGaps = true
  readonly #positions = new Map<string, Position>()
  /** Partitions that must restart from their committed offset if they are assigned to this consumer again. */
  readonly #toRepeat = new Set<string>()

  get(topic: string, partition: number): Position | undefined {
    return this.#positions.get(`${topic} ${partition}`)
  }

  /** Throws if the partition is not assigned. */
  assigned({ topic, partition }: TopicPartition): Position {
    const position = this.get(topic, partition)
    if (position === undefined || position.state === 'gone')
      throw new KafkaError(`${topic}-${partition} is not assigned to this consumer`)
    return position
  }

  get all(): Position[] {
    return [...this.#positions.values()]
  }

  get owned(): Position[] {
    return this.all.filter(({ state }) => state === 'owned')
  }

  /** Partitions that this consumer has not given up yet. */
  get held(): Position[] {
    return this.all.filter(({ state }) => state !== 'gone')
  }

  /** The length of `held`. */
  get heldCount(): number {
    let count = 0
    for (const { state } of this.#positions.values()) if (state !== 'gone') count++
    return count
  }

  /**
   * Adds newly assigned partitions, whose committed offsets are in `committed`. Returns the partitions that
   * still need a start offset, because the group has no committed offset and this consumer has no earlier
   * position for them.
   */
  adopt(partitions: readonly TopicPartition[], committed: readonly EpochOffset[]): TopicPartition[] {
    const offsets = byPartition(committed)
    return partitions.filter(({ topic, partition }) => {
      const position = this.get(topic, partition)
      const { offset = null, metadata, lastEpoch = -1 } = offsets.get(`${topic} ${partition}`) ?? {}
      const repeats = this.#toRepeat.delete(`${topic} ${partition}`)
      const committedGaps = gapsTextIn(metadata)
      const isUnchanged = position?.committed === offset && position.committedGaps === committedGaps
      if (isUnchanged && !(repeats && offset !== null)) {
        if (repeats) this.start({ topic, partition, offset: position.first }, null)
        else position.state = 'owned'
        return false
      }
      if (offset === null) return true
      // Metadata of other clients belongs only to their offset.
      this.start(
        {
          topic,
          partition,
          offset,
          metadata: encodeBeginning(decodeBeginning(metadata)),
          gaps: Gaps.decode(committedGaps, offset),
          committedGaps,
        },
        offset,
        LeaderEpochs.endingAt(offset, lastEpoch),
      )
      return false
    })
  }

  /**
   * Marks these partitions so that they restart from their committed offsets the next time they are assigned.
   */
  repeat(partitions: readonly TopicPartition[]): void {
    for (const { topic, partition } of partitions) this.#toRepeat.add(`${topic} ${partition}`)
  }

  /** Starts a partition at an offset. Replaces its old position. */
  start(
    { topic, partition, offset, metadata, lateStart, gaps = null, committedGaps }: Start,
    committed: number | null,
    epochs = new LeaderEpochs(),
  ): Position {
    const before = this.get(topic, partition)
    if (before !== undefined) {
      abortWork(before)
      before.state = 'gone'
    }
    const isPaused = before?.isPaused ?? false
    const position: Position = {
      topic,
      partition,
      first: before === undefined || before.first === unknownOffset ? offset : before.first,
      lateStart: lateStart ?? before?.lateStart ?? 'earliest',
      next: offset,
      done: offset,
      committed,
      gaps,
      committedGaps: committedGaps ?? before?.committedGaps ?? '',
      epochs,
      endOffset: before?.endOffset ?? null,
      metadata: metadata ?? before?.metadata ?? '',
      isPaused,
      movedTo: null,
      abort: null,
      state: 'owned',
    }
    this.#positions.set(`${topic} ${partition}`, position)
    return position
  }

  /**
   * Marks all delivered records as processed, because the application has asked for more records. Returns
   * whether any record was marked.
   */
  finishAll(): boolean {
    let hasProgressed = false
    for (const position of this.#positions.values()) {
      if (position.done !== position.next) hasProgressed = true
      position.done = position.next
    }
    return hasProgressed
  }

  /** Partitions that are being given up, and from which the program still has records to process. */
  get unfinished(): Position[] {
    return this.all.filter(({ state, done, next }) => state === 'leaving' && done !== next)
  }

  /**
   * Forgets which records are in progress in partitions that this consumer no longer owns. If such a
   * partition is assigned again, those records are redelivered, even if the application is still processing
   * them.
   */
  forgetWork(): void {
    for (const position of this.#positions.values())
      if (position.state === 'gone')
        this.start({ ...position, offset: position.done }, position.committed, position.epochs).state = 'gone'
  }

  /**
   * Returns the positions that are not committed yet. With `all`, also returns the committed positions, so
   * that they can be committed again before old brokers expire them.
   */
  uncommitted(all = false): EpochOffset[] {
    return this.held.flatMap(position => {
      const { done, committed, committedGaps } = position
      const gaps = (this.commitsGaps && position.gaps?.encode(done)) || ''
      if (done === unknownOffset || !(all || done !== committed || gaps !== committedGaps)) return []
      const metadata = [position.metadata, gaps].filter(part => part !== '').join('; ')
      return [{ ...offsetAt(position, done), metadata }]
    })
  }

  committed(positions: readonly PartitionOffset[]): void {
    for (const { topic, partition, offset, metadata } of positions) {
      const position = this.get(topic, partition)
      if (position === undefined) continue
      position.committed = offset
      position.committedGaps = gapsTextIn(metadata)
    }
  }
}

/** The offset to commit when the records before `offset` are processed. */
export function offsetAt({ topic, partition, metadata, epochs }: Position, offset: number): EpochOffset {
  return { topic, partition, offset, metadata, lastEpoch: epochs.epochBefore(offset) }
}

/**
 * Returns a signal that aborts when the consumer loses the partition, or when the application seeks to
 * another offset.
 */
export function signalOf(position: Position): AbortSignal {
  if (position.state === 'gone') return AbortSignal.abort()
  position.abort ??= new AbortController()
  return position.abort.signal
}

export function abortWork(position: Position): void {
  position.abort?.abort()
  position.abort = null
}

export function nameOf({ topic, partition }: TopicPartition): TopicPartition {
  return { topic, partition }
}
