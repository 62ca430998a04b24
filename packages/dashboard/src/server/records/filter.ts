import { isRawJSON } from '@vivarium/platform/internal/base'
import { compileExpression, ExpressionError } from './expression.ts'
import { fieldAt, lookUp, recordFields, type ScannedRecord, textOfField } from './record.ts'

type Test = (record: ScannedRecord) => boolean

/** Outside of quotes, these make a search an expression: an operator, a call, or a leading negation. */
const expressionSigns = /[<>]|[=!]=|&&|\|\||\w\(|^\s*!|\sin\s+(\[|headers\b|value\b)/

/** The number of records in which a filter looks for its fields, to tell a misspelt name from a rare value. */
const sampleSize = 1_000

/**
 * Decides which records match a search. A search that contains an operator is a CEL expression. Any other
 * search is a list of words, which must all occur in the key, value or headers, ignoring case.
 * `path.to.field=value` matches a JSON field or a part of the record, such as `key`, exactly, and quotes keep a
 * phrase together.
 */
export class Filter {
  /** Texts that the bytes of every match contain. */
  readonly requiredTexts: readonly string[]
  /** Whether every record matches. */
  readonly isEmpty: boolean
  readonly #tests: readonly Test[]
  /** The searched fields that no record has had so far. */
  #unseen: (readonly string[])[] = []
  #sampled = 0
  #words: readonly Word[] = []
  #syntaxError: string | null = null
  /** A field of a record that differs from the search only in case, such as `city="Berlin"`. */
  #nearMiss: string | null = null
  #failures = 0
  #firstFailure = ''

  /** If `id` is not empty, a record must also contain `id` as an entire key, header, field or word. */
  constructor(search: string, id = '') {
    this.isEmpty = search.trim() === '' && id === ''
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
    this.#words = words
    this.#tests = [
      ...idTests,
      ...words.map(({ text, path, typed }) =>
        path === null
          ? containing(text)
          : havingField(path, text, typed, found => {
              this.#nearMiss ??= `${path.join('.')}="${found}"`
            }),
      ),
    ]
    this.#unseen = words.flatMap(({ path }) => (path === null ? [] : [path]))
    // Leave text with asterisks out of the search in the stored bytes. Such text may match the asterisks of a
    // mask, which are not stored. Searching the stored bytes for that text would also leak information about
    // the masked value.
    this.requiredTexts = [...this.requiredTexts, ...words.flatMap(textsOf)].filter(
      text => !text.includes('*'),
    )
  }

  /** Whether `matches` should get the next record even if that record lacks the `requiredTexts`. */
  get needsSample(): boolean {
    return this.#unseen.length > 0 && this.#sampled < sampleSize
  }

  matches(record: ScannedRecord): boolean {
    if (this.#unseen.length > 0) {
      this.#sampled++
      this.#unseen = this.#unseen.filter(path => fieldsAt(path, record).length === 0)
    }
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

  /** A likely reason why a search has found nothing; null if there is none. */
  get hint(): string | null {
    if (this.#nearMiss !== null)
      return `A record has ${this.#nearMiss}. The text of a field must match in case too; a word without a field need not.`
    const [path] = this.#unseen
    if (path === undefined || this.#sampled === 0) return readingOf(this.#words)
    return `Found no field "${path.join('.')}". Check its spelling, and give a nested field its whole path, such as customer.id.`
  }
}

interface Word {
  text: string
  /** The field that must have this text; null for a word that may occur anywhere. */
  path: readonly string[] | null
  /** The word exactly as the user typed it. */
  typed: string
}

const fieldPath = String.raw`[\p{L}\p{N}_$@-]+(?:\.[\p{L}\p{N}_$@-]+)*`
const quoted = `"[^"]*"|'[^']*'(?!\\S)|“[^”]*”`
/** Matches `field = value`, a phrase in quotes, or a word. */
const wordSyntax = new RegExp(
  String.raw`(${fieldPath})(?:=|\s+=\s*)(${quoted}|[^\s=]\S*)|["“]([^"”]+)["”]|\S+`,
  'gu',
)
const fieldInPhrase = new RegExp(`^(${fieldPath})=([^=].*)$`, 'u')
const wholeQuoted = new RegExp(`^(${quoted})$`)

function wordsIn(search: string): Word[] {
  return [...search.matchAll(wordSyntax)].map(([whole, name, value, phrase]) => {
    const typed = phrase ?? whole
    const [, path = name, text = value] = fieldInPhrase.exec(phrase ?? '') ?? []
    if (path === undefined || text === undefined) return { text: typed, path: null, typed }
    return { text: wholeQuoted.test(text) ? text.slice(1, -1) : text, path: path.split('.'), typed }
  })
}

/** The syntax of other search tools, such as `city:Rome`, `'New York'`, `o-*` and `OR`. Here it is plain text. */
const foreignSyntax = /^\w+:\S|^'|\*|^(AND|OR|NOT)$/

/** Says how a search was read if its user may have meant something else, as with `city = New York`. */
function readingOf(words: readonly Word[]): string | null {
  const hasField = words.some(({ path }) => path !== null)
  if (!words.some(({ path, text }) => path === null && (hasField || foreignSyntax.test(text)))) return null
  const conditions = words.map(({ path, text }) =>
    path === null ? `the text "${text}"` : `${path.join('.')}="${text}"`,
  )
  return `Searched for ${conditions.join(' and ')}. To search a field for several words, write city="New York"; for alternatives, write city == "Rome" || city == "Oslo".`
}

/**
 * Returns the strings that a record's bytes must contain to match this search word. For a word such as
 * `field=value`, the value is omitted if it is a number or has punctuation. A number has several spellings,
 * and punctuation may be escaped.
 */
function textsOf({ text, path }: Word): string[] {
  if (path === null) return [text]
  // The names and the metadata of a record are not among its bytes.
  if (recordFields.has(path[0]!)) return path[0] === 'key' && isPlain(text) ? [text] : []
  // Numbers in a path are indexes of lists.
  const innermost = path.filter(name => !/^\d+$/.test(name)).slice(-1)
  return isPlain(text) ? [...innermost, text] : innermost
}

function isPlain(text: string): boolean {
  return /^[a-z][a-z0-9 -]*$/i.test(text) && text !== 'null'
}

function containing(word: string): Test {
  const wanted = word.toLowerCase()
  return inAnyText(text => text.toLowerCase().includes(wanted))
}

/** Tests the value, the key and the headers as they are stored, and with the escapes of JSON resolved. */
function inAnyText(isFound: (text: string) => boolean): Test {
  const has = (bytes: Buffer | null) => {
    const text = bytes?.toString()
    return text !== undefined && (isFound(text) || (text.includes('\\') && isFound(unescaped(text))))
  }
  return ({ visible: { key, value, headers } }) =>
    has(value) || has(key) || headers.some(([name, content]) => isFound(name) || has(content))
}

function unescaped(text: string): string {
  return text.replace(/\\(u[\da-fA-F]{4}|["\\/bfnrt])/g, sequence => JSON.parse(`"${sequence}"`))
}

/** Matches the text where it is not a part of a longer word or number. */
function wholeWord(text: string): RegExp {
  const literal = text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  return new RegExp(String.raw`(?<![\p{L}\p{N}_-]\.?)${literal}(?!\.?[\p{L}\p{N}_-])`, 'u')
}

/**
 * Matches records in which the id is an entire key, header or JSON field. In plain text, the id must appear
 * as a whole word.
 */
function havingId(id: string): Test {
  const bytes = Buffer.from(id)
  const asWord = wholeWord(id)
  return record => {
    const { key, value, headers } = record.visible
    if (key?.equals(bytes) || headers.some(([, content]) => content?.equals(bytes))) return true
    // JSON may spell the id with escapes.
    if (![key, value].some(part => part?.includes(bytes) || part?.includes('\\'))) return false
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

/**
 * Matches records whose field is `wanted`, or is a list with that item. A record without the field matches if
 * it contains the search as it was `typed`, as a log line or a URL with `user=ada` does. `onOtherCase` gets a
 * field that differs only in case.
 */
function havingField(
  path: readonly string[],
  wanted: string,
  typed: string,
  onOtherCase: (found: string) => void,
): Test {
  const inLowerCase = wanted.toLowerCase()
  const isWanted = (text: string | null) => {
    if (text === wanted) return true
    if (text?.length === wanted.length && text.toLowerCase() === inLowerCase) onOtherCase(text)
    return false
  }
  const number = normalizedNumber(wanted)
  const asWord = wholeWord(typed)
  const hasText = inAnyText(text => asWord.test(text))
  const candidatesIn = (record: ScannedRecord) =>
    fieldsAt(path, record).flatMap(field => (Array.isArray(field) ? [field, ...field] : [field]))
  return record => {
    const candidates = candidatesIn(record)
    if (candidates.length === 0) return hasText(record)
    return candidates.some((field, index) => {
      if (number === null || (typeof field !== 'number' && typeof field !== 'bigint'))
        return isWanted(textOfField(field))
      // Lossless parsing is slow, so compare the floating-point values first.
      if (Number(field) !== Number(wanted)) return false
      return normalizedNumber(textOfField(candidatesIn(record.exact)[index])!) === number
    })
  }
}

/** Returns what a path may mean. For example, `key` is the record's key, and also a field of its value. */
function fieldsAt(path: readonly string[], record: ScannedRecord): unknown[] {
  // The path may name the types in which Avro's JSON wraps optional fields, as the list shows them.
  const branches = record.visible.valueDecoding?.unionBranches
  const inValue =
    lookUp(record.value, path) ??
    lookUp(
      record.value,
      path.filter(step => !branches?.has(step)),
    )
  const inRecord = recordFields.has(path[0]!) ? fieldAt(path.join('.'))(record) : undefined
  return [inValue, inRecord].filter(field => field !== undefined)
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
