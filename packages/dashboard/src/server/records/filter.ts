import { isRawJSON } from '@vivarium/platform/internal/base'
import { compileExpression, ExpressionError } from './expression.ts'
import { lookUp, type ScannedRecord, textOfField } from './record.ts'

type Test = (record: ScannedRecord) => boolean

/** Outside of quotes, these make a search an expression: an operator, a call, or a leading negation. */
const expressionSigns = /[<>]|[=!]=|&&|\|\||\w\(|^\s*!|\sin\s+(\[|headers\b|value\b)/

/**
 * Decides which records match a search. A search that contains an operator is a CEL expression. Any other
 * search is a list of words, which must all occur in the key, value or headers, ignoring case.
 * `path.to.field=value` matches a JSON field, and quotes keep a phrase together.
 */
export class Filter {
  /** Texts that the bytes of every match contain. */
  readonly requiredTexts: readonly string[]
  readonly #tests: readonly Test[]
  #syntaxError: string | null = null
  #failures = 0
  #firstFailure = ''

  /** If `id` is not empty, a record must also contain `id` as an entire key, header, field or word. */
  constructor(search: string, id = '') {
    const idTests = id === '' ? [] : [havingId(id)]
    this.requiredTexts = id === '' || id.includes('*') ? [] : [id]
    if (expressionSigns.test(search.replace(/"[^"]*"/g, '""')))
      try {
        this.#tests = [...idTests, compileExpression(search)]
        return
      } catch (error) {
        if (!(error instanceof ExpressionError)) throw error
        // Text such as `<order>` or `dGVzdA==` is a valid search, too.
        this.#syntaxError = error.message
      }
    const words = wordsIn(search)
    this.#tests = [
      ...idTests,
      ...words.map(({ text, path }) => (path === null ? containing(text) : havingField(path, text))),
    ]
    // Leave text with asterisks out of the search in the stored bytes. Such text may match the asterisks of a
    // mask, which are not stored. Searching the stored bytes for that text would also leak information about
    // the masked value.
    this.requiredTexts = [...this.requiredTexts, ...words.flatMap(textsOf)].filter(
      text => !text.includes('*'),
    )
  }

  matches(record: ScannedRecord): boolean {
    try {
      return this.#tests.every(test => test(record))
    } catch (error) {
      if (!(error instanceof ExpressionError)) throw error
      if (this.#failures++ === 0) this.#firstFailure = error.message.slice(0, 300)
      return false
    }
  }

  /** Explains why records may be missing from the matches so far; null if there is no such reason. */
  get notice(): string | null {
    if (this.#syntaxError !== null)
      return `Searched as words, because this is not a valid expression: ${this.#syntaxError}.`
    if (this.#failures === 0) return null
    const records = this.#failures === 1 ? '1 record' : `${this.#failures.toLocaleString('en')} records`
    return `The expression could not be evaluated for ${records}: ${this.#firstFailure}.`
  }
}

interface Word {
  text: string
  /** The field that must have this text; null for a word that may occur anywhere. */
  path: readonly string[] | null
}

function wordsIn(search: string): Word[] {
  return [...search.matchAll(/"([^"]+)"|(\S+)/g)].map(([, phrase, word]) => {
    const field = /^([\w$-]+(?:\.[\w$-]+)*)=([^=].*)$/.exec(phrase ?? word!)
    if (field === null) return { text: phrase ?? word!, path: null }
    return { text: field[2]!.replace(/^"(.*)"$/, '$1'), path: field[1]!.split('.') }
  })
}

/**
 * Returns the strings that a record's bytes must contain to match this search word. For a word such as
 * `field=value`, the value is omitted if it is a number or has punctuation. A number has several spellings,
 * and punctuation may be escaped.
 */
function textsOf({ text, path }: Word): string[] {
  if (path === null) return [text]
  // Numbers in a path are indexes of lists.
  const innermost = path.filter(name => !/^\d+$/.test(name)).slice(-1)
  return /^[a-z][a-z0-9 ]*$/i.test(text) ? [...innermost, text] : innermost
}

function containing(word: string): Test {
  const wanted = word.toLowerCase()
  const has = (bytes: Buffer | null) => bytes?.toString().toLowerCase().includes(wanted) === true
  return ({ visible: { key, value, headers } }) =>
    has(value) ||
    has(key) ||
    headers.some(([name, content]) => name.toLowerCase().includes(wanted) || has(content))
}

/**
 * Matches records in which the id is an entire key, header or JSON field. In plain text, the id must appear
 * as a whole word.
 */
function havingId(id: string): Test {
  const bytes = Buffer.from(id)
  const literal = id.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  const asWord = new RegExp(String.raw`(?<![\p{L}\p{N}_-]\.?)${literal}(?!\.?[\p{L}\p{N}_-])`, 'u')
  return record => {
    const { key, value, headers } = record.visible
    if (key?.equals(bytes) || headers.some(([, content]) => content?.equals(bytes))) return true
    if (!key?.includes(bytes) && !value?.includes(bytes)) return false
    const { exact } = record
    if (typeof exact.value === 'string' && asWord.test(exact.value)) return true
    const parts = [exact.key, exact.value]
    for (const part of parts)
      if (typeof part === 'object' && part !== null && !isRawJSON(part))
        for (const inner of Object.values(part)) parts.push(inner)
      else if (part !== null && textOfField(part) === id) return true
    return value?.equals(bytes) === true
  }
}

function havingField(path: readonly string[], wanted: string): Test {
  const fieldOf = ({ value, visible }: ScannedRecord) => {
    // The path may name the types in which Avro's JSON wraps optional fields, as the list shows them.
    const branches = visible.valueDecoding?.unionBranches
    return (
      lookUp(value, path) ??
      lookUp(
        value,
        path.filter(step => !branches?.has(step)),
      )
    )
  }
  const number = normalizedNumber(wanted)
  return record => {
    const field = fieldOf(record)
    if (number === null || (typeof field !== 'number' && typeof field !== 'bigint'))
      return textOfField(field) === wanted
    // Lossless parsing is slow, so compare the floating-point values first.
    return (
      Number(field) === Number(wanted) && normalizedNumber(textOfField(fieldOf(record.exact))!) === number
    )
  }
}

/**
 * Returns a canonical form of a JSON number, so that `10.50` equals `1.05e1`. Returns null if the text is not
 * a number.
 */
function normalizedNumber(text: string): string | null {
  const [, sign, whole, fraction = '', exponent = '0'] =
    /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  if (whole === undefined) return null
  const digits = whole + fraction
  const significant = /[1-9](\d*[1-9])?/.exec(digits)
  if (significant === null) return '0'
  return `${sign}0.${significant[0]}e${Number(exponent) + whole.length - significant.index}`
}
