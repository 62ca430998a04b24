import { asError, isRetriable, KafkaError } from '../common/errors.ts'
import { attribute, faultOf } from '../common/faults.ts'
import type { Content, OutgoingHeader, OutgoingRecord } from '../common/records.ts'
import type { WriteFormat } from '../formats/formats.ts'
import type { WritableTopic } from '../formats/topic.ts'
import { checkRecord } from './batch-writer.ts'

/** A record for a topic that was declared with `topic()`. */
export interface TypedRecord<K, V> extends Omit<OutgoingRecord, 'topic' | 'key' | 'value'> {
  topic: WritableTopic<K, V>
  key?: NoInfer<K> | null
  value: NoInfer<V> | null
}

export type AnyRecord = OutgoingRecord | TypedRecord<unknown, unknown>

/** A record as a program passes it to `send`. Its headers are `[name, value]` pairs, or an object. */
export type RecordInput<R> = Omit<R, 'headers'> & {
  headers?: readonly OutgoingHeader[] | Readonly<Record<string, Content>>
}

export type OneOrMany<T> = T | readonly T[]

/** The argument of `send` and `produce`. */
export type RecordsInput<K, V> = OneOrMany<RecordInput<OutgoingRecord> | RecordInput<TypedRecord<K, V>>>

export interface SerializedRecord extends OutgoingRecord {
  /** The bytes that determine the partition, if not the whole key does. */
  partitionKey?: Uint8Array
}

/** Memory that a waiting record is assumed to take beside its key and value. */
const overheadBytes = 100

export function isTyped(record: AnyRecord): record is TypedRecord<unknown, unknown> {
  const topic = record?.topic
  return typeof topic === 'object' && typeof topic?.value?.serialize === 'function'
}

/**
 * Converts the argument of `send` to an array of records with `[name, value]` headers. An array that is
 * already in this form is not copied. An invalid argument is returned unchanged, so that the later validation
 * can report it.
 */
export function normalizeRecords(input: RecordsInput<unknown, unknown>): readonly AnyRecord[] {
  const records = ('topic' in Object(input) ? [input] : input) as readonly AnyRecord[]
  if (!Array.isArray(records) || !records.some(hasHeaderObject)) return records
  return records.map(record =>
    hasHeaderObject(record) ? { ...record, headers: Object.entries(record.headers) } : record,
  )
}

function hasHeaderObject(record: AnyRecord): boolean {
  const headers: unknown = record?.headers
  return typeof headers === 'object' && headers !== null && !(Symbol.iterator in headers)
}

/** Loads the schemas that typed records need. Returns null if they are all known. */
export function loadSchemas(records: readonly AnyRecord[]): Promise<unknown> | null {
  const loading = new Set<Promise<void> | undefined>()
  for (const record of records) {
    if (!isTyped(record)) continue
    if (record.key !== undefined && record.key !== null) loading.add(record.topic.key.prepareSerialize?.())
    if (record.value !== null) loading.add(record.topic.value.prepareSerialize?.())
  }
  loading.delete(undefined)
  return loading.size === 0 ? null : Promise.all(loading)
}

/** Returns a copy of a record, with bytes instead of a typed key and value. Call `loadSchemas` first. */
export function serialize(record: AnyRecord): SerializedRecord {
  if (!isTyped(record)) return { ...record }
  const { topic, key = null, value } = record
  return {
    ...record,
    topic: topic.name,
    key: serializePart('key', topic.name, topic.key, key),
    value: serializePart('value', topic.name, topic.value, value),
    ...(key !== null && topic.key.placedBy !== undefined && { partitionKey: topic.key.placedBy(key) }),
  }
}

/** Like `serialize`, but leaves out the key and value of a typed record, whose schemas are not loaded yet. */
export function withoutContent(record: AnyRecord): SerializedRecord {
  return isTyped(record) ? { ...record, topic: record.topic.name, key: null, value: null } : { ...record }
}

function serializePart(
  part: string,
  topic: string,
  format: WriteFormat<unknown>,
  value: unknown,
): Uint8Array | null {
  try {
    return value === null ? null : format.serialize(value)
  } catch (error) {
    const problem = `a record's ${part} for ${topic} cannot be serialized as ${format.name}: ${asError(error).message}`
    const failure = new KafkaError(problem, { isRetriable: isRetriable(error), cause: error })
    throw attribute(failure, isRetriable(error) ? faultOf(error) : 'record')
  }
}

/** Checks records, and returns the number of partitions that each topic needs for them. */
export function neededPartitions(records: readonly OutgoingRecord[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { topic, partition = 0, key = null, value, timestampMs = 0, headers } of records) {
    checkDestination(topic, partition)
    checkRecord(key, value, timestampMs, headers)
    if ((counts.get(topic) ?? 0) <= partition) counts.set(topic, partition + 1)
  }
  return counts
}

export function checkDestination(topic: string, partition: number): void {
  if (typeof topic !== 'string' || topic === '')
    throw new KafkaError(`a record must name its topic, which is ${topic === '' ? 'empty' : topic}`)
  if (!Number.isInteger(partition) || partition < 0)
    throw new KafkaError(`a record for ${topic} has the partition ${partition}; it takes a number from 0`)
}

/**
 * Copies a record, including its buffers. The application may reuse the record and the buffers while the
 * producer is still waiting to choose a partition.
 */
export function copyOf({
  topic,
  partition,
  key = null,
  value,
  timestampMs,
  headers,
  partitionKey,
}: SerializedRecord): SerializedRecord {
  const own = (content: Content) => (content instanceof Uint8Array ? Buffer.from(content) : content)
  return {
    topic,
    key: own(key),
    value: own(value),
    ...(partition !== undefined && { partition }),
    ...(timestampMs !== undefined && { timestampMs }),
    ...(headers !== undefined && {
      headers: headers.map(([name, content]) => [name, own(content)] as const),
    }),
    ...(partitionKey !== undefined && { partitionKey }),
  }
}

/** Estimates the memory of records that are in no batch yet. */
export function sizeOf(records: readonly OutgoingRecord[]): number {
  let bytes = 0
  for (const { key, value, headers = [] } of records) {
    bytes += overheadBytes + (key?.length ?? 0) + (value?.length ?? 0)
    for (const [name, content] of headers) bytes += name.length + (content?.length ?? 0)
  }
  return bytes
}
