// Parses the times, durations and files that name the new offsets of a group.
import type { PartitionOffset } from '@vivarium/kafka-client'
import { parseIsoDuration, pushTo } from '@vivarium/platform/internal/base'
import { type Info, parse } from 'csv-parse/sync'
import { UsageError } from '../tool/options.ts'
import { parseTime } from '../tool/quantities.ts'

/** Parses `YYYY-MM-DDTHH:mm:SS.sss`, which is in UTC unless it names a time zone. Throws a UsageError. */
export function parseDateTime(text: string): number {
  const form = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3})(?:Z|([+-]\d\d)(?::?(\d\d))?)?$/
  const [, clock, hours = '+00', minutes = '00'] = form.exec(text) ?? []
  const time = clock === undefined ? null : parseTime(`${clock}${hours}:${minutes}`, 0)
  if (time === null) throw new UsageError(`${text} is not of the form YYYY-MM-DDTHH:mm:SS.sss`)
  return time
}

/** Converts a duration such as `P1DT2H30M` to milliseconds. Throws a UsageError. */
export function parseDuration(text: string): number {
  const ms = parseIsoDuration(text)
  if (ms === null) throw new UsageError(`${text} is not of the form PnDTnHnMnS`)
  return ms
}

/**
 * Parses lines of `topic,partition,offset`, or of `group,topic,partition,offset` for several groups. Also
 * accepts the variants that spreadsheets write: semicolons or tabs as separators, empty cells at the end of a
 * line, and a first line such as `sep=;`.
 */
export function parseCsv(text: string, groups: readonly string[]): Map<string, PartitionOffset[]> {
  const result = new Map<string, PartitionOffset[]>()
  for (const { record, info } of rowsOf(text)) {
    const cells = record.slice(0, record.findLastIndex(cell => cell !== '') + 1)
    const [group, topic, partition, offset] = cells.length === 3 ? [groups[0], ...cells] : cells
    const isWhole = cells.length === 3 || (cells.length === 4 && group !== '')
    if (!isWhole || topic === '' || !/^\d{1,9}$/.test(partition!) || !/^\d{1,15}$/.test(offset!))
      throw new UsageError(
        `line ${info.lines} of the CSV is not of the form topic,partition,offset: ${cells}`,
      )
    if (cells.length === 3 && groups.length !== 1)
      throw new UsageError('the CSV names no groups, but several were given')
    pushTo(result, group!, { topic: topic!, partition: Number(partition), offset: Number(offset) })
  }
  return result
}

function rowsOf(text: string): { record: string[]; info: Info }[] {
  try {
    return parse(text, {
      delimiter: [',', ';', '\t'],
      record_delimiter: ['\r\n', '\r', '\n'],
      from_line: text.startsWith('sep=') ? 2 : 1,
      skip_records_with_empty_values: true,
      relax_column_count: true,
      trim: true,
      info: true,
    }) as unknown as { record: string[]; info: Info }[]
  } catch (error) {
    throw new UsageError(`the CSV is invalid: ${(error as Error).message}`)
  }
}
