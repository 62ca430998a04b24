import {
  type Cluster,
  type OutgoingRecord,
  Producer,
  type ReceivedRecord,
  readTopics,
  type Topic,
} from '@vivarium/kafka-client'

type Content = string | Uint8Array | null

/** A record to write. Strings are encoded as UTF-8. */
export interface NewRecord {
  key?: Content
  value: Content
  headers?: Readonly<Record<string, Content>>
  /** Default: the partition that Java's producer would choose for the key. */
  partition?: number
  timestampMs?: number
}

/** A record that was read. If several headers have the same name, the last one wins. */
export interface StoredRecord<T = string> {
  partition: number
  offset: number
  timestampMs: number
  key: T | null
  value: T | null
  headers: Record<string, T | null>
}

/** A record of a typed topic. Its headers are strings. */
export interface DecodedRecord<K, V> extends Omit<StoredRecord, 'key' | 'value'> {
  key: K | null
  value: V | null
}

export interface ConsumeOptions {
  /** Wait until the topic has at least this many records. Default: do not wait. */
  count?: number
  /** Default: 4 seconds, which is less than the test timeout of Jest and Vitest. */
  timeoutMs?: number
  /** Return keys, values and headers as bytes instead of strings. */
  raw?: boolean
}

export async function produce(
  cluster: Cluster,
  topic: string,
  records: readonly (NewRecord | string | Uint8Array)[],
): Promise<void> {
  await using producer = new Producer(cluster)
  await producer.send(records.map(record => outgoing(topic, record)))
}

export function outgoing(topic: string, record: NewRecord | string | Uint8Array): OutgoingRecord {
  if (typeof record === 'string' || ArrayBuffer.isView(record)) return { topic, value: record }
  return { ...record, topic, headers: Object.entries(record.headers ?? {}) }
}

export async function consume(
  cluster: Cluster,
  source: string | Topic<unknown, unknown>,
  { count = 0, timeoutMs = 4_000, raw = false }: ConsumeOptions,
): Promise<StoredRecord<unknown>[]> {
  const isTyped = typeof source !== 'string'
  const topic = isTyped ? source.name : source
  const deadlineMs = performance.now() + timeoutMs
  const records: ReceivedRecord<unknown, unknown>[] = []
  const offsets = new Map<number, number>()
  for (;;) {
    // The program under test may create the topic with its first record.
    const exists = (await cluster.refresh(null)).some(({ name }) => name === topic)
    const options = { untilEnd: true, isReadCommitted: true }
    const from = { last: Infinity, offsets }
    const batches = isTyped
      ? readTopics(cluster, [{ ...from, topic: source }], options)
      : readTopics(cluster, [{ ...from, topic }], options)
    if (exists)
      for await (const batch of batches)
        for (const record of batch) {
          records.push(record)
          offsets.set(record.partition, record.offset + 1)
        }
    if (exists && records.length >= count) break
    if (count === 0) throw new Error(`topic ${topic} does not exist; pass a count to wait for its records`)
    if (performance.now() > deadlineMs) {
      const found = exists ? `it has ${records.length}` : 'it does not exist'
      throw new Error(
        `timed out after ${timeoutMs} ms waiting for ${count} records in topic ${topic}: ${found}`,
      )
    }
    await cluster.pause(5)
  }
  return records
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset)
    .map(record => storedRecord(record, raw, isTyped))
}

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

function storedRecord(
  record: ReceivedRecord<unknown, unknown>,
  raw: boolean,
  isDecoded: boolean,
): StoredRecord<unknown> {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  const decode = (bytes: Buffer | null) => {
    try {
      return raw || bytes === null ? bytes : utf8.decode(bytes)
    } catch {
      throw new Error(
        `the record at offset ${offset} of ${topic}-${partition} is not UTF-8; pass { raw: true }`,
      )
    }
  }
  const content = (part: unknown) => (isDecoded ? part : decode(part as Buffer | null))
  return {
    partition,
    offset,
    timestampMs,
    key: content(key),
    value: content(value),
    headers: Object.fromEntries(headers.map(([name, bytes]) => [name, decode(bytes)])),
  }
}
