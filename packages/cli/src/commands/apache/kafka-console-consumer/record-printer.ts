import { isUtf8 } from 'node:buffer'
import type { ByteWriter } from '@vivarium/bytes'
import { doubleText, floatText } from '../../../kafka-tools/java-numbers.ts'
import { ToolError } from '../../../tool/tool.ts'

/** A record for the console consumer to print. */
export interface PrintableRecord {
  topic: string
  partition: number
  offset: number | bigint
  timestampType: string
  timestampMs: number
  key: Buffer | null
  value: Buffer | null
  headers: readonly (readonly [Buffer | string, Buffer | null])[]
  /** The record's delivery count in a share group. */
  deliveries?: number
}

export interface Printer {
  /** Appends the text of a record. If the record does not fit the format, appends nothing and throws a ToolError. */
  print(record: PrintableRecord, output: ByteWriter): void
}

export function append(output: ByteWriter, piece: Buffer | string): void {
  if (typeof piece === 'string') output.utf8(piece)
  else output.bytes(piece)
}

export const formatterProperties = [
  'print.timestamp',
  'print.key',
  'print.offset',
  'print.delivery',
  'print.partition',
  'print.headers',
  'print.value',
  'key.separator',
  'line.separator',
  'headers.separator',
  'null.literal',
  'key.deserializer',
  'value.deserializer',
  'headers.deserializer',
] as const

type PropertyName = (typeof formatterProperties)[number]
type Deserializer = (bytes: Buffer) => Buffer | string

const deserializers: Readonly<Record<string, Deserializer>> = {
  String: bytes => bytes,
  ByteArray: bytes => bytes,
  Bytes: bytes => bytes,
  ByteBuffer: bytes => bytes,
  Short: bytes => String(sized(bytes, 2).readInt16BE(0)),
  Integer: bytes => String(sized(bytes, 4).readInt32BE(0)),
  Long: bytes => String(sized(bytes, 8).readBigInt64BE(0)),
  Float: bytes => floatText(sized(bytes, 4).readFloatBE(0)),
  Double: bytes => doubleText(sized(bytes, 8).readDoubleBE(0)),
  Boolean: bytes => String(sized(bytes, 1)[0] !== 0),
  UUID: bytes => bytes.toString(),
}

function sized(bytes: Buffer, size: number): Buffer {
  if (bytes.length !== size)
    throw new ToolError(`a value of ${bytes.length} bytes cannot be deserialized: ${size} are expected`)
  return bytes
}

/**
 * Returns the deserializer for a Java class such as `org.apache.kafka.common.serialization.LongDeserializer`,
 * or throws a ToolError.
 */
export function deserializerNamed(className: string): Deserializer {
  const [, name] = /(?:^|\.)([A-Za-z]+)Deserializer$/.exec(className.trim()) ?? []
  const found = name !== undefined && Object.hasOwn(deserializers, name) ? deserializers[name] : undefined
  if (found === undefined)
    throw new ToolError(
      `${className} is not supported. Use one of ${Object.keys(deserializers).join(', ')} of org.apache.kafka.common.serialization`,
    )
  return found
}

/** Formats each record as a line of JSON. Binary data becomes `{"base64":"…"}`. */
export const jsonPrinter: Printer = {
  print: (
    { topic, partition, offset, timestampMs, timestampType, key, value, headers, deliveries },
    output,
  ) => {
    const record = {
      topic,
      partition,
      offset: Number(offset),
      timestamp: timestampMs,
      timestampType,
      headers: headers.map(([name, content]) => ({ key: String(name), value: textOrBase64(content) })),
      key: textOrBase64(key),
      value: textOrBase64(value),
      ...(deliveries !== undefined && { deliveries }),
    }
    output.utf8(`${JSON.stringify(record)}\n`)
  },
}

function textOrBase64(bytes: Buffer | null): string | { base64: string } | null {
  if (bytes === null || isUtf8(bytes)) return bytes?.toString() ?? null
  return { base64: bytes.toString('base64') }
}

/** Formats records as Apache's DefaultMessageFormatter does. */
export class RecordPrinter implements Printer {
  readonly #shows: Record<
    'timestamp' | 'partition' | 'offset' | 'delivery' | 'headers' | 'key' | 'value',
    boolean
  >
  readonly #separator: string
  readonly #lineEnd: string
  readonly #headersSeparator: string
  readonly #nullLiteral: string
  readonly #key: Deserializer
  readonly #value: Deserializer
  readonly #header: Deserializer

  constructor(
    properties: ReadonlyMap<string, string>,
    classes: { key: string | null; value: string | null } = { key: null, value: null },
  ) {
    const text = (name: PropertyName, fallback: string) => properties.get(name) ?? fallback
    const flag = (name: PropertyName, fallback = 'false') =>
      text(name, fallback).trim().toLowerCase() === 'true'
    const deserializer = (name: PropertyName, given: string | null) =>
      deserializerNamed(properties.get(name) ?? given ?? 'StringDeserializer')
    this.#shows = {
      timestamp: flag('print.timestamp'),
      partition: flag('print.partition'),
      offset: flag('print.offset'),
      delivery: flag('print.delivery'),
      headers: flag('print.headers'),
      key: flag('print.key'),
      value: flag('print.value', 'true'),
    }
    this.#separator = text('key.separator', '\t')
    this.#lineEnd = text('line.separator', '\n')
    this.#headersSeparator = text('headers.separator', ',')
    this.#nullLiteral = text('null.literal', 'null')
    this.#key = deserializer('key.deserializer', classes.key)
    this.#value = deserializer('value.deserializer', classes.value)
    this.#header = deserializer('headers.deserializer', null)
  }

  print(record: PrintableRecord, output: ByteWriter): void {
    const shows = this.#shows
    const cells: (string | Buffer)[] = []
    if (shows.timestamp) cells.push(`${record.timestampType}:${record.timestampMs}`)
    if (shows.partition) cells.push(`Partition:${record.partition}`)
    if (shows.offset) cells.push(`Offset:${record.offset}`)
    if (shows.delivery) cells.push(`Delivery:${record.deliveries ?? 'NOT_PRESENT'}`)
    if (shows.headers) cells.push(this.#headersCell(record.headers))
    if (shows.key) cells.push(this.#cell(record.key, this.#key))
    if (shows.value) cells.push(this.#cell(record.value, this.#value))
    for (const [i, cell] of cells.entries()) {
      if (i > 0) output.utf8(this.#separator)
      append(output, cell)
    }
    // Apache's tool prints no empty lines either, and people count records that way.
    if (cells.length > 0) output.utf8(this.#lineEnd)
  }

  #cell(bytes: Buffer | null, deserializer: Deserializer): string | Buffer {
    return bytes === null ? this.#nullLiteral : deserializer(bytes)
  }

  #headersCell(headers: PrintableRecord['headers']): string | Buffer {
    if (headers.length === 0) return 'NO_HEADERS'
    const pieces: Buffer[] = []
    for (const [i, [name, value]] of headers.entries()) {
      if (i > 0) pieces.push(Buffer.from(this.#headersSeparator))
      pieces.push(Buffer.from(name as string), Buffer.from(':'))
      pieces.push(Buffer.from(this.#cell(value, this.#header) as string))
    }
    return Buffer.concat(pieces)
  }
}
