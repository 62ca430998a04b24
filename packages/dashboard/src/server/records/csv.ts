import { pipeline, Readable } from 'node:stream'
import { CsvError, parse } from 'csv-parse'
import { RequestError } from '../http.ts'

/** The first columns of an export. */
export const csvColumns: readonly string[] = [
  ...['topic', 'partition', 'offset', 'timestamp', 'transaction'],
  ...['key', 'value', 'headers', 'keyEncoding', 'valueEncoding'],
]

const maxRowLength = 32 * 1024 * 1024
/** As many as Excel has. */
const maxColumns = 16_384
const maxMessageLength = 300
/** The delimiter is the first one within this many characters of the first row. */
const sniffedLength = 10_000

/** Spreadsheets run a cell that begins like this as a formula. */
const formula = /^\s*[=+\-@＝＋－＠]|^[\t\r\n]/
const month =
  '(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?|oct(ober)?|(nov|dec)(ember)?)'
/**
 * Spreadsheets convert cells like these: they drop leading zeros, round long ids, and take `1-2` and `SEPT2`
 * for dates.
 */
const convertible = new RegExp(
  String.raw`^\s*(${[
    String.raw`[($€£¥]{0,2}\.?\d[\d\s.,:/%e+-]*([)$€£¥]|[ap]m)?`,
    String.raw`${month}[\s./-]*\d[\d\s.,/-]*`,
    String.raw`\d{1,2}[\s./-]*${month}[\d\s.,/-]*`,
    '#(n/a|name[?]|(null|num|ref|value|div/0)!)',
  ].join('|')})$`,
  'i',
)
/** A number that stays as it is. */
const plainNumber = /^-?(0|[1-9]\d{0,10})(\.\d{0,3}[1-9])?$/

function needsApostrophe(text: string): boolean {
  const bare = text.replace(/^'+/, '')
  return (formula.test(bare) || convertible.test(bare)) && !plainNumber.test(bare)
}

/** Formats a cell as in RFC 4180, with an apostrophe before text that a spreadsheet would run or change. */
export function csvCell(text: string): string {
  const safe = needsApostrophe(text) ? `'${text}` : text
  return /[",;\t\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

/** Removes the apostrophe that `csvCell` has added. */
function textOfCell(cell: string): string {
  return cell.startsWith("'") && needsApostrophe(cell) ? cell.slice(1) : cell
}

/** Parses a table as it arrives, and leaves out blank rows. Rows may differ in length. */
export async function* csvRows(
  texts: AsyncGenerator<string>,
): AsyncGenerator<{ line: number; cells: string[] }> {
  let start = ''
  while (start.length < sniffedLength) {
    const next = await texts.next()
    if (next.done) break
    start += next.value
  }
  // In much of Europe, spreadsheets separate cells with semicolons. Excel takes a first line `sep=;` as a
  // hint.
  const hint = /^sep=([^\r\n])(?=[\r\n])/i.exec(start)
  const firstRow = start.slice(0, sniffedLength).replace(/^[ \r\n]+/, '')
  const rows = parse({
    delimiter: hint?.[1] ?? /^(?:"[^"]*"|[^",;\t\r\n])*([,;\t])/.exec(firstRow)?.[1] ?? ',',
    record_delimiter: ['\r\n', '\n', '\r'],
    info: true,
    relax_column_count: true,
    skip_empty_lines: true,
    max_record_size: maxRowLength,
    // Delimiters do not count towards `max_record_size`, so a row of empty cells could grow without limit.
    // Merge all excess columns into one cell, so that their delimiters count as the content of that cell.
    ignore_last_delimiters: maxColumns + 1,
  })
  rows.write(start.slice(hint?.[0].length ?? 0))
  // An error of the source also ends the loop below.
  pipeline(Readable.from(texts), rows, () => {})
  try {
    for await (const { record, info } of rows as AsyncIterable<{
      record: string[]
      info: { lines: number }
    }>) {
      if (record.length > maxColumns) throw tooManyColumns(info.lines)
      if (record.some(cell => cell.trim() !== '')) yield { line: info.lines, cells: record.map(textOfCell) }
    }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    if (error.index === maxColumns) throw tooManyColumns(error.lines as number)
    // The message may quote a whole cell.
    throw new RequestError(400, `The file is not valid CSV: ${error.message.slice(0, maxMessageLength)}`)
  }
}

function tooManyColumns(line: number): RequestError {
  return new RequestError(
    400,
    `line ${line}: the row has more than ${maxColumns} columns. Remove some, or import the file as JSON Lines`,
  )
}
