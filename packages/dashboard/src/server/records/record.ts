import { isRawJSON, parseExact, parseLossless } from '@vivarium/platform/internal/base'
import type { Content, RecordView, TransactionState } from '../../api/records.ts'
import { contentOf, stringifyWithBigInts } from './content.ts'
import type { Decoding, Visible } from './decoder.ts'

/** Where a record is stored, and the transaction that it belongs to. */
export interface Metadata {
  topic: string
  partition: number
  offset: number
  ts: number
  /** Both are undefined outside of transactions. */
  transaction: TransactionState | undefined
  producerId: number | undefined
}

type Parse = (json: string) => unknown

const unparsed = Symbol('unparsed')

/** A decoded and masked record with its fields, as filters, sorting, columns and exports see it. */
export class ScannedRecord {
  readonly metadata: Metadata
  readonly visible: Visible
  readonly #parse: Parse
  #exact: ScannedRecord | undefined
  #key: unknown = unparsed
  #value: unknown = unparsed

  constructor(metadata: Metadata, visible: Visible, parse: Parse = parseExact) {
    this.metadata = metadata
    this.visible = visible
    this.#parse = parse
  }

  /**
   * The same record, parsed so that numbers keep all their digits. These numbers are for display and do not
   * support arithmetic.
   */
  get exact(): ScannedRecord {
    this.#exact ??= new ScannedRecord(this.metadata, this.visible, parseLossless)
    return this.#exact
  }

  get size(): number {
    const { key, value } = this.visible.stored ?? this.visible
    return (key?.length ?? 0) + (value?.length ?? 0)
  }

  /** Parsed only if it was decoded or is a JSON object: a key such as `42` is usually meant as a string. */
  get key(): unknown {
    if (this.#key === unparsed) {
      const { key, keyDecoding } = this.visible
      const isJson = keyDecoding !== undefined || key?.[0] === 0x7b
      this.#key = key && (isJson ? parsed(key, keyDecoding, this.#parse) : key.toString())
    }
    return this.#key
  }

  /** The parsed value if it is JSON, else its text; null for a tombstone. */
  get value(): unknown {
    if (this.#value === unparsed) {
      const { value, valueDecoding } = this.visible
      this.#value = value && parsed(value, valueDecoding, this.#parse)
    }
    return this.#value
  }

  /** The last header of each name. */
  get headers(): Map<string, string | null> {
    return new Map(this.visible.headers.map(([name, bytes]) => [name, bytes?.toString() ?? null]))
  }

  /** Converts the record for a response. Keys, values and headers are truncated to `maxBytes`. */
  view(maxBytes: number, { requestedTopic = '', withRaw = false } = {}): RecordView {
    const { topic, partition, offset, ts, transaction, producerId } = this.metadata
    const { key, value, headers, keyDecoding, valueDecoding, stored } = this.visible
    const content = (bytes: Buffer | null, decoding?: Decoding, raw?: Buffer | null): Content | null => {
      const shown = bytes && contentOf(bytes, maxBytes)
      if (shown === null || decoding === undefined) return shown
      const { schema, format } = decoding
      return { ...shown, schema, format, raw: withRaw ? raw?.toString('base64') : undefined }
    }
    return {
      topic: topic === requestedTopic ? undefined : topic,
      partition,
      offset,
      ts,
      size: this.size,
      key: content(key, keyDecoding, stored?.key),
      value: content(value, valueDecoding, stored?.value),
      headers: headers.map(([name, bytes]) => [name, content(bytes)]),
      transaction,
      producerId,
      isMasked: stored === null || undefined,
    }
  }
}

/** The names that mean a part of the record itself. Any other name means a field of its value. */
export const recordFields: ReadonlyMap<string, (record: ScannedRecord) => unknown> = new Map(
  Object.entries<(record: ScannedRecord) => unknown>({
    topic: ({ metadata }) => metadata.topic,
    partition: ({ metadata }) => BigInt(metadata.partition),
    offset: ({ metadata }) => BigInt(metadata.offset),
    timestamp: ({ metadata }) => new Date(metadata.ts),
    transaction: ({ metadata }) => metadata.transaction ?? null,
    size: ({ size }) => BigInt(size),
    key: ({ key }) => key,
    value: ({ value }) => value,
    headers: ({ headers }) => headers,
  }),
)

/**
 * Returns a function that reads a path such as `customer.id`, `headers.trace` or `size`; undefined where it
 * is missing.
 */
export function fieldAt(path: string): (record: ScannedRecord) => unknown {
  const steps = path.split('.')
  const root = recordFields.get(steps[0]!)
  const rest = steps.slice(1)
  return record => (root === undefined ? lookUp(record.value, steps) : lookUp(root(record), rest))
}

/** The same for a list of paths that are separated by commas. The function returns their texts. */
export function columnsAt(list: string): (record: ScannedRecord) => (string | null)[] {
  const fields = namesIn(list).map(fieldAt)
  return record => fields.map(field => textOfField(field(record.exact)))
}

export function namesIn(list: string): string[] {
  return list.split(',').flatMap(name => name.trim() || [])
}

export function textOfField(field: unknown): string | null {
  if (field === undefined) return null
  if (field instanceof Date) return field.toJSON()
  if (typeof field !== 'object') return String(field)
  return stringifyWithBigInts(field instanceof Map ? Object.fromEntries(field) : field)
}

/** A name may contain dots itself, as those of headers often do. */
export function lookUp(content: unknown, steps: readonly string[]): unknown {
  if (steps.length === 0) return content
  if (content instanceof Map) return content.get(steps.join('.'))
  if (typeof content !== 'object' || content === null || isRawJSON(content)) return undefined
  for (let count = 1; count <= steps.length; count++) {
    const name = count === 1 ? steps[0]! : steps.slice(0, count).join('.')
    if (!Object.hasOwn(content, name)) continue
    const found = lookUp((content as Record<string, unknown>)[name], steps.slice(count))
    if (found !== undefined) return found
  }
  return undefined
}

function parsed(bytes: Buffer, decoding: Decoding | undefined, parse: Parse): unknown {
  const text = bytes.toString()
  // Throwing is slow, so text that cannot be JSON is not parsed.
  if (!/^\s*(["[{]|(-?\d[\d.eE+-]*|true|false|null)\s*$)/.test(text)) return text
  try {
    const content = parse(text)
    return decoding?.unionBranches === undefined ? content : unwrapped(content, decoding.unionBranches)
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof RangeError) return text
    throw error
  }
}

/** Turns Avro's `{"string": "a"}` into `"a"`, so that an optional field is compared like any other. */
function unwrapped(content: unknown, branches: ReadonlySet<string>): unknown {
  if (typeof content !== 'object' || content === null || isRawJSON(content)) return content
  if (Array.isArray(content)) return content.map(item => unwrapped(item, branches))
  const fields = Object.entries(content).map(([name, part]) => [name, unwrapped(part, branches)] as const)
  return fields.length === 1 && branches.has(fields[0]![0]) ? fields[0]![1] : Object.fromEntries(fields)
}
