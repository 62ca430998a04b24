import { pushTo } from '@vivarium/platform/internal/base'
import { CodecError, DamagedRecordsError, type KafkaError } from '../common/errors.ts'
import type { ReceivedRecord, TopicPartition } from '../common/records.ts'
import { type Demand, headerOverheadBytes, isIdle, type Room, recordOverheadBytes } from './demand.ts'
import type { Fetched } from './partition-reader.ts'
import type { Position, Positions } from './progress/positions.ts'

/** Records of one partition, in order. */
export interface Batch {
  position: Position
  records: ReceivedRecord[]
}

/** The program works through one fetch of a partition while the next one is under way. */
const maxParts = 2

/** Holds fetched records until the program takes them. */
export class Inbox {
  readonly #positions: Positions
  readonly #fetchAgain: (position: Position) => void
  readonly #onRoom: (position: Position) => void
  readonly #onSkipped: (position: Position, from: number) => void
  /** By partition, in the order of arrival. No list is empty. */
  readonly #fetched = new Map<string, Fetched[]>()
  /** The offsets at which records could not be read. They may only have been damaged in transit. */
  readonly #suspects = new WeakMap<Position, number>()
  #failure: KafkaError | null = null

  /**
   * `fetchAgain` is called if a partition's fetched records are damaged from `position.next` on. `onSkipped`
   * is called if the position has advanced to `position.next` over offsets that contain no records for the
   * application.
   */
  constructor(
    positions: Positions,
    fetchAgain: (position: Position) => void,
    onRoom: (position: Position) => void,
    onSkipped: (position: Position, from: number) => void,
  ) {
    this.#onSkipped = onSkipped
    this.#onRoom = onRoom
    this.#positions = positions
    this.#fetchAgain = fetchAgain
  }

  add(fetched: readonly Fetched[]): void {
    for (const part of fetched) {
      const key = `${part.topic} ${part.partition}`
      pushTo(this.#fetched, key, part)
    }
  }

  remove({ topic, partition }: TopicPartition): void {
    this.#fetched.delete(`${topic} ${partition}`)
  }

  /** The partitions that need no further fetch until `onRoom` is called. */
  get full(): Position[] {
    return [...this.#fetched.values()]
      .filter(parts => parts.length >= maxParts)
      .map(([part]) => this.#positions.get(part!.topic, part!.partition)!)
  }

  /**
   * Removes fetched records from the inbox and returns them as objects. A partition's records stay in the
   * inbox in three cases: the partition is being revoked, it is paused, or the caller has no room for
   * them. Throws a DamagedRecordsError if records are damaged in the broker's log, rather than
   * only in transit.
   */
  take(demand: Demand): Batch[] {
    if (this.#failure !== null) {
      const failure = this.#failure
      this.#failure = null
      throw failure
    }
    const batches: Batch[] = []
    for (const [key, parts] of this.#fetched) {
      if (batches.length >= demand.partitions || this.#failure !== null) break
      const position = this.#positions.get(parts[0]!.topic, parts[0]!.partition)
      if (position === undefined || position.state === 'gone') this.#fetched.delete(key)
      if (position?.state !== 'owned' || position.isPaused) continue
      const wasIdle = isIdle(position)
      if (!wasIdle && this.#needsIdle(position, parts)) continue
      const room = demand.roomIn(position)
      if (room === null) continue
      if (isFull(room)) break
      const records = this.#unpack(position, parts, room)
      if (parts.length === 0) this.#fetched.delete(key)
      if (parts.length < maxParts) this.#onRoom(position)
      if (records.length > 0 && records[0]!.offset < position.done) {
        // The offsets have gone backwards, because the log was truncated or the topic was recreated. These
        // are new records, so they have not been processed yet.
        position.done = records[0]!.offset
        position.committed = null
      }
      if (records.length > 0) batches.push({ position, records })
      else if (wasIdle) {
        // Control records and records of aborted transactions need no processing.
        const from = position.done
        position.done = position.next
        if (from < position.next) this.#onSkipped(position, from)
      }
    }
    return this.#failure !== null && batches.length === 0 ? this.take(demand) : batches
  }

  /** Whether a truncation or damage lies ahead, which must not be reported before the earlier records are processed. */
  #needsIdle(position: Position, parts: readonly Fetched[]): boolean {
    return parts.some(part => part.isRewind) || this.#suspects.get(position) === position.next
  }

  /** Returns the partitions whose records lie beyond the first `maxBytes` of memory. */
  beyond(maxBytes: number): Position[] {
    // The records of a partition keep their whole response in memory.
    const responses = new Set<ArrayBufferLike>()
    const positions: Position[] = []
    let bytes = 0
    for (const parts of this.#fetched.values()) {
      // The reader reports a truncation only once.
      if (bytes >= maxBytes && !parts.some(part => part.isRewind))
        positions.push(this.#positions.get(parts[0]!.topic, parts[0]!.partition)!)
      for (const { records } of parts) {
        const { buffer, length } = records.batch.buffer
        bytes += records.fetchedBytes - length + records.decompressedBytes
        if (!responses.has(buffer)) bytes += buffer.byteLength
        responses.add(buffer)
      }
    }
    return positions
  }

  /** Takes further records of a partition whose earlier records are still being processed. */
  takeMore(position: Position, room: Room): ReceivedRecord[] {
    const key = `${position.topic} ${position.partition}`
    const parts = this.#fetched.get(key)
    if (position.state !== 'owned' || parts === undefined || parts.some(part => part.isRewind)) return []
    const records = this.#unpack(position, parts, room)
    if (parts.length === 0) this.#fetched.delete(key)
    if (parts.length < maxParts) this.#onRoom(position)
    return records
  }

  /** Takes records of one partition out of `parts`, until they have used up the room. */
  #unpack(position: Position, parts: Fetched[], room: Room): ReceivedRecord[] {
    const records: ReceivedRecord[] = []
    for (let part = parts[0]; part !== undefined; part = parts[0]) {
      // The offsets in a batch must ascend.
      if (part.isRewind === true && records.length > 0) break
      // If the topic was recreated, forget the committed offset, because it refers to the deleted topic.
      if (part.isRewind === true && part.epochs?.logId !== position.epochs.logId) position.committed = null
      if (part.isRewind === true) position.gaps = null
      position.epochs = part.epochs ?? position.epochs
      try {
        if (!unpack(part, position, records, room)) break
        parts.shift()
      } catch (error) {
        if (this.#suspects.get(position) === position.next)
          this.#failure = damaged(position, part.records.nextBatchOffset, error)
        this.#suspects.set(position, position.next)
        this.#fetchAgain(position)
        break
      }
    }
    return records
  }
}

function isFull({ records, bytes }: Room): boolean {
  return records <= 0 || bytes <= 0
}

/** Appends records to a list while there is room. Returns whether there are no more. */
function unpack(
  { topic, partition, records: cursor }: Fetched,
  position: Position,
  records: ReceivedRecord[],
  room: Room,
): boolean {
  while (!isFull(room)) {
    if (!cursor.next()) {
      position.next = cursor.nextOffset
      return true
    }
    const { offset, timestampMs, timestampType, key, value, headers } = cursor
    records.push({ topic, partition, offset, timestampMs, timestampType, key, value, headers })
    position.next = offset + 1
    room.records--
    room.bytes -= cursor.sizeBytes + recordOverheadBytes + headers.length * headerOverheadBytes
  }
  return false
}

function damaged({ topic, partition, next }: Position, nextOffset: number, error: unknown): KafkaError {
  if (error instanceof CodecError) return error
  const cause = (error instanceof DamagedRecordsError ? error.cause : error) as Error
  return new DamagedRecordsError(`${topic}-${partition}: `, { firstOffset: next, nextOffset }, cause)
}
