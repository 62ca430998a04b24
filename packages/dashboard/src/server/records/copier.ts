import type { Cluster, Header, OutgoingRecord, PartitionOffset } from '@vivarium/kafka-client'
import { isErrorHeader, originHeaders } from '../../api/dead-letters.ts'
import type { ReplayRequest, SkipReason } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import type { Payload } from './decoder.ts'
import { nameOf } from './ranges.ts'
import type { ScannedRecord } from './record.ts'

export interface CopierOptions extends Pick<ReplayRequest, 'to' | 'withoutErrors' | 'withUncommitted'> {
  /** Whether the user may use a topic. */
  isOpen(topic: string): boolean
  /** Reads some records of a topic as the user; those that no longer exist are left out. */
  read(topic: string, positions: readonly PartitionOffset[]): Promise<ScannedRecord[]>
  onSkip(reason: SkipReason): void
}

/** Converts records to their copies, and dead letters to the records that failed. */
export class Copier {
  readonly #cluster: Cluster
  readonly #options: CopierOptions
  /** The number of partitions of each topic to which records are copied. */
  readonly targets: Map<string, number> = new Map()

  constructor(cluster: Cluster, options: CopierOptions) {
    this.#cluster = cluster
    this.#options = options
  }

  async copiesOf(records: readonly ScannedRecord[]): Promise<OutgoingRecord[]> {
    const { to, withoutErrors, withUncommitted, onSkip } = this.#options
    const originals = withoutErrors ? await this.#originalsOf(records) : new Map()
    const copies: OutgoingRecord[] = []
    for (const record of records) {
      const { transaction } = record.metadata
      if (!withUncommitted && (transaction === 'aborted' || transaction === 'open')) {
        onSkip(transaction)
        continue
      }
      const stored = storedIn(record)
      const origin = originOf(stored.headers)
      const content = withoutErrors && isReference(stored, origin) ? originals.get(idOf(origin)) : stored
      if (content === undefined) {
        onSkip('deleted')
        continue
      }
      const topic = to ?? origin.topic
      if (topic === undefined)
        throw new RequestError(
          400,
          `${describe(record)} does not name the topic it failed in. Choose a target topic`,
        )
      const partitions = this.targets.get(topic) ?? (await this.#addTarget(topic))
      const { key, value, headers }: Payload = content
      copies.push({
        ...{ topic, key, value },
        headers: withoutErrors ? headers.filter(([name]) => !isErrorHeader(name)) : headers,
        // The original producer may have used another partitioner.
        ...(topic === origin.topic && origin.partition! < partitions && { partition: origin.partition! }),
      })
    }
    return copies
  }

  async #addTarget(topic: string): Promise<number> {
    this.#demandOpen(topic)
    const { partitions } = await this.#cluster.topic(topic)
    this.targets.set(topic, partitions.length)
    return partitions.length
  }

  /** Anybody who can produce a record can choose the topic in its headers. */
  #demandOpen(topic: string): void {
    if (!this.#options.isOpen(topic)) throw new RequestError(403, `The topic ${topic} is not open to you`)
  }

  async #originalsOf(records: readonly ScannedRecord[]): Promise<Map<string, Payload>> {
    const wanted = records.map(storedIn).flatMap(stored => {
      const origin = stored.value === null ? originOf(stored.headers) : {}
      return isReference(stored, origin) ? origin : []
    })
    const originals = new Map<string, Payload>()
    for (const [topic, positions] of Map.groupBy(wanted, one => one.topic)) {
      this.#demandOpen(topic)
      for (const record of await this.#options.read(topic, positions))
        originals.set(idOf(record.metadata), storedIn(record))
    }
    return originals
  }
}

type Origin = { [Fact in 'topic' | 'partition' | 'offset']?: PartitionOffset[Fact] | undefined }

function originOf(headers: readonly Header[]): Origin {
  const last = (names: ReadonlySet<string>) => headers.findLast(([name]) => names.has(name))?.[1] ?? undefined
  return {
    topic: last(originHeaders.topic)?.toString(),
    partition: numberIn(last(originHeaders.partition)),
    offset: numberIn(last(originHeaders.offset)),
  }
}

/** Spring writes these numbers in binary, all others as text. */
function numberIn(bytes: Buffer | undefined): number | undefined {
  if (bytes === undefined) return undefined
  if (/^\d{1,15}$/.test(bytes.toString())) return Number(bytes.toString())
  if (bytes[0] !== 0) return undefined
  return bytes.length === 4
    ? bytes.readUInt32BE()
    : bytes.length === 8
      ? Number(bytes.readBigUInt64BE())
      : undefined
}

/** Whether a dead letter only points to its record. Those of share groups do by default, and so do those of oversized records. */
function isReference({ key, value }: Payload, origin: Origin): origin is PartitionOffset {
  const { topic, partition, offset } = origin
  return (
    key === null && value === null && topic !== undefined && partition !== undefined && offset !== undefined
  )
}

function storedIn(record: ScannedRecord): Payload {
  if (record.visible.stored !== null) return record.visible.stored
  throw new RequestError(
    403,
    `${describe(record)} has fields that are hidden from you, so you cannot copy it`,
  )
}

function describe({ metadata }: ScannedRecord): string {
  return `The record at offset ${metadata.offset} of ${nameOf(metadata)}`
}

function idOf(position: PartitionOffset): string {
  return `${nameOf(position)} ${position.offset}`
}
