import { quoted, type Tokens } from './tokens.ts'

/** The value of an option as it is written: a number or word, a string, or a message in braces. */
export type OptionValue = string | Buffer | readonly OptionEntry[]

/** A field in braces. The name of an extension is in square brackets. A list is one entry for each item. */
export interface OptionEntry {
  readonly name: string
  readonly value: OptionValue
}

/** An option as it is written. `(a.b).c` has the path `(a.b)`, `c`. */
export interface WrittenOption {
  readonly path: readonly string[]
  readonly value: OptionValue
}

export function isEntries(value: OptionValue): value is readonly OptionEntry[] {
  return Array.isArray(value)
}

/** Reads `name = value`. */
export function readOption(tokens: Tokens): WrittenOption[] {
  const path: string[] = []
  do {
    if (tokens.accept('(')) {
      path.push(`(${tokens.name()})`)
      tokens.expect(')')
    } else path.push(tokens.word())
  } while (tokens.accept('.'))
  tokens.expect('=')
  return readValues(tokens).map(value => ({ path, value }))
}

function readValues(tokens: Tokens): OptionValue[] {
  if (tokens.next !== '[') return [readValue(tokens)]
  const values: OptionValue[] = []
  tokens.block(() => values.push(readValue(tokens)), '[', ']')
  return values
}

function readValue(tokens: Tokens): OptionValue {
  if (tokens.isString) return tokens.bytes()
  if (tokens.next === '{') return readEntries(tokens, '{', '}')
  if (tokens.next === '<') return readEntries(tokens, '<', '>')
  const sign = tokens.accept('-') ? '-' : ''
  if (sign === '') tokens.accept('+')
  if (tokens.isWord) return `${sign}${tokens.name()}`
  if (!/^\.?\d/.test(tokens.next)) throw tokens.expected('a value')
  return `${sign}${tokens.take()}`
}

function readEntries(tokens: Tokens, open: string, close: string): OptionEntry[] {
  const entries: OptionEntry[] = []
  const readEntry = () => {
    const name = tokens.accept('[') ? readExtensionName(tokens) : tokens.name()
    tokens.accept(':')
    for (const value of readValues(tokens)) entries.push({ name, value })
  }
  tokens.block(readEntry, open, close)
  return entries
}

function readExtensionName(tokens: Tokens): string {
  let name = tokens.name()
  while (tokens.accept('/')) name += `/${tokens.name()}`
  tokens.expect(']')
  return `[${name}]`
}

export function valueText(value: OptionValue): string {
  if (!isEntries(value)) return typeof value === 'string' ? value : quoted(value)
  return value.length === 0 ? '{}' : `{ ${entriesText(value)} }`
}

export function entriesText(entries: readonly OptionEntry[]): string {
  return [...Map.groupBy(entries, ({ name }) => name)]
    .map(([name, group]) => {
      const values = group.map(({ value }) => valueText(value))
      return `${name}: ${values.length === 1 ? values[0] : `[${values.join(', ')}]`}`
    })
    .join(', ')
}
