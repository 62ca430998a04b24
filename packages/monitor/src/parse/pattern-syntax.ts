/** Reads the syntax that the conversion patterns of log4j 1, log4j 2 and logback share. Pure. */

/**
 * Thrown for an unusable log pattern. The message has no subject (`has no %m …`), so callers prefix it with
 * the setting's name.
 */
export class PatternError extends Error {
  override name = 'PatternError'
}

export interface Conversion {
  /** The conversion word, such as `d` or `logger`. */
  word: string
  /** The texts in braces after the word. */
  options: string[]
}

/**
 * A part of a pattern. It is either literal text, a conversion such as `%d`, or a list of optional parts. The
 * content of `%notEmpty{…}` is an example of optional parts.
 */
export type Piece = string | Conversion | { optional: Piece[] }

const maxPatternLength = 1_000
const colourWords = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white', 'gray', 'faint']
/** Conversions such as `%highlight` that wrap a nested pattern without changing the order of its fields. */
const wrappers = new Set([
  ...['', 'highlight', 'style', 'clr', 'color', 'replace', 'maxLen', 'maxLength', 'enc', 'encode'],
  ...['equals', 'equalsIgnoreCase', ...colourWords],
  ...colourWords.map(colour => `bold${colour[0]!.toUpperCase()}${colour.slice(1)}`),
])
const optionalWrappers = new Set(['notEmpty', 'varsNotEmpty', 'variablesNotEmpty'])
const escapes: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '', _: '' }

/**
 * Splits a pattern into its pieces. `words` lists the known conversion words. Throws a PatternError if the
 * pattern is invalid.
 */
export function piecesOf(pattern: string, words: readonly string[]): Piece[] {
  if (pattern.length > maxPatternLength)
    throw new PatternError(`is longer than ${maxPatternLength} characters`)
  const pieces: Piece[] = []
  const addText = (text: string) => {
    if (typeof pieces.at(-1) === 'string') pieces.push(`${pieces.pop()}${text}`)
    else pieces.push(text)
  }
  for (let at = 0; at < pattern.length; ) {
    const [character, next = ''] = [pattern[at]!, pattern[at + 1]]
    if (character === '\\' || (character === '%' && next === '%')) {
      addText(escapes[next] ?? next)
      at += 2
    } else if (character === '$' && next === '{') {
      // Treat a `${…}` variable as a free-text field, because its value is unknown.
      pieces.push({ word: 'property', options: [] })
      at = closingOf(pattern, at + 1) + 1
    } else if (character === '%') {
      const conversion = conversionAt(pattern, at, words)
      pieces.push(...conversion.pieces)
      at = conversion.end
    } else {
      addText(character)
      at++
    }
  }
  return pieces
}

function conversionAt(
  pattern: string,
  at: number,
  words: readonly string[],
): { pieces: Piece[]; end: number } {
  // Ignore width modifiers such as `%-5`, because the matcher accepts any padding and length for every field.
  const [prefix, modifier = '', letters = ''] = /^(%-?\d*(?:\.-?\d+)?)([A-Za-z]*)/.exec(pattern.slice(at))!
  const isWrapper = wrappers.has(letters) || optionalWrappers.has(letters)
  // As in log4j, letters after the longest known word are literal text: `%rms` is `%r` and "ms".
  const [word] = isWrapper
    ? [letters]
    : words.filter(known => letters.startsWith(known)).sort((a, b) => b.length - a.length)
  if (word === undefined || (word === '' && pattern[at + prefix.length] !== '('))
    throw new PatternError(`has the unknown conversion ${prefix} at position ${at + 1}; replace it by %X`)
  let end = at + modifier.length + word.length
  const options: string[] = []
  // Accept both forms of a nested pattern: logback's `%highlight(%p)` and log4j's `%highlight{%p}`.
  while (pattern[end] === '{' || (isWrapper && options.length === 0 && pattern[end] === '(')) {
    const closing = closingOf(pattern, end)
    options.push(pattern.slice(end + 1, closing))
    end = closing + 1
  }
  if (!isWrapper) return { pieces: [{ word, options }], end }
  const inner = piecesOf(options[0] ?? '', words)
  if (optionalWrappers.has(word)) return { pieces: [{ optional: inner }], end }
  // A group such as `%-30(%d %t)` is padded to a fixed width, so allow spaces before and after it.
  return { pieces: word === '' ? [{ optional: [' '] }, ...inner, { optional: [' '] }] : inner, end }
}

/** The position of the bracket that closes the bracket at `at`. */
function closingOf(pattern: string, at: number): number {
  const opener = pattern[at]!
  const closer = opener === '{' ? '}' : ')'
  let depth = 0
  for (let i = at; i < pattern.length; i++) {
    if (pattern[i] === '\\') i++
    else if (pattern[i] === opener) depth++
    else if (pattern[i] === closer && --depth === 0) return i
  }
  throw new PatternError(`has no ${closer} for the ${opener} at position ${at + 1}`)
}
