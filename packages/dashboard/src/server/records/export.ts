import type { Content, ExportQuery, RecordView } from '../../api/records.ts'
import { csvCell, csvColumns } from './csv.ts'
import { columnsAt, namesIn, type ScannedRecord } from './record.ts'
import type { Scan } from './scan.ts'
import type { Transfer } from './transfer.ts'

/** Without a byte order mark, Excel does not read the file as UTF-8. */
const byteOrderMark = '\ufeff'
const whole = Number.POSITIVE_INFINITY

/**
 * Yields all matches of a scan as the text of a file. Throws instead of leaving out records that cannot be
 * read.
 */
export async function* exported(
  scan: Scan,
  { as, columns }: Pick<ExportQuery, 'as' | 'columns'>,
  transfer: Transfer,
): AsyncGenerator<string> {
  const fieldsOf = columnsAt(columns)
  const lineOf = (record: ScannedRecord) =>
    as === 'csv'
      ? csvLine(record.view(whole), fieldsOf(record))
      : `${JSON.stringify(record.view(whole, { requestedTopic: scan.topic, withRaw: true }))}\n`
  if (as === 'csv') yield `${byteOrderMark}${[...csvColumns, ...namesIn(columns)].map(csvCell).join()}\r\n`
  for await (const { records, damage } of scan.read(transfer.signal)) {
    if (damage !== undefined) throw new Error(damage)
    if (records.length > 0) yield records.map(lineOf).join('')
    transfer.view.written += records.length
    transfer.follow(scan)
  }
}

/**
 * Streams a file, generating its content only as fast as the client reads. If the client disconnects, the
 * transfer is cancelled. A cancelled transfer calls `disconnect` instead of failing the stream, because the
 * HTTP server would log a failed stream as an error.
 */
export function streamOf(
  file: AsyncGenerator<string>,
  transfer: Transfer,
  disconnect: () => void,
): { stream: ReadableStream<Uint8Array>; ended: Promise<void> } {
  const { promise: ended, resolve, reject } = Promise.withResolvers<void>()
  const stream = new ReadableStream<Uint8Array>({
    start(out) {
      ended.catch(error => (transfer.signal.aborted ? disconnect() : out.error(error)))
      transfer.signal.addEventListener('abort', () => {
        file.return(undefined).then(() => reject(transfer.signal.reason), reject)
      })
    },
    pull: out =>
      file.next().then(({ done, value }) => {
        if (transfer.signal.aborted) return
        if (!done) return out.enqueue(Buffer.from(value))
        out.close()
        resolve()
      }, reject),
    cancel: () => transfer.cancel(),
  })
  return { stream, ended }
}

function csvLine(view: RecordView, fields: readonly (string | null)[]): string {
  const { topic, partition, offset, ts, transaction = '', key, value, headers, isMasked } = view
  const texts = [
    textIn(key),
    textIn(value),
    headers.length === 0 ? '' : JSON.stringify(headers.map(([name, content]) => [name, plainly(content)])),
    isMasked ? 'masked' : encodingOf(key),
    isMasked ? 'masked' : encodingOf(value),
    ...fields.map(text => text ?? ''),
  ]
  const time = new Date(ts).toJSON() ?? ''
  return `${csvCell(topic!)},${partition},${offset},${time},${transaction},${texts.map(csvCell).join()}\r\n`
}

function textIn(content: Content | null): string {
  return content === null ? '' : 'text' in content ? content.text : content.base64
}

function plainly(content: Content | null): Content | string | null {
  return content !== null && 'text' in content ? content.text : content
}

/** Tells an import how to get the bytes back. */
function encodingOf(content: Content | null): string {
  if (content === null) return 'null'
  if ('base64' in content) return 'base64'
  return content.schema !== undefined ? 'schema' : (content.format ?? 'text')
}
