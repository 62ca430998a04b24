/**
 * Translates Java's regular expressions, which settings and options contain, to JavaScript's.
 *
 * The two dialects look alike, but differ in silence: `\p{Alpha}`, `\s` and `(?i)` cover only ASCII in Java, and
 * `[a-z&&[^b]]` is an intersection. JavaScript also rejects common escapes such as `\,`. So each element is
 * rewritten in a form that has only one meaning.
 *
 * Invariants:
 * - The translation adds no capturing group, so `$1` in a replacement keeps its meaning. Possessive quantifiers and
 *   atomic groups would need one, and are refused.
 * - An element is translated or refused, and never passed on with another meaning.
 */
import { type CharacterSet, complement, lineEnds, namedSet, rangeOf, union } from './character-sets.ts'

export type Scope = 'first' | 'all' | 'whole'

/** Compiles a pattern. With `whole`, it matches only a whole text. The error's message has no subject. */
export function javaPattern(pattern: string, scope: Scope = 'first'): RegExp {
  try {
    const source = new Translator(pattern).translate()
    return new RegExp(scope === 'whole' ? `^(?:${source})$` : source, scope === 'all' ? 'gu' : 'u')
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    const reason = error.message.split(': ').at(-1)
    throw new Error(`has the regular expression ${pattern}, which is invalid or is not supported: ${reason}`)
  }
}

/**
 * Translates the argument of Java's `replaceAll`, in which `$0` is the match and a backslash escapes. The error's
 * message has no subject.
 */
export function javaReplacement(text: string): string {
  return text.replace(/\\(.)|\$\{(\w+)\}|\$(?![1-9])0?/gs, (found, escaped?: string, name?: string) => {
    if (name !== undefined) return `$<${name}>`
    if (escaped !== undefined) return escaped === '$' ? '$$' : escaped
    if (found === '$0') return '$&'
    throw new Error(`has the replacement ${text}, in which a $ is followed by neither a number nor {name}`)
  })
}

const beforeLastLineEnd = `(?:(?=(?:\\r\\n|[${lineEnds}])?$))`
/** Java lets a quantifier follow an anchor, but JavaScript does so only if the anchor is in a group. */
const anchors: Readonly<Record<string, string>> = {
  '^': '(?:^)',
  '\\A': '(?:^)',
  $: beforeLastLineEnd,
  '\\Z': beforeLastLineEnd,
  '\\z': '(?:$)',
  '\\b': '(?:\\b)',
  '\\B': '(?:\\B)',
  '\\R': `(?:\\r\\n|[${lineEnds}\\v\\f])`,
}
const controls: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 }

class Translator {
  #rest: string
  /** The active flags among `i`, `u` and `s`. */
  #flags = ''

  constructor(pattern: string) {
    const escaped = (text: string) =>
      [...text].map(one => `\\x{${one.codePointAt(0)!.toString(16)}}`).join('')
    this.#rest = pattern.replace(/\\Q(.*?)(?:\\E|$)|\\./gs, (found, quoted?: string) =>
      quoted === undefined ? found : escaped(quoted),
    )
  }

  translate(): string {
    const source = this.#sequence()
    if (this.#rest !== '') throw new SyntaxError('a parenthesis is not opened')
    return source
  }

  #take(expected: RegExp): RegExpExecArray | null {
    const found = expected.exec(this.#rest)
    this.#rest = this.#rest.slice(found?.[0].length ?? 0)
    return found
  }

  #sequence(): string {
    let source = ''
    while (this.#rest !== '' && this.#rest[0] !== ')') source += this.#element()
    return source
  }

  #element(): string {
    const [operator, mode] = this.#take(/^(?:\||(?:[*+?]|\{\d+(?:,\d*)?\})([?+]?))/) ?? []
    if (mode === '+') throw new SyntaxError('it has a possessive quantifier')
    if (operator !== undefined) return operator
    const [anchor] = this.#take(/^(?:[$^]|\\[AZzbBR])/) ?? []
    if (anchor !== undefined) return anchors[anchor]!
    const [reference] = this.#take(/^\\(?:[1-9](?!\d)|k<\w+>)/) ?? []
    if (reference !== undefined && this.#flags.includes('i'))
      throw new SyntaxError('it has a back reference that ignores case')
    if (reference !== undefined) return `(?:${reference})`
    if (this.#take(/^\./)) return this.#flags.includes('s') ? '[^]' : `[^${lineEnds}]`
    if (this.#take(/^\(/)) return this.#group()
    return union([this.#set() ?? this.#range(false)]).source
  }

  #group(): string {
    const outerFlags = this.#flags
    const [, on, off = '', end] = this.#take(/^\?([ius]*)(?:-([ius]*))?([:)])/) ?? []
    if (on !== undefined) this.#flags = [...(outerFlags + on)].filter(flag => !off.includes(flag)).join('')
    if (end === ')') return '(?:)'
    const kind = end === ':' ? '?:' : (this.#take(/^\?(?:<?[=!]|<\w+>)/)?.[0] ?? '')
    if (this.#rest[0] === '?') throw new SyntaxError(`it has the group (${this.#rest.slice(0, 2)}…)`)
    const source = `(?:(${kind}${this.#sequence()}))`
    if (!this.#take(/^\)/)) throw new SyntaxError('a parenthesis is not closed')
    this.#flags = outerFlags
    return source
  }

  /** Reads a class such as `[a-z]`, `\d` or `\p{Alpha}`, if one follows. */
  #set(): CharacterSet | null {
    if (this.#take(/^\[/)) return this.#brackets()
    const [, letter, long, short] = this.#take(/^\\([dwshv]|p(?=\{([^}]*)\}|(.)))/i) ?? []
    if (letter === undefined) return null
    const property = long ?? short
    if (property !== undefined) this.#take(/^(?:\{[^}]*\}|.)/)
    const set = namedSet(property ?? `\\${letter.toLowerCase()}`, this.#flags)
    return letter === letter.toLowerCase() ? set : complement(set)
  }

  #brackets(): CharacterSet {
    const isNegated = this.#take(/^\^/) !== null
    const operands: CharacterSet[][] = [[]]
    // A closing bracket in the first place is a member.
    do {
      if (this.#take(/^&&/)) operands.push([])
      else operands.at(-1)!.push(this.#set() ?? this.#range(true))
    } while (!this.#take(/^\]/))
    if (operands.some(members => members.length === 0)) throw new SyntaxError('&& lacks an operand')
    const sets = operands.map(union)
    const both = { source: `(?:${sets.map(({ source }) => `(?=${source})`).join('')}[^])` }
    const set = sets.length === 1 ? sets[0]! : both
    return isNegated ? complement(set) : set
  }

  #range(isInBrackets: boolean): CharacterSet {
    const first = this.#character()
    const last = isInBrackets && this.#take(/^-(?![[\]])/) ? this.#character() : first
    return rangeOf(first, last, this.#flags)
  }

  #character(): number {
    const [, long, byte, unit] =
      this.#take(/^\\(?:[xu]\{([\da-fA-F]+)\}|x([\da-fA-F]{2})|u([\da-fA-F]{4}))/) ?? []
    const hexadecimal = long ?? byte ?? unit
    if (hexadecimal !== undefined) return Number.parseInt(hexadecimal, 16)
    const [, octal] = this.#take(/^\\0([0-3]?[0-7]{1,2})/) ?? []
    if (octal !== undefined) return Number.parseInt(octal, 8)
    const [, control] = this.#take(/^\\([tnfrae])/) ?? []
    if (control !== undefined) return controls[control]!
    const [, escaped, plain] = this.#take(/^(?:\\([^A-Za-z\d])|([^\\]))/u) ?? []
    const character = escaped ?? plain
    if (character !== undefined) return character.codePointAt(0)!
    throw new SyntaxError(this.#rest === '' ? 'a bracket is not closed' : `it has ${this.#rest.slice(0, 2)}`)
  }
}
