import type { TopicPartition } from '@vivarium/kafka-client'
import type { Fetched, KnownEnd, RecordCursor } from '@vivarium/kafka-client/internal'
import type { PrepareRecord } from './schema-loader.ts'

/** Records that are older than this are a backlog. */
export const backlogMs = 30_000

const maxWaitingChunks = 4

/** Fetched records of one partition that wait to be processed. */
export class PartitionQueue {
  readonly topic: string
  readonly partition: number
  /** The next record; its fields are those of the cursor. Null while the queue is empty, or waits for a schema. */
  head: RecordCursor | null = null
  /** Last known end offset of the partition. */
  endOffset: number
  /** Number of records that the task has taken. */
  taken = 0
  /** In a task with several inputs, the timestamp of the last record that was taken in its turn. */
  lastTakenMs = -1
  /** Whether the task must take no records, because the partition is too far ahead in event time. */
  isHeldBack = false
  #chunks: RecordCursor[] = []
  /** The number of fetch results that the queue has received. */
  received = 0
  /** An end offset that the task has asked for, and must reach before it takes records of other partitions. */
  confirmedEnd = 0
  #position: number
  /** The latest end offset that the brokers have reported. */
  knownEnd: KnownEnd | null = null
  /**
   * An earlier log end offset that the task is catching up to. Under steady input, the task may never reach
   * the latest end offset, but it will reach this one.
   */
  #goal: KnownEnd | null = null
  #readUntilMs = 0
  readonly #prepare: PrepareRecord | null
  #awaitsSchema = false
  /** The task takes no record from this offset on. It is finite only in a run to the end of the input. */
  readonly limit: number

  constructor(
    { topic, partition }: TopicPartition,
    offset: number,
    endOffset: number,
    prepare: PrepareRecord | null,
    limit = Number.POSITIVE_INFINITY,
  ) {
    this.limit = Math.max(limit, offset)
    this.#prepare = prepare
    this.topic = topic
    this.partition = partition
    this.#position = offset
    this.endOffset = Math.min(endOffset, this.limit)
  }

  /** Offset of the first record that has not been processed. */
  get position(): number {
    return this.head === null ? this.#position : this.head.offset
  }

  /** Whether enough records are buffered to pause fetching. */
  get isFull(): boolean {
    return this.#chunks.length > maxWaitingChunks || this.#position >= this.limit
  }

  get isEmpty(): boolean {
    return this.#chunks.length === 0
  }

  /** Whether fetched records wait for `open`. */
  get isUnopened(): boolean {
    return this.head === null && !this.#awaitsSchema && !this.isEmpty
  }

  get fetchedBytes(): number {
    return this.#chunks.reduce((sum, { fetchedBytes }) => sum + fetchedBytes, 0)
  }

  get decompressedBytes(): number {
    return this.#chunks[0]?.decompressedBytes ?? 0
  }

  /**
   * Whether the partition has records that are not fetched yet, or that wait for a schema. Records of other
   * partitions must not overtake them.
   */
  get isBehind(): boolean {
    return (
      this.#awaitsSchema ||
      (this.head === null &&
        this.#position < Math.max(this.endOffset, Math.min(this.confirmedEnd, this.limit)))
    )
  }

  /** The number of the fetch result that contains `head`, counted like `received`. */
  get headResult(): number {
    return this.received - this.#chunks.length + 1
  }

  /** The task has processed all records that were written before this wall-clock time. */
  readUntilMs(): number {
    for (const end of [this.#goal, this.knownEnd]) {
      this.#goal = end
      if (end === null) continue
      if (this.position < end.offset) break
      this.#readUntilMs = end.atMs
    }
    return this.#readUntilMs
  }

  add({ records, endOffset, isRewind }: Fetched): void {
    this.received++
    if (isRewind) this.confirmedEnd = 0
    this.#chunks.push(records)
    this.endOffset = Math.min(endOffset, this.limit)
  }

  /** Moves to the first of the records that have arrived while the queue was empty, which decompresses its batch. */
  open(): void {
    if (this.isUnopened) this.advance()
  }

  /** Moves to the next record. */
  advance(): void {
    for (let chunk = this.#chunks[0]; chunk !== undefined; chunk = this.#chunks[0]) {
      if (chunk.next()) {
        if (chunk.offset >= this.limit) return this.#stopAtLimit()
        const loading = this.#prepare?.(chunk)
        if (loading === undefined) this.head = chunk
        else void this.#await(loading, chunk)
        return
      }
      this.#position = Math.min(chunk.nextOffset, this.limit)
      this.#chunks.shift()
    }
    this.head = null
  }

  #stopAtLimit(): void {
    this.#position = this.limit
    this.#chunks = []
    this.head = null
  }

  async #await(loading: Promise<unknown>, record: RecordCursor): Promise<void> {
    this.head = null
    this.#position = record.offset
    this.#awaitsSchema = true
    await loading
    this.#awaitsSchema = false
    this.head = record
  }
}
