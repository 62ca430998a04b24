import type { ConfigEntry, OutgoingRecord, TopicInfo } from '@vivarium/kafka-client'
import { reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import { type Schemas, subjectsOf } from '@vivarium/registry/internal/codecs'
import type { Content, ImportQuery } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import type { Formats } from './formats.ts'
import { atLine, type FileRecord } from './import-files.ts'
import { checkLimits } from './topic-limits.ts'
import type { Transfer } from './transfer.ts'

const maxBatchRecords = 2_000
const maxBatchBytes = 4 * 1024 * 1024
/** Even an empty header takes memory. */
const headerOverheadBytes = 32
const maxNamedFields = 10

const parts = ['key', 'value'] as const
type Part = (typeof parts)[number]

/** The topic of an import. `configs` is null if its configuration cannot be read. */
export type ImportTarget = TopicInfo & { configs: readonly ConfigEntry[] | null }

/** Converts the records of a file to those of a topic. */
export class Import {
  readonly #topic: ImportTarget
  readonly #query: ImportQuery
  readonly #schemas: Schemas | null
  readonly #formats: Formats
  readonly #encoders = new Map<Part, (json: string) => Buffer>()
  readonly #recognizers = new Map<Part, (bytes: Buffer) => boolean>()
  /** The parts for which the topic has a schema; null until a record needs to know. */
  #partsWithSchema: readonly Part[] | null = null
  /** All records before this line have been sent. */
  #nextLine: number
  /** The last line of the batch that is being sent; null between batches. */
  #sendingTo: number | null = null

  constructor(topic: ImportTarget, query: ImportQuery, schemas: Schemas | null, formats: Formats) {
    this.#topic = topic
    this.#query = query
    this.#schemas = schemas
    this.#formats = formats
    this.#nextLine = query.fromLine
  }

  /** Tells the user how to go on after `run` has failed or was cancelled. */
  get advice(): string {
    const doubt =
      this.#sendingTo === null
        ? ''
        : ` Some records of lines ${this.#nextLine} to ${this.#sendingTo} may have been stored, and would then be stored twice.`
    return `To go on, import the file again from line ${this.#nextLine}.${doubt}`
  }

  /** Passes the records to `send` in batches, without those of aborted and open transactions. */
  async run(
    file: AsyncIterable<FileRecord>,
    transfer: Transfer,
    send: (batch: OutgoingRecord[]) => Promise<void>,
  ): Promise<void> {
    let batch: OutgoingRecord[] = []
    let bytes = 0
    let lastLine = 0
    const flush = async () => {
      transfer.signal.throwIfAborted()
      this.#sendingTo = lastLine
      await send(batch)
      this.#sendingTo = null
      this.#nextLine = lastLine + 1
      transfer.view.written += batch.length
      batch = []
      bytes = 0
    }
    const ignored = new Set<string>()
    const notices = new Map<string, string>()
    const notify = (kind: 'ignored' | 'ambiguous' | 'unchecked' | Part, text: string) => {
      transfer.view.notices = [...notices.set(kind, text).values()]
    }
    if (this.#topic.configs === null)
      notify(
        'unchecked',
        `The configuration of ${this.#topic.name} cannot be read, so keys and sizes are not checked.`,
      )
    for await (const record of file) {
      if (record.line < this.#query.fromLine) continue
      if (record.isAmbiguous && !notices.has('ambiguous'))
        notify(
          'ambiguous',
          `Line ${record.line} has an object with "text" or "base64", which is imported as JSON. If the file is an edited export, keep "offset" and "size" in each line.`,
        )
      for (const name of record.ignored ?? [])
        if (ignored.size < maxNamedFields && !ignored.has(name))
          notify('ignored', noticeAbout(ignored.add(name), this.#query.as))
      if (record.transaction === 'aborted' || record.transaction === 'open') {
        transfer.skip(record.transaction)
        continue
      }
      this.#partsWithSchema ??=
        this.#query.withoutSchema === 'true'
          ? []
          : await partsWithSchema(this.#schemas, this.#topic.name, 'import without a schema')
      for (const part of this.#partsWithSchema) {
        if (record[part] === null || (await this.#hasTopicSchema(record, part))) continue
        record[part] = atLine(record.line, () => toEncode(record, part))
        if (!notices.has(part)) notify(part, `Each ${part} is encoded with the topic's latest schema.`)
      }
      for (const part of parts) if (record[part]?.schema !== undefined) await this.#loadSchema(record, part)
      const outgoing = atLine(record.line, () => this.#convert(record))
      batch.push(outgoing)
      lastLine = record.line
      bytes += (outgoing.key?.length ?? 0) + (outgoing.value?.length ?? 0)
      for (const [name, content] of outgoing.headers!)
        bytes += headerOverheadBytes + name.length + (content?.length ?? 0)
      if (batch.length >= maxBatchRecords || bytes >= maxBatchBytes) await flush()
    }
    if (batch.length > 0) await flush()
  }

  /** Whether an export has the bytes of a key or value, and these have a version of this topic's schema. */
  async #hasTopicSchema(record: FileRecord, part: Part): Promise<boolean> {
    const content = record[part]!
    const stored = content.raw ?? ('base64' in content ? content.base64 : undefined)
    if (stored === undefined) return false
    if (!this.#recognizers.has(part))
      this.#recognizers.set(part, await this.#schemas!.recognizerOf(subjectsOf(this.#topic.name)[part]))
    return this.#recognizers.get(part)!(atLine(record.line, () => fromBase64(stored)))
  }

  async #loadSchema(record: FileRecord, part: Part): Promise<void> {
    const content = record[part]!
    const subject = subjectsOf(this.#topic.name)[part]
    if (typeof content.raw === 'string') {
      const raw = Buffer.from(content.raw, 'base64')
      if (this.#schemas?.isNew(raw, subject)) await this.#schemas.learn(raw, subject)
    } else if ('text' in content && !this.#encoders.has(part))
      try {
        if (this.#schemas === null) throw new Error('the dashboard has no schema registry')
        this.#encoders.set(part, await this.#schemas.encoderOf(subject))
      } catch (error) {
        throw new RequestError(
          400,
          `line ${record.line}: the ${part} needs a schema, but ${(error as Error).message}`,
        )
      }
  }

  #convert(source: FileRecord): OutgoingRecord {
    const { key, value, headers, partition, ts } = source
    const { name: topic, partitions } = this.#topic
    const record: OutgoingRecord = {
      topic,
      key: key && this.#keyOf(key, source),
      value: value && this.#bytesOf(value, 'value'),
      headers: headers.map(([name, content]) => [name, content && plainBytes(content)]),
    }
    if (this.#query.keepsPartitions === 'true' && partition !== undefined) {
      if (!isNatural(partition) || partition >= partitions.length)
        throw new Error(`${topic} has no partition ${JSON.stringify(partition)}`)
      record.partition = partition
    }
    if (this.#query.keepsTimestamps === 'true' && ts !== undefined) {
      if (!isNatural(ts))
        throw new Error(
          'the timestamp must be milliseconds since the Unix epoch, or in CSV ISO 8601 with a time zone',
        )
      record.timestampMs = ts
    }
    checkLimits(record, this.#topic.configs ?? [], Date.now())
    return record
  }

  /** CSV and exports put no quotes around a plain key, so only the schema can tell whether 123 is a string. */
  #keyOf(key: Content, { parsed, isExport }: FileRecord): Buffer {
    if (!('text' in key) || key.schema === undefined || key.raw !== undefined || key.cut !== undefined)
      return this.#bytesOf(key, 'key')
    const mayBeString = parsed === undefined || isExport
    let problem: string | undefined
    for (const text of mayBeString ? [key.text, JSON.stringify(key.text)] : [key.text])
      try {
        return this.#bytesOf({ ...key, text }, 'key')
      } catch (error) {
        problem ??= (error as Error).message.replace(/^the value: /, '')
      }
    throw new Error(`the key does not match its schema: ${problem}`)
  }

  #bytesOf(content: Content, part: Part): Buffer {
    const { raw, schema, format } = content
    if (raw !== undefined) {
      const bytes = fromBase64(raw)
      const decoded = 'text' in content ? this.#decode(bytes, content, part) : undefined
      if ('text' in content && decoded !== undefined && decoded !== content.text) {
        const fix =
          format === undefined ? 'Remove "raw" to encode the text with the latest schema' : 'Undo the edit'
        throw new Error(`the text of the ${part} is not what its "raw" bytes decode to. ${fix}`)
      }
      return bytes
    }
    if ('base64' in content || content.cut !== undefined) return plainBytes(content)
    if (format !== undefined)
      throw new Error(`the ${part} was decoded as ${format}. Export it as JSON Lines, which keeps its bytes`)
    return schema === undefined ? plainBytes(content) : this.#encoders.get(part)!(content.text)
  }

  /** Undefined if this dashboard does not know the schema or format. */
  #decode(bytes: Buffer, { format }: Content, part: Part): string | undefined {
    if (format === undefined)
      return this.#schemas?.read(bytes, subjectsOf(this.#topic.name)[part])?.bytes.toString()
    return this.#formats.names.includes(format) ? this.#formats.named(format).decode?.(bytes) : undefined
  }
}

/**
 * Returns the parts for which a topic has a schema. Plain text in such a topic would stop its consumers, so a silent
 * registry is an error. `otherwise` tells the user how to decline the schema.
 */
export async function partsWithSchema(
  schemas: Schemas | null,
  topic: string,
  otherwise: string,
): Promise<Part[]> {
  if (schemas === null) return []
  const found = await schemas.of(topic).catch((error: Error) => {
    reportIfBug(error)
    throw new RequestError(
      502,
      `It is unknown whether ${topic} has a schema: ${error.message}. Try again later, or ${otherwise}`,
    )
  })
  return parts.filter(part => found[part] !== null)
}

/** Marks the text of a key or value as JSON that needs the topic's schema. */
function toEncode(record: FileRecord, part: Part): Content {
  const content = record[part]!
  if (content.cut !== undefined) return content
  if (!('text' in content))
    throw new Error(
      `the ${part} is binary, and lacks the topic's schema. To store it as it is, import without a schema`,
    )
  if (record.parsed !== undefined && !record.isExport)
    return { text: JSON.stringify(record.parsed[part]), schema: '' }
  // An export does not put quotes around a plain string, such as a key.
  const isString = record.isExport && tryParseJson(content.text) === undefined
  return { text: isString ? JSON.stringify(content.text) : content.text, schema: '' }
}

function noticeAbout(ignored: ReadonlySet<string>, as: ImportQuery['as']): string {
  const names = [...ignored].map(name => JSON.stringify(name.slice(0, 100))).join(', ')
  const fix = as === 'csv' ? 'rename the column "value"' : 'import the file as plain lines'
  return `Left out: ${names}, because only "value" becomes the value. To keep everything, ${fix}.`
}

function plainBytes(content: Content): Buffer {
  if (content.cut !== undefined) throw new Error(`only the beginning of ${content.cut} bytes was exported`)
  return 'text' in content ? Buffer.from(content.text) : fromBase64(content.base64)
}

/** `Buffer.from` would skip invalid characters silently. */
export function fromBase64(text: string): Buffer {
  // Trailing whitespace must match in only one way, or a long run of it takes quadratic time.
  if (typeof text !== 'string' || !/^[\w+/\s-]*(={1,2}\s*)?$/.test(text))
    throw new RequestError(400, 'not valid base64')
  return Buffer.from(text, 'base64')
}

function isNatural(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}
