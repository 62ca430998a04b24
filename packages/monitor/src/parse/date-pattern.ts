/** Parses timestamps according to the `%d{…}` date format of a log4j or logback pattern. */
import type { Written } from './log-line.ts'
import { PatternError } from './pattern-syntax.ts'
import { timestampAt, writtenOf } from './timestamps.ts'

export type TimeReader = typeof timestampAt

/** Maps the pattern letters of Java's SimpleDateFormat and DateTimeFormatter to timestamp fields. */
const parts: Readonly<Record<string, string>> = {
  y: 'year',
  Y: 'year',
  u: 'year',
  M: 'month',
  L: 'month',
  d: 'day',
  H: 'hour',
  k: 'hour',
  h: 'hour',
  K: 'hour',
  a: 'half',
  m: 'minute',
  s: 'second',
  S: 'fraction',
  n: 'fraction',
  X: 'zone',
  x: 'zone',
  Z: 'zone',
  z: 'zone',
  O: 'zone',
  V: 'zone',
}

/**
 * Returns a timestamp parser for `%d`, given its options in braces. Throws a PatternError if the format is
 * not supported.
 */
export function timeReaderFor(options: readonly string[]): TimeReader {
  // Log4j specifies a time zone as `%d{format}{zone}`, and logback as `%d{format, zone}`.
  const [, first = '', zoneAfterComma] = /^(.*?)(?:, ?(UTC|GMT\S*|\w+\/[\w/+-]+))?$/s.exec(options[0] ?? '')!
  const format = first.replace(/^"(.*)"$/s, '$1')
  const isNamed = /^(?:|(?:ISO8601|DEFAULT|ABSOLUTE|DATE|COMPACT|UNIX|STRICT|US_MONTH)\w*)$/.test(format)
  const read = isNamed ? timestampAt : readerOf(format)
  if (!/^(?:UTC|GMT(?:\+0+)?)$/.test(options[1] ?? zoneAfterComma ?? '')) return read
  return (text, from, nowMs) => {
    const found = read(text, from, nowMs)
    return found && { written: { ...found.written, isZoned: true } satisfies Written, end: found.end }
  }
}

function readerOf(format: string): TimeReader {
  const named = new Set<string>()
  const source = format.replace(/'([^']*)'|([A-Za-z])\2*|./gs, (run, quoted?: string, letter?: string) => {
    if (letter === undefined) return escaped(quoted === '' ? "'" : (quoted ?? run))
    if (letter === 'E') return '\\p{L}{2,12}\\.?'
    const part = parts[letter]
    if (part === undefined)
      throw new PatternError(`has the letter ${letter} in the date format ${format}, which is not supported`)
    const isFirst = !named.has(part)
    named.add(part)
    return `(?${isFirst ? `<${part}>` : ':'}${shapeOf(part, run.length)})`
  })
  const pattern = new RegExp(source, 'uy')
  return (text, from, nowMs) => {
    pattern.lastIndex = from
    const match = pattern.exec(text)
    const written = match && writtenOf(match.groups ?? {}, nowMs)
    return written && { written, end: pattern.lastIndex }
  }
}

function shapeOf(part: string, letters: number): string {
  if (part === 'year') return letters === 2 ? '\\d{2}' : '\\d{4}'
  if (part === 'month' && letters > 2) return '[A-Za-z]{3,9}'
  if (part === 'fraction') return '\\d{1,9}'
  if (part === 'half') return '[AaPp][Mm]'
  if (part === 'zone') return '(?:GMT|UTC)?[+\\-]\\d\\d(?::?\\d\\d)?|[A-Za-z_\\/]{1,40}'
  return letters === 1 ? '\\d{1,2}' : '\\d{2}'
}

function escaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
}
