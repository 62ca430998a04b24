import { templateOf } from '../../parse/templates.ts'
import type { DeadLetter, LogRecord } from '../../records.ts'
import type { Entry } from './entry-assembler.ts'
import type { LogZone } from './log-zone.ts'

export type EntryText = Pick<Entry, 'head' | 'more' | 'fields' | 'isTruncated'>

export interface ReadEntry {
  record: LogRecord | DeadLetter
  /** How long ago it was written. */
  ageMs: number
}

const unknownLayout = 'the layout of the line is not recognised; set logPattern to the pattern of its server'

/** Converts a log entry to a record. An entry that could not be parsed becomes a dead letter. */
export function recordOf(
  { head, more, fields: parsed, isTruncated }: EntryText,
  about: { cluster: string; name: string; source: LogRecord['source']; zone: LogZone; wallMs: number },
): LogRecord | DeadLetter {
  const { name: server, cluster, source } = about
  if (parsed === null)
    return {
      ts: about.wallMs,
      server,
      cluster,
      reason: unknownLayout,
      raw: [head, ...more].join('\n'),
      source,
    }
  const { writtenMs, myid, level, thread, line, message } = parsed
  const ts = parsed.isZoned ? writtenMs : about.zone.toEpoch(writtenMs)
  const { template, params } = templateOf(message)
  const record: LogRecord = {
    ts,
    myid,
    level,
    thread,
    class: parsed.class,
    line,
    message,
    server,
    cluster,
    template,
    params,
    source,
  }
  if (parsed.stack !== null) record.stack = [parsed.stack, ...more].join('\n')
  else if (more.length > 0) record.stack = more.join('\n')
  if (isTruncated) record.truncated = true
  if (parsed.isGuessed) record.guessed = true
  return record
}
