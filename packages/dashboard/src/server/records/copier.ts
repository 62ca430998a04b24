import type { Cluster, Header, OutgoingRecord, PartitionOffset } from '@vivarium/kafka-client'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { isErrorHeader, originHeader } from '../../api/dead-letters.ts'
import type { ReplayRequest, SkipReason } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import { protectAuditTopic } from '../users/audit-protection.ts'
import type { Payload } from './decoder.ts'
import type { Metadata, ScannedRecord } from './record.ts'

/**
 * The maximum total size of the original records that are held in memory at once. A dead letter may contain
 * only a reference to its original record, so a small batch of dead letters can refer to gigabytes. A batch
 * whose original records exceed this limit is split.
 */
const maxOriginalBytes = 16 * 1024 * 1024

/** The record to which a dead letter points. */
type Original = Payload & Pick<Metadata, 'transaction'>

interface Copies {
  copies: OutgoingRecord[]
  sources: ScannedRecord[]
}

export interface CopierOptions extends Pick<ReplayRequest, 'to' | 'withoutErrors' | 'withUncommitted'> {
  /** Whether the user may use a topic. */
  isOpen(topic: string): boolean
  /** Reads some records of a topic as the user; those that no longer exist are left out. */
  read(topic: string, positions: readonly PartitionOffset[]): AsyncIterable<ScannedRecord>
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

  /**
   * Yields the copies in order, in batches of bounded size. With each batch, `last` identifies the last
   * source record that the batch covers, and `sources` are the records that have a copy in it.
   */
  async *batchesOf(records: readonly ScannedRecord[]): AsyncGenerator<Copies & { last: Metadata }> {
    for (let at = 0, length = records.length; at < records.length; ) {
      const part = records.slice(at, at + length)
      const originals = await this.#originalsOf(part)
      if (originals === null) {
        length = Math.ceil(part.length / 2)
        continue
      }
      yield { ...(await this.#copiesOf(part, originals)), last: part.at(-1)!.metadata }
      at += part.length
    }
  }

  async #copiesOf(
    records: readonly ScannedRecord[],
    originals: ReadonlyMap<string, Original>,
  ): Promise<Copies> {
    const { to, withoutErrors, onSkip } = this.#options
    const copies: OutgoingRecord[] = []
    const sources: ScannedRecord[] = []
    for (const record of records) {
      if (this.#skips(record.metadata)) continue
      const stored = storedIn(record)
      const origin = originOf(stored.headers)
      let content = stored
      if (this.#followsReferences && isReference(stored, origin)) {
        const original = originals.get(idOf(origin))
        if (original === undefined) onSkip('deleted')
        if (original === undefined || this.#skips(original)) continue
        const errors = stored.headers.filter(([name]) => isErrorHeader(name))
        content = { ...original, headers: [...original.headers, ...errors] }
      }
      const topic = to ?? origin.topic
      if (topic === undefined)
        throw new RequestError(
          400,
          `${describe(record)} does not name the topic it failed in. Choose a target topic (--to on the command line)`,
        )
      const partitions = this.targets.get(topic) ?? (await this.#addTarget(topic))
      const { key, value, headers } = content
      sources.push(record)
      copies.push({
        topic,
        key,
        value,
        headers: withoutErrors ? headers.filter(([name]) => !isErrorHeader(name)) : headers,
        // Keep the original partition, because the original producer may have used a different partitioner.
        ...(topic === origin.topic && origin.partition! < partitions && { partition: origin.partition! }),
      })
    }
    return { copies, sources }
  }

  /**
   * Whether to copy the original record in place of a dead letter that only references that record. The dead
   * letter itself is copied only if the user has chosen a target topic and wants to keep the error headers.
   */
  get #followsReferences(): boolean {
    return this.#options.withoutErrors || this.#options.to === undefined
  }

  /** Whether a record is left out because of its transaction. Counts it if so. */
  #skips({ transaction }: Pick<Metadata, 'transaction'>): boolean {
    if (this.#options.withUncommitted || (transaction !== 'aborted' && transaction !== 'open')) return false
    this.#options.onSkip(transaction)
    return true
  }

  async #addTarget(topic: string): Promise<number> {
    this.#demandOpen(topic)
    protectAuditTopic(topic)
    const { partitions } = await this.#cluster.topic(topic)
    this.targets.set(topic, partitions.length)
    return partitions.length
  }

  /**
   * Checks that the user may access a topic named in a header, because any producer can put any topic there.
   */
  #demandOpen(topic: string): void {
    if (!this.#options.isOpen(topic)) throw new RequestError(403, `The topic ${topic} is not open to you`)
  }

  /** Null if the originals of several records are too large to be held together. */
  async #originalsOf(records: readonly ScannedRecord[]): Promise<Map<string, Original> | null> {
    const originals = new Map<string, Original>()
    if (!this.#followsReferences) return originals
    const wanted = records.map(storedIn).flatMap(stored => {
      const origin = stored.value === null ? originOf(stored.headers) : {}
      return isReference(stored, origin) ? origin : []
    })
    let totalBytes = 0
    // Copy the bytes, because a buffer view would keep the whole fetch response in memory.
    const own = (bytes: Buffer | null) => {
      totalBytes += bytes?.length ?? 0
      return bytes && Buffer.from(bytes)
    }
    for (const [topic, positions] of Map.groupBy(wanted, position => position.topic)) {
      this.#demandOpen(topic)
      for await (const record of this.#options.read(topic, positions)) {
        const { key, value, headers } = storedIn(record)
        originals.set(idOf(record.metadata), {
          key: own(key),
          value: own(value),
          transaction: record.metadata.transaction,
          headers: headers.map(([name, bytes]) => [name, own(bytes)]),
        })
        if (totalBytes > maxOriginalBytes && records.length > 1) return null
      }
    }
    return originals
  }
}

type Origin = { [Fact in 'topic' | 'partition' | 'offset']?: PartitionOffset[Fact] | undefined }

function originOf(headers: readonly Header[]): Origin {
  return {
    topic: originHeader(headers, 'topic')?.toString(),
    partition: numberIn(originHeader(headers, 'partition')),
    offset: numberIn(originHeader(headers, 'offset')),
  }
}

/**
 * Parses a partition or offset header. Spring writes these numbers in binary, and all other libraries as
 * text.
 */
function numberIn(bytes: Buffer | null | undefined): number | undefined {
  if (bytes == null) return undefined
  if (/^\d{1,15}$/.test(bytes.toString())) return Number(bytes.toString())
  if (bytes[0] !== 0) return undefined
  return bytes.length === 4
    ? bytes.readUInt32BE()
    : bytes.length === 8
      ? Number(bytes.readBigUInt64BE())
      : undefined
}

/**
 * Whether a dead letter is only a reference to the original record. Dead letters from share groups are
 * references by default, and so are dead letters for oversized records.
 */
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
  return `The record at offset ${metadata.offset} of ${partitionName(metadata)}`
}

function idOf(position: PartitionOffset): string {
  return `${partitionName(position)} ${position.offset}`
}
