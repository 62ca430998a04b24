/**
 * Finds out whether a task may have missed tombstones in the topic of a table, and if so, reads that topic's keys.
 *
 * A key that the topic lacks was deleted, unless retention or DeleteRecords has removed it. A table keeps such rows. So
 * the keys count only if the topic is merely compacted, and its partition still starts at offset 0. Otherwise the
 * table keeps all rows, with a warning.
 */
import { Admin, type Cluster, errorCodes, ServerError, type TopicPartition } from '@vivarium/kafka-client'
import { DecoderError, offsetsOf, PartitionReader, type RecordCursor } from '@vivarium/kafka-client/internal'
import { sleep } from '@vivarium/platform'
import { bytes, type Format } from '../../formats.ts'
import { idOf } from '../../state/ids.ts'
import { idMaker } from '../../state/rows.ts'
import { resetTool } from '../expired-offsets.ts'
import { catchRecoverable, isRecoverable, retryDelayMs } from '../record-errors.ts'
import type { SchemaLoader } from '../schema-loader.ts'
import { tombstoneRetentionMs } from '../state-reader.ts'
import type { TableOfTopic } from './tables-of-topics.ts'
import { TopicKeys } from './topic-keys.ts'

/** The parts of an instance that a comparison uses. */
interface Parts {
  readonly cluster: Cluster
  readonly schemas: SchemaLoader
  /** Whether a table keeps the rows of an earlier topic with the same name. */
  keepsOldRows(topic: string): boolean
  warn(message: string): void
  onRetry(error: Error): void
  wake(): void
}

interface Question {
  readonly table: TableOfTopic
  readonly partition: number
  /** The offset after the last processed record; null if it is not known. */
  readonly position: number | null
  /** The table has all deletions from before this wall-clock time. */
  readonly completeUntilMs: number
  readonly signal: AbortSignal
}

interface Answer {
  /** Null if no row must be deleted. */
  readonly keys: TopicKeys | null
  /** The topic's `delete.retention.ms`. */
  readonly retentionMs: number
  /** False if no tombstone can have expired yet, so that the topic was not examined. */
  readonly isChecked: boolean
}

export class TopicComparison {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Answers in the background, and retries while the brokers are down, unless the question's signal aborts. */
  ask(question: Question, onAnswer: (answer: Answer) => void, onError: (error: Error) => void): void {
    const { cluster, onRetry, wake } = this.#parts
    const answer = async () => {
      while (!this.#isOver(question)) {
        const error = await catchRecoverable(async () => {
          const found = await this.#answer(question)
          if (!this.#isOver(question)) onAnswer(found)
        })
        if (error === null) return
        onRetry(error)
        await sleep(cluster.clock, retryDelayMs, cluster.closing)
      }
    }
    void answer().catch(onError).then(wake)
  }

  #isOver({ signal }: Question): boolean {
    return signal.aborted || this.#parts.cluster.isClosed
  }

  async #answer(question: Question): Promise<Answer> {
    const { cluster, warn } = this.#parts
    const { table, partition, position, completeUntilMs } = question
    const place = { topic: table.topic, partition }
    const { policy, retentionMs } = await this.#settingsOf(table.topic)
    const nothing = { keys: null, retentionMs, isChecked: true }
    if (cluster.clock.wallMs() - completeUntilMs <= retentionMs) return { ...nothing, isChecked: false }
    const start = await this.#offsetOf(place, 'earliest')
    const isCompacted = policy?.includes('compact') !== false
    const mayHaveMissed =
      position === null
        ? isCompacted || start > 0
        : start > position || (isCompacted && (await this.#hasGap(question, position)))
    if (!mayHaveMissed) return nothing
    const keys = this.#obstacleOf(place, policy, start) === null ? await this.#readKeys(question) : null
    // Records may have been deleted while the keys were read.
    const obstacle = this.#obstacleOf(place, policy, await this.#offsetOf(place, 'earliest'))
    if (obstacle === null) return { ...nothing, keys }
    warn(
      `table '${table.step.name}' may keep deleted rows: it has not read ${table.topic}-${partition} for so long that tombstones there may have expired. It cannot be compared with the topic, because ${obstacle}. Delete those keys again, or reset the application with ${resetTool} to keep only the rows that the topic has`,
    )
    return nothing
  }

  /** Returns why the topic may lack rows that were never deleted; null if it has all. */
  #obstacleOf({ topic }: TopicPartition, policy: string | null, start: number): string | null {
    if (policy === null) return 'the application lacks the ACL DescribeConfigs on it'
    if (policy !== 'compact') return `cleanup.policy=${policy} also removes rows that were not deleted`
    if (start > 0) return `the records before offset ${start} were removed`
    return this.#parts.keepsOldRows(topic) ? 'it keeps the rows of an earlier topic with that name' : null
  }

  /** The policy is null if the application may not know it. */
  async #settingsOf(name: string): Promise<{ policy: string | null; retentionMs: number }> {
    const names = ['cleanup.policy', 'delete.retention.ms']
    try {
      const entries = await new Admin(this.#parts.cluster).describeConfigs({ type: 'topic', name }, names)
      const [policy, retention] = names.map(wanted => entries.find(entry => entry.name === wanted)?.value)
      return { policy: policy ?? null, retentionMs: Number(retention ?? tombstoneRetentionMs) }
    } catch (error) {
      if (!(error instanceof ServerError) || error.code !== errorCodes.TOPIC_AUTHORIZATION_FAILED) throw error
      return { policy: null, retentionMs: tombstoneRetentionMs }
    }
  }

  async #offsetOf(place: TopicPartition, which: 'earliest' | 'latest'): Promise<number> {
    const [found] = await offsetsOf(this.#parts.cluster, [place], which, true)
    return found!.offset
  }

  /** Whether an offset from `position` on has no record. A transaction marker looks the same as a removed record. */
  async #hasGap(question: Question, position: number): Promise<boolean> {
    let expected = position
    for await (const records of this.#read(question, position)) {
      while (records.next()) if (records.offset > expected++) return true
      if (records.nextOffset > expected) return true
    }
    return false
  }

  async #readKeys(question: Question): Promise<TopicKeys> {
    const { source, spec } = question.table
    const prepare = this.#parts.schemas.forReading({ key: source.key, value: bytes as Format<unknown> })
    const storedIdOf = idMaker(spec.key)
    const keys = new TopicKeys()
    for await (const records of this.#read(question, 0))
      while (records.next()) {
        const { buffer, keyStart, keyEnd } = records
        if (keyStart < 0) continue
        const loading = prepare?.(records)
        if (loading !== undefined) await loading
        // A row that was restored from the topic has the bytes of its key as its id. Others have the key as it is written again.
        const rawId = idOf(buffer.subarray(keyStart, keyEnd))
        const id =
          unlessUnreadable(() => storedIdOf(source.key.deserialize(buffer, keyStart, keyEnd))) ?? rawId
        keys.add(id)
        if (id !== rawId) keys.add(rawId)
      }
    return keys
  }

  /**
   * Reads until a fetch reaches the end that the partition has at that moment. An earlier end would not do, because
   * compaction can meanwhile remove a key's record in favour of a later one.
   */
  async *#read(question: Question, from: number): AsyncGenerator<RecordCursor> {
    const place = { topic: question.table.topic, partition: question.partition }
    const end = await this.#offsetOf(place, 'latest')
    if (from >= end) return
    const reader = new PartitionReader(this.#parts.cluster, { isReadCommitted: true, outOfRange: 'earliest' })
    try {
      reader.add(place, from)
      while (!this.#isOver(question))
        for (const { records, endOffset } of await reader.poll(1_000)) {
          yield records
          if (records.nextOffset >= Math.max(end, endOffset)) return
        }
    } finally {
      reader.close()
    }
  }
}

/** The task has no row for a key that it could not read, and reports that record itself. */
function unlessUnreadable<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (isRecoverable(error) || error instanceof DecoderError) throw error
    return null
  }
}
