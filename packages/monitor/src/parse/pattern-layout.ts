/**
 * Parses lines by the conversion pattern with which log4j or logback has written them.
 *
 * The pattern becomes a list of steps, each of which consumes a part of the line. A thread name or a
 * diagnostic context may contain any text, so the step for such a field backtracks: it tries one length after
 * another. A regular expression would backtrack too, but with several such fields, it would need exponential
 * time for a line that does not match. This parser avoids that cost by remembering failures, so that no step
 * is tried twice at the same position.
 */
import { type TimeReader, timeReaderFor } from './date-pattern.ts'
import { abbreviatedLevelOf, type LogLine, lineOf, type Written, writtenNow } from './log-line.ts'
import { PatternError, type Piece, piecesOf } from './pattern-syntax.ts'

const conversions = {
  time: ['d', 'date'],
  level: ['p', 'le', 'level'],
  message: ['m', 'msg', 'message'],
  thread: ['t', 'tn', 'thread', 'threadName'],
  logger: ['c', 'lo', 'logger', 'C', 'class'],
  line: ['L', 'line'],
  location: ['l', 'location'],
  newline: ['n'],
  /** Other conversion words whose output has no spaces, such as `%M` (method) and `%pid`. */
  word: [
    ...['r', 'relative', 'M', 'method', 'F', 'file', 'T', 'tid', 'threadId', 'tp', 'threadPriority', 'pid'],
    ...[
      'processId',
      'sn',
      'sequenceNumber',
      'lsn',
      'N',
      'nano',
      'u',
      'uuid',
      'fqcn',
      'endOfBatch',
      'ms',
      'micros',
    ],
  ],
  /** Conversions whose output may be empty or contain spaces. */
  text: [
    ...['X', 'mdc', 'MDC', 'x', 'NDC', 'K', 'map', 'MAP', 'marker', 'markerSimpleName', 'kvp', 'maskedKvp'],
    ...['cn', 'contextName', 'property', 'properties'],
  ],
  /** Conversion words such as `%ex`, which print a stack trace on the lines after the message. */
  exception: [
    ...['ex', 'exception', 'throwable', 'xEx', 'xException', 'xThrowable', 'rEx', 'rException', 'rThrowable'],
    ...['rootException', 'wEx', 'nopex', 'nopexception'],
  ],
}

type Kind = keyof typeof conversions
type FieldName = 'level' | 'thread' | 'logger' | 'line' | 'location' | 'myid'

const kinds: ReadonlyMap<string, Kind> = new Map(
  Object.entries(conversions).flatMap(([kind, words]) => words.map(word => [word, kind as Kind])),
)

type Step =
  | { kind: 'literal'; text: string }
  | { kind: 'time'; read: TimeReader }
  /**
   * Matches one field of the line. `longest` matches the longest text that the field can have. In a free-text
   * field such as the thread name, the longest match would swallow the following fields. Such a field has
   * `isShortestFirst` set, so that shorter lengths are tried first.
   */
  | { kind: 'field'; name: FieldName | null; longest: RegExp; minLength: number; isShortestFirst: boolean }
  /** Makes the next `count` elements of the list optional, as for `%notEmpty{…}`. */
  | { kind: 'optional'; count: number }
  | { kind: 'message' }

const anything = { longest: /.{0,300}/sy, minLength: 0, isShortestFirst: true }
const shaped = (longest: RegExp) => ({ longest, minLength: 1, isShortestFirst: false })
const fieldSteps = {
  level: { name: 'level', ...shaped(/[A-Za-z]{1,8}/y) },
  thread: { name: 'thread', ...anything },
  logger: { name: 'logger', ...shaped(/[\w$.?~*-]{1,300}/y) },
  line: { name: 'line', ...shaped(/\d{1,9}|\?/y) },
  location: { name: 'location', ...shaped(/[\w$.<>/?]{1,300}\([^()]{0,100}\)/y) },
  word: { name: null, ...shaped(/[\w$.<>?-]{1,300}/y) },
  text: { name: null, ...anything },
  myid: { name: 'myid', ...shaped(/[\d-]{0,15}/y), minLength: 0 },
} as const

/** The fields before the message end within this many characters. */
const maxHeaderLength = 1_000
/** Fields that follow the message must lie within this many characters of the end of the line. */
const maxTrailerLength = 600

export class PatternLayout {
  /** The matching steps for the fields before the message. */
  readonly #header: readonly Step[]
  /** The matching steps for the fields after the message. */
  readonly #trailer: readonly Step[]

  /** Throws a PatternError if the pattern is invalid, or lacks a message or a level. */
  constructor(pattern: string) {
    const steps = stepsOf(firstLineOf(piecesOf(pattern.trim(), [...kinds.keys()])))
    const messageAt = steps.findIndex(({ kind }) => kind === 'message')
    if (messageAt < 0) throw new PatternError('has no %m before its first %n, so its lines have no message')
    if (!steps.some(step => step.kind === 'field' && step.name === 'level'))
      throw new PatternError(
        'has no %p, so errors cannot be distinguished from other entries; add %p to the log pattern of the server',
      )
    this.#header = steps.slice(0, messageAt)
    this.#trailer = steps.slice(messageAt + 1)
  }

  /**
   * Returns null if the line does not match the pattern. `shipped` is the timestamp added by syslog or a
   * container runtime, if any.
   */
  parse(text: string, nowMs: number, shipped: Written | null): LogLine | null {
    const header = new Match(this.#header, text, nowMs, false)
    const messageAt = header.from(0, 0)
    if (messageAt === null) return null
    const trailer = new Match(this.#trailer, text, nowMs, true)
    // The trailing fields are optional here, because a multi-line message has them only on its last line.
    let messageEnd = text.length
    const firstEnd =
      this.#trailer.length === 0 ? text.length : Math.max(messageAt, text.length - maxTrailerLength)
    for (let at = text.length - 1; at >= firstEnd && messageEnd === text.length; at--)
      if (trailer.from(0, at) !== null) messageEnd = at
    const { level, location, ...fields } = { ...trailer.fields, ...header.fields }
    if (level === undefined) return null
    const [, logger, line] = /^(.*)\.[^.]*\(.*?(\d*)\)$/.exec(location ?? '') ?? []
    return lineOf({
      logger,
      line,
      ...fields,
      written: header.written ?? trailer.written ?? shipped ?? writtenNow(nowMs),
      level: abbreviatedLevelOf(level)!,
      message: text.slice(messageAt, messageEnd).trimEnd(),
    })
  }
}

/** Returns the pieces of the pattern that precede its first newline. */
function firstLineOf(pieces: readonly Piece[]): Piece[] {
  const line: Piece[] = []
  for (const piece of pieces) {
    if (typeof piece === 'string' && piece.includes('\n'))
      return [...line, piece.slice(0, piece.indexOf('\n'))]
    if (typeof piece === 'object' && 'word' in piece && kinds.get(piece.word) === 'newline') break
    line.push(piece)
  }
  return line
}

function stepsOf(pieces: readonly Piece[]): Step[] {
  return pieces.flatMap((piece): Step[] => {
    if (typeof piece === 'string') return [{ kind: 'literal', text: piece }]
    if ('optional' in piece) {
      const steps = stepsOf(piece.optional)
      if (steps.some(({ kind }) => kind === 'message')) return steps
      return [{ kind: 'optional', count: steps.length }, ...steps]
    }
    const kind = kinds.get(piece.word)!
    if (kind === 'exception' || kind === 'newline') return []
    if (kind === 'message') return [{ kind }]
    if (kind === 'time') return [{ kind, read: timeReaderFor(piece.options) }]
    const isMyid = kind === 'text' && /^myid\b/.test(piece.options[0] ?? '')
    return [{ kind: 'field', ...fieldSteps[isMyid ? 'myid' : kind] }]
  })
}

/**
 * Matches one log line against a compiled pattern. Each `Step` of the pattern consumes one part of the line,
 * such as a literal, the timestamp or the level.
 */
class Match {
  written: Written | null = null
  readonly fields: { [Name in FieldName]?: string } = {}
  readonly #steps: readonly Step[]
  readonly #text: string
  readonly #nowMs: number
  readonly #mustReachEnd: boolean
  /** The pairs of step and position at which matching has failed. */
  readonly #failed = new Set<number>()

  constructor(steps: readonly Step[], text: string, nowMs: number, mustReachEnd: boolean) {
    this.#steps = steps
    this.#text = text
    this.#nowMs = nowMs
    this.#mustReachEnd = mustReachEnd
  }

  /**
   * Matches the remaining steps, starting with step `index` at text position `at`. Returns the end position
   * of the match, or null.
   */
  from(index: number, at: number): number | null {
    const step = this.#steps[index]
    if (step === undefined) {
      const end = this.#afterSpaces(at)
      return this.#mustReachEnd && end < this.#text.length ? null : end
    }
    if (step.kind === 'literal') {
      const end = this.#literalEnd(step.text, at)
      return end === null ? null : this.from(index + 1, end)
    }
    if (!this.#mustReachEnd && at > maxHeaderLength) return null
    const attempt = at * this.#steps.length + index
    if (this.#failed.has(attempt)) return null
    const end = this.#try(step, index, this.#afterSpaces(at))
    if (end === null) this.#failed.add(attempt)
    return end
  }

  #try(step: Exclude<Step, { kind: 'literal' }>, index: number, at: number): number | null {
    if (step.kind === 'field') return this.#tryField(step, index, at)
    if (step.kind === 'optional') return this.from(index + 1, at) ?? this.from(index + 1 + step.count, at)
    if (step.kind === 'message') return this.from(index + 1, at)
    const found = step.read(this.#text, at, this.#nowMs)
    const end = found && this.from(index + 1, found.end)
    if (end !== null) this.written = found!.written
    return end
  }

  #tryField(step: Step & { kind: 'field' }, index: number, at: number): number | null {
    const { name, longest, minLength, isShortestFirst } = step
    longest.lastIndex = at
    if (!longest.test(this.#text)) return null
    const maxLength = longest.lastIndex - at
    for (let tried = 0; tried <= maxLength - minLength; tried++) {
      const length = isShortestFirst ? minLength + tried : maxLength - tried
      if (name === 'level' && abbreviatedLevelOf(this.#text.slice(at, at + length)) === null) continue
      const end = this.from(index + 1, at + length)
      if (end === null) continue
      if (name !== null) this.fields[name] = this.#text.slice(at, at + length).trimEnd()
      return end
    }
    return null
  }

  /**
   * Matches literal text of the pattern at `from`. Returns the position after the text, or null on a
   * mismatch.
   *
   * Fields may be padded, so a space in the pattern matches any number of spaces. A space in the pattern also
   * matches if the previous step has just consumed a space. For example, if `%x` is empty in `%p %x %m`, the
   * pattern's first space consumes both spaces in the line, and the pattern's second space must still match.
   */
  #literalEnd(literal: string, from: number): number | null {
    const text = this.#text
    let at = from
    for (const character of literal) {
      if (character === ' ') {
        if (text[at] !== ' ' && text[at - 1] !== ' ' && at > 0 && at < text.length) return null
        at = this.#afterSpaces(at)
      } else {
        at = this.#afterSpaces(at)
        if (!text.startsWith(character, at)) return null
        at += character.length
      }
    }
    return at
  }

  #afterSpaces(from: number): number {
    let at = from
    while (this.#text[at] === ' ') at++
    return at
  }
}
