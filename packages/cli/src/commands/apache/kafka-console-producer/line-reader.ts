import { ToolError } from '../../../tool/tool.ts'

/** The record of a line. Text stays a string, which the producer encodes straight into its batch. */
export interface LineRecord {
  readonly topic: string
  key: string | Buffer | null
  value: string | Buffer | null
  headers: readonly (readonly [string, string | null])[]
  partition?: number
}

const noHeaders: LineRecord['headers'] = []

/** How the console producer turns a line into a record. Set by Apache's properties such as `parse.key`. */
export interface LineLayout {
  parsesKey: boolean
  keySeparator: string
  parsesHeaders: boolean
  headersDelimiter: string
  headersSeparator: string
  headersKeySeparator: string
  /** Use a line without separators as a value, instead of reporting an error. */
  ignoresErrors: boolean
  /** Text that represents a null key, value or header. */
  nullMarker: string | null
}

export const lineProperties = [
  'parse.key',
  'key.separator',
  'parse.headers',
  'headers.delimiter',
  'headers.separator',
  'headers.key.separator',
  'ignore.error',
  'null.marker',
] as const

export function lineLayout(properties: ReadonlyMap<string, string>): LineLayout {
  const text = (key: (typeof lineProperties)[number], fallback: string) => properties.get(key) ?? fallback
  const flag = (key: (typeof lineProperties)[number]) => text(key, '').trim().toLowerCase() === 'true'
  const layout = {
    parsesKey: flag('parse.key'),
    keySeparator: text('key.separator', '\t'),
    parsesHeaders: flag('parse.headers'),
    headersDelimiter: text('headers.delimiter', '\t'),
    headersSeparator: text('headers.separator', ','),
    headersKeySeparator: text('headers.key.separator', ':'),
    ignoresErrors: flag('ignore.error'),
    nullMarker: properties.get('null.marker') ?? null,
  }
  const separators = [layout.headersDelimiter, layout.headersSeparator, layout.headersKeySeparator]
  if (layout.parsesHeaders && new Set(separators).size < separators.length)
    throw new ToolError('headers.delimiter, headers.separator and headers.key.separator must differ')
  for (const [name, separator] of Object.entries(layout))
    if (separator === '') throw new ToolError(`${name} must not be empty`)
  return layout
}

/** Parses headers, key and value, in this order. Throws a ToolError that names the line. */
export function parseLine(topic: string, line: string, lineNumber: number, layout: LineLayout): LineRecord {
  let rest: string = line
  const cut = (separator: string, what: string): string | null => {
    const at = rest.indexOf(separator)
    if (at === -1) {
      if (layout.ignoresErrors) return null
      throw new ToolError(`No ${what} found on line number ${lineNumber}: '${line}'`)
    }
    const before = rest.slice(0, at)
    rest = rest.slice(at + separator.length)
    return before
  }
  const headers = layout.parsesHeaders ? cut(layout.headersDelimiter, 'header delimiter') : null
  const key = layout.parsesKey ? cut(layout.keySeparator, 'key separator') : null
  return {
    topic,
    headers: headers === null ? noHeaders : parseHeaders(headers, lineNumber, layout),
    key: key === null ? null : unlessNull(key, layout),
    value: unlessNull(rest, layout),
  }
}

function unlessNull(text: string, { nullMarker }: LineLayout): string | null {
  return text === nullMarker ? null : text
}

function parseHeaders(text: string, lineNumber: number, layout: LineLayout): [string, string | null][] {
  if (text === layout.nullMarker || text === '') return []
  return text.split(layout.headersSeparator).map(pair => {
    const at = pair.indexOf(layout.headersKeySeparator)
    if (at === -1) {
      if (layout.ignoresErrors) return [pair, null]
      throw new ToolError(`No header key separator found in pair '${pair}' on line number ${lineNumber}`)
    }
    const value = pair.slice(at + layout.headersKeySeparator.length)
    return [pair.slice(0, at), unlessNull(value, layout)]
  })
}
