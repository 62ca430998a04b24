import { getBOMEncoding } from '@exodus/bytes/encoding.js'
import { parseLossless } from '@vivarium/platform/internal/base'
import type { Content, ImportQuery } from '../../api/records.ts'
import { RequestError } from '../http.ts'
import { csvColumns, csvRows } from './csv.ts'

/** A record in a file. Numbers are not validated yet. */
export interface FileRecord {
  line: number
  key: Content | null
  value: Content | null
  headers: [name: string, value: Content | null][]
  partition?: unknown
  ts?: unknown
  transaction?: unknown
  /** True if the record is from an export, which says how its key and value are encoded. */
  isExport?: boolean
  /** The key and the value of a JSON line. Unlike their texts, these tell the string "7" from the number. */
  parsed?: { key: unknown; value: unknown }
  /** Fields or columns that are no part of the record. */
  ignored?: readonly string[]
  /**
   * True if this line is not from an export, but its key or value looks exported. An export wraps each key
   * and value in an object such as `{"text": "hello"}`.
   */
  isAmbiguous?: boolean
}

const maxLineLength = 32 * 1024 * 1024
/**
 * Column names are limited, because a CSV file without a `value` column repeats every name in every record.
 */
const maxColumnNameLength = 2_000
/** Vivarium's clients cannot read a record with more headers than this. */
const maxHeaders = 10_000
const contentKeys = new Set(['text', 'base64', 'cut', 'schema', 'format', 'raw'])
/** The fields of an exported record. */
const jsonFields = new Set([
  ...['topic', 'partition', 'offset', 'ts', 'size', 'key', 'value', 'headers'],
  ...['transaction', 'producerId', 'fields', 'isMasked'],
])
const maskedProblem = 'the record was exported with masked fields, so its content is lost'

/** Parses a file as it arrives. Throws a RequestError that names the first bad line. */
export async function* recordsIn(
  bytes: AsyncIterable<Uint8Array>,
  as: ImportQuery['as'],
): AsyncGenerator<FileRecord> {
  if (as === 'csv') return yield* csvRecords(decoded(bytes))
  let line = 0
  for await (const lines of linesIn(decoded(bytes)))
    for (const text of lines) {
      line++
      if (text.trim() === '') continue
      yield as === 'lines'
        ? { line, key: null, value: { text }, headers: [] }
        : atLine(line, () => jsonRecord(line, text))
    }
}

/** Adds the line to the error of a step. */
export function atLine<T>(line: number, step: () => T): T {
  try {
    return step()
  } catch (error) {
    throw new RequestError(400, `line ${line}: ${(error as Error).message}`)
  }
}

/** Reads UTF-8, or the UTF-16 that PowerShell and Excel write, and drops the byte order mark. */
async function* decoded(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let start: Uint8Array = Buffer.alloc(0)
  let decoder: InstanceType<typeof TextDecoder> | undefined
  const decode = (chunk: Uint8Array | undefined, stream: boolean) => {
    decoder ??= new TextDecoder(encodingOf(start), { fatal: true })
    try {
      return decoder.decode(chunk, { stream })
    } catch {
      throw new RequestError(400, 'The file is not valid UTF-8. Save it with that encoding')
    }
  }
  for await (const chunk of bytes) {
    if (decoder === undefined) start = Buffer.concat([start, chunk])
    if (start.length >= 2) yield decode(decoder === undefined ? start : chunk, true)
  }
  yield decode(decoder === undefined ? start : undefined, false)
}

function encodingOf(start: Uint8Array): string {
  if (!start.subarray(0, 2).includes(0)) return getBOMEncoding(start) ?? 'utf-8'
  throw new RequestError(400, 'The file is binary, or UTF-16 without a byte order mark. Save it as UTF-8')
}

async function* linesIn(texts: AsyncIterable<string>): AsyncGenerator<string[]> {
  let rest = ''
  let isAfterReturn = false
  for await (const text of texts) {
    if (text === '') continue
    const lines = text.slice(isAfterReturn && text.startsWith('\n') ? 1 : 0).split(/\r\n?|\n/)
    isAfterReturn = text.endsWith('\r')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    if (rest.length > maxLineLength)
      throw new RequestError(
        400,
        `A line is longer than ${maxLineLength} characters. Put each record on its own line`,
      )
    yield lines
  }
  yield [rest]
}

function jsonRecord(line: number, text: string): FileRecord {
  const record = parseJson(text) as Record<string, unknown> | null
  if (typeof record !== 'object' || record === null || !('value' in record))
    throw new Error(
      'expected an object with "value". To produce each line as it is, import the file as plain lines',
    )
  if (record.isMasked === true) throw new Error(maskedProblem)
  const { key = null, value, headers = [], partition, ts, transaction } = record
  // Only exports wrap their contents. In other files, `{"text": "hello"}` is the user's own JSON and is
  // imported unchanged.
  const isExport = 'offset' in record && 'size' in record
  return {
    line,
    key: contentIn(key, isExport),
    value: contentIn(value, isExport),
    headers: headersIn(headers, isExport),
    isExport,
    parsed: { key, value },
    isAmbiguous: !isExport && [key, value].some(isContent),
    partition,
    ts,
    transaction,
    ignored: Object.keys(record).filter(name => !jsonFields.has(name)),
  }
}

function parseJson(text: string): unknown {
  try {
    return parseLossless(text)
  } catch (error) {
    throw new Error(`not valid JSON: ${(error as Error).message}`)
  }
}

/**
 * Converts an imported key or value. `part` is either an object in the export format, a string, or any other
 * JSON value. Other JSON values are stored as JSON text.
 */
function contentIn(part: unknown, isExport: boolean): Content | null {
  if (part === null) return null
  if (typeof part === 'string') return { text: part }
  return isExport && isContent(part) ? part : { text: JSON.stringify(part) }
}

function isContent(part: unknown): part is Content {
  const { text, base64 } = (part ?? {}) as Record<string, unknown>
  return (
    (typeof text === 'string') !== (typeof base64 === 'string') &&
    Object.keys(part as object).every(name => contentKeys.has(name))
  )
}

function headersIn(headers: unknown, isExport: boolean): FileRecord['headers'] {
  const pairs = Array.isArray(headers)
    ? headers
    : typeof headers === 'object'
      ? Object.entries(headers ?? {})
      : [null]
  if (pairs.length > maxHeaders)
    throw new Error(`the record has more than ${maxHeaders} headers. Move some into its value`)
  return pairs.map(pair => {
    if (!Array.isArray(pair) || pair.length !== 2 || typeof pair[0] !== 'string')
      throw new Error('headers must be an object, or a list of [name, value] pairs')
    return [pair[0], contentIn(pair[1], isExport)]
  })
}

async function* csvRecords(texts: AsyncGenerator<string>): AsyncGenerator<FileRecord> {
  let convert: ReturnType<typeof converterFor> | undefined
  for await (const { line, cells } of csvRows(texts))
    if (convert === undefined) convert = atLine(line, () => converterFor(cells.map(name => name.trim())))
    else yield atLine(line, () => convert!(line, cells))
}

/** Without a column `value`, the value is a JSON object of all cells. */
function converterFor(names: readonly string[]): (line: number, cells: readonly string[]) => FileRecord {
  const tooLong = names.findIndex(name => name.length > maxColumnNameLength)
  if (tooLong >= 0)
    throw new Error(
      `the name of column ${tooLong + 1} is longer than ${maxColumnNameLength} characters. Shorten it, or add a header row`,
    )
  const lowerNames = names.map(name => name.toLowerCase())
  // The further columns of an export only repeat fields of its values.
  const isExport = lowerNames.includes('valueencoding')
  const ignored = isExport
    ? []
    : names.filter(
        name => name !== '' && !csvColumns.some(known => known.toLowerCase() === name.toLowerCase()),
      )
  const repeated = firstRepeated(names.filter(name => name !== ''))
  if (repeated !== undefined && !isExport)
    throw new Error(`two columns are named ${JSON.stringify(repeated)}. Rename one`)
  return (line, cells) => {
    if (cells.length !== names.length)
      throw new Error(`expected ${names.length} cells, as in the header row, but found ${cells.length}`)
    const nameless = names.findIndex((name, index) => name === '' && cells[index] !== '')
    if (nameless >= 0)
      throw new Error(`column ${nameless + 1} has no name. The first row must name the columns`)
    const cell = (wanted: string) => cells[lowerNames.indexOf(wanted)]
    const keyText = cell('key') ?? ''
    const key = csvContent(keyText, cell('keyencoding') || (keyText === '' ? 'null' : 'text'))
    const value = cell('value')
    if (value === undefined) {
      const fields = names.map((name, index) => [name, cells[index]]).filter(([name]) => name !== '')
      return { line, key, value: { text: JSON.stringify(Object.fromEntries(fields)) }, headers: [] }
    }
    const [headers, partition, time] = ['headers', 'partition', 'timestamp'].map(cell)
    return {
      line,
      key,
      value: csvContent(value, cell('valueencoding') || 'text'),
      headers: headers ? headersIn(parseJson(headers), isExport) : [],
      partition: partition ? Number(partition) : undefined,
      ts: time ? timestampIn(time) : undefined,
      transaction: cell('transaction'),
      isExport,
      ignored,
    }
  }
}

function firstRepeated(names: readonly string[]): string | undefined {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) return name
    seen.add(name)
  }
  return undefined
}

/**
 * Parses epoch milliseconds or ISO 8601 with a zone. Returns NaN for other formats, whose day and month order
 * or time zone would have to be guessed.
 */
function timestampIn(text: string): number {
  if (/^\d+$/.test(text)) return Number(text)
  return /^\d{4}-\d\d-\d\d[T ][\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN
}

function csvContent(text: string, encoding: string): Content | null {
  if (encoding === 'masked') throw new Error(maskedProblem)
  if (encoding === 'null') return null
  if (encoding === 'base64') return { base64: text }
  if (encoding === 'schema') return { text, schema: '' }
  return encoding === 'text' ? { text } : { text, format: encoding }
}
