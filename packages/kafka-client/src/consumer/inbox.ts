import { DamagedRecordsError, type KafkaError } from '../common/errors.ts'
import type { ReceivedRecord, TopicPartition } from '../common/records.ts'
import type { Fetched } from './partition-reader.ts'
import type { Position, Positions } from './progress/positions.ts'

/** Records of one partition, in order. */
export interface Batch {
  position: Position
  records: ReceivedRecord[]
}

/** Most records and partitions to take at once. */
export interface Portion {
  records: number
  partitions: number
}

/** Holds fetched records until the program takes them. */
export class Inbox {
  readonly #positions: Positions
  readonly #fetchAgain: (position: Position) => void
  #fetched: Fetched[] = []
  /** The offsets at which records could not be read. They may only have been damaged in transit. */
  readonly #suspects = new Map<Position, number>()
  #failure: KafkaError | null = null

  /** `fetchAgain` is called for a partition whose records are damaged from `next` on. */
  constructor(positions: Positions, fetchAgain: (position: Position) => void) {
    this.#positions = positions
    this.#fetchAgain = fetchAgain
  }

  add(fetched: readonly Fetched[]): void {
    this.#fetched.push(...fetched)
  }

  remove({ topic, partition }: TopicPartition): void {
    this.#fetched = this.#fetched.filter(part => part.topic !== topic || part.partition !== partition)
  }

  /** The partitions whose records wait here. */
  get waiting(): Position[] {
    return this.#fetched.map(({ topic, partition }) => this.#positions.get(topic, partition)!)
  }

  /**
   * TimeSlicer records into objects. Keeps those of partitions that are being given up, are paused, or are still being processed.
   * Throws DamagedRecordsError if records are damaged in the log, not only in transit.
   */
  take(most: Portion): Batch[] {
    if (this.#failure !== null) {
      const failure = this.#failure
      this.#failure = null
      throw failure
    }
    const batches = new Map<Position, Batch>()
    const fetched = this.#fetched
    this.#fetched = []
    let left = most.records
    for (const [i, part] of fetched.entries()) {
      const position = this.#positions.get(part.topic, part.partition)
      if (position === undefined || position.state === 'gone') continue
      const known = batches.get(position)
      const isFree =
        known !== undefined || (position.done === position.next && batches.size < most.partitions)
      if (!isFree || position.state === 'leaving' || position.isPaused || left === 0) {
        this.#fetched.push(part)
        continue
      }
      const records = known?.records ?? []
      const before = records.length
      try {
        const isEmpty = unpack(part, position, records, left)
        if (!isEmpty) this.#fetched.push(part)
      } catch (error) {
        this.#fetched.push(...fetched.slice(i + 1))
        if (records.length > 0) batches.set(position, { position, records })
        if (this.#suspects.get(position) === position.next)
          this.#failure = damaged(position, part.records.nextBatchOffset, error)
        this.#suspects.set(position, position.next)
        this.#fetchAgain(position)
        break
      }
      left -= records.length - before
      if (records.length > 0 && records[0]!.offset < position.done) {
        // The topic is new, with the name of an old one. So these records are not processed yet.
        position.done = records[0]!.offset
        position.committed = null
      }
      if (records.length > 0) batches.set(position, { position, records })
      // Control records and records of aborted transactions need no processing.
      else position.done = position.next
    }
    return this.#failure !== null && batches.size === 0 ? this.take(most) : [...batches.values()]
  }
}

/** Appends up to `most` records to a list. Returns whether there are no more. */
function unpack(
  { topic, partition, records: cursor }: Fetched,
  position: Position,
  records: ReceivedRecord[],
  most: number,
): boolean {
  for (let left = most; left > 0; left--) {
    if (!cursor.next()) {
      position.next = cursor.nextOffset
      return true
    }
    const { offset, timestampMs, timestampType, key, value, headers } = cursor
    records.push({ topic, partition, offset, timestampMs, timestampType, key, value, headers })
    position.next = offset + 1
  }
  return false
}

function damaged({ topic, partition, next }: Position, nextOffset: number, error: unknown): KafkaError {
  const cause = (error instanceof DamagedRecordsError ? error.cause : error) as Error
  return new DamagedRecordsError(`${topic}-${partition}: `, { firstOffset: next, nextOffset }, cause)
}
