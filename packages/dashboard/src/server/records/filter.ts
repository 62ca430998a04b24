import { compileExpression, ExpressionError } from './expression.ts'
import { lookUp, type ScannedRecord, textOfField } from './record.ts'

type Test = (record: ScannedRecord) => boolean

/** Outside of quotes, these make a search an expression: an operator, a call, or a leading negation. */
const expressionSigns = /[<>]|[=!]=|&&|\|\||\w\(|^\s*!|\sin\s+(\[|headers\b|value\b)/

/**
 * Decides which records match a search. It is an expression in CEL if it has an operator. Otherwise, it is a list of words that
 * all must occur in key, value or headers, in any letter case: `path.to.field=value` looks into JSON, and quotes keep a phrase
 * together.
 */
export class Filter {
  /** Texts that the bytes of every match contain. */
  readonly requiredTexts: readonly string[] = []
  readonly #tests: readonly Test[]
  #syntaxError: string | null = null
  #failures = 0
  #firstFailure = ''

  constructor(search: string) {
    if (expressionSigns.test(search.replace(/"[^"]*"/g, '""')))
      try {
        this.#tests = [compileExpression(search)]
        return
      } catch (error) {
        if (!(error instanceof ExpressionError)) throw error
        // Text such as `<order>` or `dGVzdA==` is a valid search, too.
        this.#syntaxError = error.message
      }
    const words = wordsIn(search)
    this.#tests = words.map(({ text, path }) => (path === null ? containing(text) : havingField(path, text)))
    // The stars of a mask are not in the stored bytes. Looking for them there would tell something about the hidden value.
    this.requiredTexts = words.flatMap(textsOf).filter(text => !text.includes('*'))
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

/** Texts that a record must contain to match. Numbers can be written in several ways, and punctuation can be escaped. */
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

function havingField(path: readonly string[], wanted: string): Test {
  return ({ value, visible }) => {
    // The path may name the types in which Avro's JSON wraps optional fields, as the list shows them.
    const branches = visible.valueDecoding?.unionBranches
    const field =
      lookUp(value, path) ??
      lookUp(
        value,
        path.filter(step => !branches?.has(step)),
      )
    return textOfField(field) === wanted
  }
}
