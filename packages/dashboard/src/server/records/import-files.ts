import { pipeline, Readable } from 'node:stream'
import { CsvError, parse as parseCsv } from 'csv-parse'
import type { Content, ImportQuery } from '../../api/records.ts'
import { parseLosslessly } from '../exact-json.ts'
import { RequestError } from '../http.ts'
import { textOfCell } from './csv.ts'

/** A record in a file. Numbers are not validated yet. */
export interface FileRecord {
  line: number
  key: Content | null
  value: Content | null
  headers: [name: string, value: Content | null][]
  partition?: unknown
  ts?: unknown
  transaction?: unknown
}

const maxLineLength = 32 * 1024 * 1024
const contentKeys = new Set(['text', 'base64', 'cut', 'schema', 'format', 'raw'])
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
  let decoder: InstanceType<typeof TextDecoder> | undefined
  const decode = (chunk?: Uint8Array) => {
    decoder ??= new TextDecoder(chunk?.[0] === 0xff ? 'utf-16le' : 'utf-8', { fatal: true })
    try {
      return decoder.decode(chunk, { stream: chunk !== undefined })
    } catch {
      throw new RequestError(400, 'The file is not valid UTF-8. Save it with that encoding')
    }
  }
  for await (const chunk of bytes) if (chunk.length > 0) yield decode(chunk)
  yield decode()
}

async function* linesIn(texts: AsyncIterable<string>): AsyncGenerator<string[]> {
  let rest = ''
  for await (const text of texts) {
    const lines = text.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    if (rest.length > maxLineLength)
      throw new RequestError(400, `A line is longer than ${maxLineLength} characters`)
    yield lines.map(line => (line.endsWith('\r') ? line.slice(0, -1) : line))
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
  return {
    line,
    key: contentIn(key),
    value: contentIn(value),
    headers: headersIn(headers),
    partition,
    ts,
    transaction,
  }
}

function parseJson(text: string): unknown {
  try {
    return parseLosslessly(text)
  } catch (error) {
    throw new Error(`not valid JSON: ${(error as Error).message}`)
  }
}

/** Takes what an export writes, a string, or any other JSON as its text. */
function contentIn(part: unknown): Content | null {
  if (part === null) return null
  if (typeof part === 'string') return { text: part }
  const { text, base64 } = part as Record<string, unknown>
  const isExported =
    (typeof text === 'string') !== (typeof base64 === 'string') &&
    Object.keys(part as object).every(name => contentKeys.has(name))
  return isExported ? (part as Content) : { text: JSON.stringify(part) }
}

function headersIn(headers: unknown): FileRecord['headers'] {
  const pairs = Array.isArray(headers)
    ? headers
    : typeof headers === 'object'
      ? Object.entries(headers ?? {})
      : [null]
  return pairs.map(pair => {
    if (!Array.isArray(pair) || pair.length !== 2 || typeof pair[0] !== 'string')
      throw new Error('headers must be an object, or a list of [name, value] pairs')
    return [pair[0], contentIn(pair[1])]
  })
}

async function* csvRecords(texts: AsyncGenerator<string>): AsyncGenerator<FileRecord> {
  let start = ''
  for (let next = await texts.next(); !next.done; next = await texts.next()) {
    start += next.value
    if (next.value.includes('\n') || start.length > maxLineLength) break
  }
  // In much of Europe, spreadsheets separate cells with semicolons.
  const delimiter = /^(?:"[^"]*"|[^",;\t\n])*([,;\t])/.exec(start.slice(0, 10_000))?.[1] ?? ','
  const rows = parseCsv({ delimiter, info: true, skip_empty_lines: true, max_record_size: maxLineLength })
  rows.write(start)
  // An error of the source also ends the loop below.
  pipeline(Readable.from(texts), rows, () => {})
  let names: string[] | undefined
  try {
    for await (const { record: cells, info } of rows as AsyncIterable<{
      record: string[]
      info: { lines: number }
    }>) {
      if (names === undefined) names = cells.map(name => textOfCell(name.trim()))
      else yield atLine(info.lines, () => csvRecord(info.lines, names!, cells.map(textOfCell)))
    }
  } catch (error) {
    throw error instanceof CsvError
      ? new RequestError(400, `The file is not valid CSV: ${error.message}`)
      : error
  }
}

/** Without a column `value`, the value is a JSON object of all cells. */
function csvRecord(line: number, names: readonly string[], cells: readonly string[]): FileRecord {
  const cell = (wanted: string) => cells[names.findIndex(name => name.toLowerCase() === wanted)]
  const keyText = cell('key') ?? ''
  const key = csvContent(keyText, cell('keyencoding') || (keyText === '' ? 'null' : 'text'))
  const value = cell('value')
  if (value === undefined) {
    const text = JSON.stringify(Object.fromEntries(names.map((name, index) => [name, cells[index]])))
    return { line, key, value: { text }, headers: [] }
  }
  const [headers, partition, time] = ['headers', 'partition', 'timestamp'].map(cell)
  return {
    line,
    key,
    value: csvContent(value, cell('valueencoding') || 'text'),
    headers: headers ? headersIn(parseJson(headers)) : [],
    partition: partition ? Number(partition) : undefined,
    ts: time ? (/^\d+$/.test(time) ? Number(time) : Date.parse(time)) : undefined,
    transaction: cell('transaction'),
  }
}

function csvContent(text: string, encoding: string): Content | null {
  if (encoding === 'masked') throw new Error(maskedProblem)
  if (encoding === 'null') return null
  if (encoding === 'base64') return { base64: text }
  if (encoding === 'schema') return { text, schema: '' }
  return encoding === 'text' ? { text } : { text, format: encoding }
}
