/**
 * A fast serialiser for log records, with the same output as `JSON.stringify`. It relies on the fact that
 * most fields repeat from line to line, and that most messages need no escaping.
 */
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { LogRecord } from '../records.ts'

/**
 * Control characters, quotes, backslashes, and anything outside ASCII, which includes unpaired surrogates.
 */
const special = /[^ !#-[\]-~]/

/**
 * Caches the JSON of the fields that are constant for a log statement, keyed by message template and thread.
 */
const origins = new Map<
  string,
  Map<string, Pick<LogRecord, 'myid' | 'level' | 'class' | 'line'> & { json: string }>
>()
const maxOrigins = 2_000
let originCount = 0

function originJsonOf({ template, myid, level, thread, class: name, line }: LogRecord): string {
  const known = origins.get(template)?.get(thread)
  if (known?.line === line && known.class === name && known.level === level && known.myid === myid)
    return known.json
  const json = flat(`${JSON.stringify({ myid, level, thread, class: name, line }).slice(1, -1)},"message":"`)
  if (known === undefined && ++originCount > maxOrigins) {
    origins.clear()
    originCount = 1
  }
  getOrInsert(origins, template, () => new Map()).set(thread, { myid, level, class: name, line, json })
  return json
}

/**
 * Returns a contiguous copy of a string. V8 stores a concatenated string as a tree of its parts, and would
 * walk that tree again for every record.
 */
function flat(text: string): string {
  return Buffer.from(text).toString()
}

/** The fields that all records of one file share, and their JSON. */
let latest = { server: '', cluster: '', file: '', afterMessage: '', afterParams: '' }
/**
 * Caches the formatted timestamp, because formatting large numbers is slow and consecutive records often
 * share a millisecond.
 */
let latestTime = { ts: Number.NaN, json: '' }

/**
 * Serialises a record created by `recordOf`. The fast path assumes that `params` are substrings of the
 * message, and that all numbers are finite.
 */
export function jsonOf(record: LogRecord): string {
  const { ts, message, server, cluster, params, source } = record
  const isOrdinary = record.stack === undefined && record.truncated === undefined && source.line === undefined
  if (!isOrdinary || special.test(message)) return JSON.stringify(record)
  if (source.file !== latest.file || server !== latest.server || cluster !== latest.cluster)
    latest = {
      server,
      cluster,
      file: source.file,
      afterMessage: flat(
        `","server":${JSON.stringify(server)},"cluster":${JSON.stringify(cluster)},"template":"`,
      ),
      afterParams: flat(`],"source":{"kind":"file","file":${JSON.stringify(source.file)},"offset":`),
    }
  if (ts !== latestTime.ts) latestTime = { ts, json: `{"ts":${ts},` }
  let json = `${latestTime.json}${originJsonOf(record)}${message}${latest.afterMessage}${record.template}","params":[`
  for (let i = 0; i < params.length; i++) json += `${i === 0 ? '"' : ',"'}${params[i]}"`
  return `${json}${latest.afterParams}${source.offset}${record.guessed ? '},"guessed":true}' : '}}'}`
}
