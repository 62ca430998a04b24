import { isUtf8 } from 'node:buffer'
import { InvalidSchemaError } from '../schema.ts'

const gap = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y
const token =
  /[A-Za-z_]\w*|0[xX][\da-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?[fF]?|"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'|[^"']/y

/** Maximum nesting depth of messages and of option values. */
const maxDepth = 100

/** Reads the tokens of a `.proto` file, with one token of lookahead. */
export class Tokens {
  /** The next token; empty at the end. */
  next = ''
  readonly #text: string
  #start = 0
  #end = 0
  #depth = 0

  constructor(text: string) {
    this.#text = text
    this.take()
  }

  take(): string {
    const taken = this.next
    this.#start = this.#end
    for (gap.lastIndex = this.#end; gap.test(this.#text); ) this.#start = gap.lastIndex
    token.lastIndex = this.#start
    this.next = token.exec(this.#text)?.[0] ?? ''
    this.#end = this.#start + this.next.length
    if (this.next === '' && this.#start < this.#text.length) throw this.error('unterminated string')
    if (this.#text.startsWith('/*', this.#start)) throw this.error('unterminated comment')
    return taken
  }

  /** Returns the token that follows `next` at this distance. */
  peek(distance = 1): string {
    const [next, start, end] = [this.next, this.#start, this.#end]
    for (let left = distance; left > 0; left--) this.take()
    const found = this.next
    ;[this.next, this.#start, this.#end] = [next, start, end]
    return found
  }

  /** Consumes the next token if it equals `text`. */
  accept(text: string): boolean {
    return this.next === text && this.take() === text
  }

  expect(text: string): void {
    if (!this.accept(text)) throw this.expected(`"${text}"`)
  }

  get isWord(): boolean {
    return /^[A-Za-z_]/.test(this.next)
  }

  get isString(): boolean {
    return /^["']/.test(this.next)
  }

  word(): string {
    if (!this.isWord) throw this.expected('a name')
    return this.take()
  }

  /** Reads a name with dots, such as `.shop.Order`. */
  name(): string {
    let name = this.accept('.') ? `.${this.word()}` : this.word()
    while (this.accept('.')) name += `.${this.word()}`
    return name
  }

  /** Reads adjacent string literals as one. */
  bytes(): Buffer {
    if (!this.isString) throw this.expected('a string')
    const parts: Buffer[] = []
    while (this.isString) parts.push(unescaped(this.take().slice(1, -1)))
    return Buffer.concat(parts)
  }

  int32(): number {
    const sign = this.accept('-') ? '-' : ''
    const value = integerOf(`${sign}${this.next}`)
    if (value === null || BigInt.asIntN(32, value) !== value) throw this.expected('a 32-bit integer')
    this.take()
    return Number(value)
  }

  /** Calls `read` for each entry between two brackets. */
  block(read: () => void, open = '{', close = '}'): void {
    this.expect(open)
    if (++this.#depth > maxDepth) throw this.error(`blocks are nested more than ${maxDepth} deep`)
    while (!this.accept(close)) if (!this.accept(';') && !this.accept(',')) read()
    this.#depth--
  }

  expected(what: string): InvalidSchemaError {
    const found = this.next === '' ? 'the end of the file' : `"${this.next.slice(0, 40)}"`
    return this.error(`expected ${what}, found ${found}`)
  }

  error(problem: string): InvalidSchemaError {
    const lines = this.#text.slice(0, this.#start).split('\n')
    return new InvalidSchemaError(`line ${lines.length}, column ${lines.at(-1)!.length + 1}: ${problem}`)
  }
}

/** Reads a decimal, octal or hexadecimal literal; null if it is not an integer. */
export function integerOf(text: string): bigint | null {
  const [, sign, digits] = /^(-?)(0[xX][\da-fA-F]{1,32}|0[0-7]{0,32}|[1-9]\d{0,31})$/.exec(text) ?? []
  if (digits === undefined) return null
  const value = BigInt(digits.replace(/^0(?=\d)/, '0o'))
  return sign === '-' ? -value : value
}

/** Reads any numeric literal, including `inf` and `nan`; null if it is not one. */
export function floatOf(text: string): number | null {
  if (/^-?nan$/i.test(text)) return Number.NaN
  if (/^-?inf(inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity
  const value = Number((text === '-0' ? null : integerOf(text)) ?? text.replace(/f$/i, ''))
  return Number.isNaN(value) ? null : value
}

export function floatText(value: number): string {
  return Object.is(value, -0) ? '-0.0' : String(value).replace('Infinity', 'inf').replace('NaN', 'nan')
}

const [escapeLetters, escapedCharacters] = ['abfnrtv', '\x07\b\f\n\r\t\v']
const escapes =
  /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|((?:u[\da-fA-F]{4}\\)*u[\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/g

/** Returns the bytes of a string literal without its quotes. */
export function unescaped(literal: string): Buffer {
  const asBytes = (text: string) => Buffer.from(text).toString('latin1')
  const replaced = asBytes(literal).replace(escapes, (_, octal, hex, units, point, letter) => {
    if (units !== undefined) return asBytes(JSON.parse(`"\\${units}"`))
    if (point !== undefined) return asBytes(String.fromCodePoint(Number.parseInt(point, 16)))
    if (letter !== undefined) return escapedCharacters[escapeLetters.indexOf(letter)] ?? letter
    return String.fromCharCode(octal === undefined ? Number.parseInt(hex, 16) : Number.parseInt(octal, 8))
  })
  return Buffer.from(replaced, 'latin1')
}

/** Writes bytes as a string literal. Text in UTF-8 stays readable. */
export function quoted(value: Uint8Array | string, encoding?: 'latin1'): string {
  const bytes = Buffer.from(value)
  const isText = encoding === undefined && isUtf8(bytes)
  const special = isText ? /["\\\0-\x1f\x7f]/g : /["\\\0-\x1f\x7f-\xff]/g
  const text = bytes.toString(isText ? 'utf8' : 'latin1').replace(special, character => {
    if (character === '"' || character === '\\') return `\\${character}`
    if ('\n\r\t'.includes(character)) return `\\${escapeLetters[escapedCharacters.indexOf(character)]}`
    return `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`
  })
  return `"${text}"`
}
