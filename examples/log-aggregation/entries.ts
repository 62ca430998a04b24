// Turns the text of log files into entries.
import { topic } from 'vivarium/kafka'
import { json } from 'vivarium/kafka/formats'
import { z } from 'zod'

const Entry = z.object({
  /** Identifies the file, and the entry's position in it. */
  id: z.string(),
  service: z.string(),
  atMs: z.int().nonnegative(),
  level: z.enum(['info', 'warn', 'error']),
  message: z.string(),
})
export type Entry = z.infer<typeof Entry>
type Fields = Pick<Entry, 'atMs' | 'level' | 'message'>

export const entries = topic('log-entries', { value: json(Entry), timeOf: entry => entry.atMs })

const maxMessageLength = 4_000
const JsonLine = z.object({
  time: z.int().or(z.string()),
  level: z.number().or(z.string()),
  msg: z.string().optional(),
})

/** Splits text into lines, but keeps a stack trace with the line before it. */
export function splitEntries(text: string): string[] {
  return text
    .split(/\n(?![ \t]|Caused by)/)
    .map(entry => entry.trim())
    .filter(entry => entry !== '')
}

/** Whether a line belongs to the entry before it, as `splitEntries` sees it. */
export function continuesEntry(line: string): boolean {
  return /^([ \t]|Caused by)/.test(line)
}

/** Reads JSON with `time` and `level`, such as pino's, or text with a date and a level, such as log4j's. Add your own formats here. */
export function parse(text: string, nowMs: number): Fields {
  const { atMs, level, message } = parseJson(text) ?? parseText(text)
  // A date that is missing, or in the future because of a wrong time zone, is replaced.
  return {
    atMs: atMs >= 0 && atMs <= nowMs ? atMs : nowMs,
    level,
    message: message.slice(0, maxMessageLength),
  }
}

function parseJson(text: string): Fields | null {
  if (!text.startsWith('{')) return null
  try {
    const { time, level, msg = text } = JsonLine.parse(JSON.parse(text))
    return { atMs: new Date(time).getTime(), level: levelOf(level), message: msg }
  } catch {
    return null
  }
}

function parseText(text: string): Fields {
  const [date = ''] = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d([.,]\d+)?(Z|[+-]\d\d:?\d\d)?/.exec(text) ?? []
  const [, word = '', message = text] =
    /\b(TRACE|DEBUG|INFO|WARN|WARNING|ERROR|FATAL)\b[\]:\s]*(.*)/s.exec(text) ?? []
  // Web servers write dates as [10/Oct/2020:13:55:36 +0000].
  const [, day, time] = /\[(\d\d\/\w{3}\/\d{4}):(\S+ [+-]\d{4})\]/.exec(text) ?? []
  const atMs = Date.parse(day === undefined ? date.replace(',', '.') : `${day} ${time}`)
  return { atMs, level: levelOf(word), message }
}

/** Takes a level's name, or its number in pino. */
function levelOf(level: string | number): Entry['level'] {
  if (typeof level === 'number') return level >= 50 ? 'error' : level >= 40 ? 'warn' : 'info'
  return /^(error|fatal)/i.test(level) ? 'error' : /^warn/i.test(level) ? 'warn' : 'info'
}
