import { type Cluster, type PartitionOffset, Producer } from '@vivarium/kafka-client'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { type Schemas, subjectsOf } from '@vivarium/registry/internal/codecs'
import {
  type NewRecord,
  type Position,
  type RecordEvent,
  type RecordQuery,
  type RecordSelection,
  type RecordView,
  recordSelection,
  type TopicSchemas,
} from '../../api/records.ts'
import { RequestError } from '../http.ts'
import type { MaskRule } from '../users/masks.ts'
import { Browse } from './browse.ts'
import { Formats } from './formats.ts'
import { fromBase64, partsWithSchema } from './import.ts'
import { PolledScans } from './polled-scans.ts'
import { rangesOf } from './ranges.ts'
import type { ScannedRecord } from './record.ts'
import { Scan } from './scan.ts'

/** The maximum number of bytes of a key or value that the dashboard shows. Exports have no such limit. */
const maxShownBytes = 2 * 1024 * 1024

/** The permissions of the user for whom records are read. */
export interface Viewer {
  /** May change while records are read. */
  masks: readonly MaskRule[]
  isOpen(topic: string): boolean
}

type FormatChoice = Partial<Pick<RecordSelection, 'keyFormat' | 'valueFormat'>>

/** Reads and produces records. */
export class Records {
  readonly cluster: Cluster
  /** null without a schema registry. */
  readonly schemas: Schemas | null
  readonly formats: Formats
  readonly polled: PolledScans = new PolledScans()
  readonly #producer: Producer

  constructor(cluster: Cluster, schemas: Schemas | null = null, formats: Formats = new Formats()) {
    this.cluster = cluster
    this.schemas = schemas
    this.formats = formats
    this.#producer = new Producer(cluster, { deliveryTimeoutMs: 10_000 })
  }

  async scan(topic: string, selection: RecordSelection, viewer: Viewer): Promise<Scan> {
    if (selection.from === 'live' && selection.latest === 'true')
      throw new RequestError(400, 'latest: cannot be combined with a live tail')
    const ranges = await rangesOf(this.cluster, topic, selection, viewer.isOpen)
    return new Scan(this.cluster, topic, selection, ranges, {
      schemas: this.schemas,
      formats: this.formats,
      masks: () => viewer.masks,
    })
  }

  /** Reports errors as events, because the response has begun by then. */
  async *browse(
    topic: string,
    query: RecordQuery,
    viewer: Viewer,
    signal: AbortSignal,
  ): AsyncGenerator<RecordEvent> {
    try {
      yield* new Browse(this.cluster, await this.scan(topic, query, viewer), query, signal).events()
    } catch (error) {
      reportIfBug(error)
      if (!signal.aborted) yield { error: (error as Error).message }
    }
  }

  /**
   * Reads the records at `positions`, and skips records that do not exist. Throws if a record may exist but
   * cannot be read.
   */
  async *readAt(
    topic: string,
    positions: readonly Position[],
    viewer: Viewer,
    {
      formats = {},
      signal = new AbortController().signal,
    }: { formats?: FormatChoice; signal?: AbortSignal } = {},
  ): AsyncGenerator<ScannedRecord> {
    const only = positions.map(({ partition, offset }) => `${partition}:${offset}`).join()
    const partitions = new Set(positions.map(({ partition }) => partition))
    const partition = partitions.size === 1 ? positions[0]!.partition : undefined
    const scan = await this.scan(topic, { ...recordSelection.parse(formats), only, partition }, viewer)
    if (scan.ranges.problem !== null) throw new RequestError(503, scan.ranges.problem)
    for await (const { records, damage } of scan.read(signal)) {
      if (damage !== undefined) throw new RequestError(502, damage)
      yield* records
    }
  }

  /** The same, as a list. */
  async at(...wanted: Parameters<Records['readAt']>): Promise<ScannedRecord[]> {
    const found: ScannedRecord[] = []
    for await (const record of this.readAt(...wanted)) found.push(record)
    return found
  }

  async one(
    { topic, partition, offset }: PartitionOffset,
    viewer: Viewer,
    formats: FormatChoice,
  ): Promise<RecordView> {
    const [record] = await this.at(topic, [{ partition, offset }], viewer, { formats })
    if (record === undefined) throw noRecord({ topic, partition, offset })
    return record.view(maxShownBytes, { requestedTopic: topic })
  }

  async produce(topic: string, record: NewRecord): Promise<void> {
    const { partition, headers, encoding } = record
    const count = (await this.cluster.topic(topic)).partitions.length
    if (partition !== undefined && partition >= count)
      throw new RequestError(400, `partition: ${topic} has ${count} partitions, from 0 on`)
    const withSchema =
      record.withSchema ??
      (encoding === 'base64' ? [] : await partsWithSchema(this.schemas, topic, 'set withSchema to []'))
    const bytes = (text: string | null) =>
      text === null ? null : encoding === 'base64' ? fromBase64(text) : Buffer.from(text)
    const encoded = async (part: 'key' | 'value') => {
      const text = record[part]
      try {
        if (text === null || !withSchema.includes(part)) return bytes(text)
        if (this.schemas === null) throw new Error('the dashboard has no schema registry')
        return await this.schemas.write(subjectsOf(topic)[part], text)
      } catch (error) {
        throw new RequestError(400, `${part}: ${(error as Error).message}`)
      }
    }
    await this.#producer.send([
      {
        topic,
        key: await encoded('key'),
        value: await encoded('value'),
        headers: headers.map(([name, value]) => [name, bytes(value)] as const),
        ...(partition !== undefined && { partition }),
      },
    ])
  }

  /** The schemas with which a topic's records are produced. */
  async schemasOf(topic: string): Promise<TopicSchemas> {
    return (await this.schemas?.of(topic)) ?? { key: null, value: null }
  }

  close(): void {
    this.polled.close()
    this.#producer.stop()
  }
}

export function noRecord({ topic, partition, offset }: PartitionOffset): RequestError {
  return new RequestError(404, `${topic}-${partition} has no record at offset ${offset}`)
}
