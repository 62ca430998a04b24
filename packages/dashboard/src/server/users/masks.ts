import type { Header } from '@vivarium/kafka-client'
import { isRawJSON, parseLossless } from '@vivarium/platform/internal/base'
import { isErrorHeader, originHeaders } from '../../api/dead-letters.ts'
import { matchesAny } from '../../api/patterns.ts'
import { textOf } from '../records/content.ts'

/** Fields that only some users may see. */
export interface MaskRule {
  /** Patterns of the names of topics. */
  topics: readonly string[]
  /**
   * The fields to mask: names, which match at any depth, or paths such as `card.number`. Case is ignored. A
   * path also matches if there are extra levels between its segments, because Avro wraps an optional record
   * in its type name. Headers with a matching name are masked too.
   */
  fields: readonly string[]
  /** Whether whole keys are hidden. */
  keys?: boolean | undefined
}

/** Hides parts of records. */
export interface Mask {
  key(bytes: Buffer | null): Buffer | null
  value(bytes: Buffer | null): Buffer | null
  header(name: string, bytes: Buffer | null): Buffer | null
}

const stars = '***'
const hidden = Buffer.from(stars)
/** A zero and the id of a schema. */
const schemaHeaderBytes = 5
/**
 * Binary keys and headers up to this size are assumed to be numbers. Longer binary data may contain fields in
 * an unknown format.
 */
const numberBytes = 8

/** The mask that hides what any of these topics hides; null if no rule applies to them. */
export function maskFor(rules: readonly MaskRule[], ...names: readonly string[]): Mask | null {
  const own = rules.filter(({ topics }) => names.some(name => matchesAny(topics, name)))
  if (own.length === 0) return null
  const paths = own.flatMap(({ fields }) => fields.map(stepsOf))
  const hidesKeys = own.some(({ keys }) => keys === true)
  const asText = (bytes: Buffer, way: Path) => {
    if (bytes.length > numberBytes && textOf(bytes) === null) return hidden
    const text = bytes.toString()
    const masked = maskedText(text, way, paths)
    return masked === text ? bytes : Buffer.from(masked)
  }
  return {
    // Mask a key that begins with a zero byte, because it may use a schema that the dashboard does not know.
    key: bytes =>
      bytes &&
      (hidesKeys || (bytes[0] === 0 && bytes.length > schemaHeaderBytes) ? hidden : asText(bytes, [])),
    // Fields can be located only in JSON, so any other value is masked entirely.
    value: bytes => bytes && Buffer.from(maskedJson(bytes.toString(), [], paths) ?? stars),
    header: (name, bytes) =>
      bytes &&
      (isHidden(stepsOf(name), paths) || mayQuoteRecord(name) ? hidden : asText(bytes, stepsOf(name))),
  }
}

/** The topics in which a dead letter has failed. Their masks apply to it, too. */
export function originTopicsIn(headers: readonly Header[]): string[] {
  return headers.flatMap(([name, topic]) => (originHeaders.topic.has(name) ? `${topic}` : []))
}

/** Names of fields in lower case, from the outside in. */
type Path = readonly string[]

function stepsOf(name: string): Path {
  return name.toLowerCase().split('.')
}

/** Whether a field's path, `way`, contains all segments of one of the masked `paths`, in order. */
function isHidden(way: Path, paths: readonly Path[]): boolean {
  return paths.some(
    path => way.reduce((found, step) => (step === path[found] ? found + 1 : found), 0) === path.length,
  )
}

/**
 * Whether a header may quote the record's content. A dead letter's error headers often quote the value that
 * could not be processed; the headers that give the record's origin are harmless.
 */
function mayQuoteRecord(name: string): boolean {
  return isErrorHeader(name) && !/(topic|partition|offset|group|count|attempts|tries)$/i.test(name)
}

/**
 * Masks the fields of JSON text. Any other text is masked entirely if it appears to contain a masked field,
 * as in `email=…` or in truncated JSON.
 */
function maskedText(text: string, way: Path, paths: readonly Path[]): string {
  const json = /^\s*["[{]/.test(text) ? maskedJson(text, way, paths, true) : null
  if (json !== null) return json
  const lower = text.toLowerCase()
  const isAssigned = (name: string) =>
    lower
      .split(name)
      .slice(1)
      .some(rest => /^[\s"'\\]*[:=>]/.test(rest))
  return paths.some(path => isAssigned(path.at(-1)!)) ? stars : text
}

/**
 * Returns the JSON with its fields masked; null if the text is not a JSON object or array, or is nested too
 * deeply to be searched.
 */
function maskedJson(text: string, way: Path, paths: readonly Path[], mayBeString = false): string | null {
  try {
    const content: unknown = parseLossless(text)
    const isSearchable = typeof content === 'string' ? mayBeString : isContainer(content)
    return isSearchable ? JSON.stringify(masked(content, way, paths)) : null
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof RangeError) return null
    throw error
  }
}

function masked(content: unknown, way: Path, paths: readonly Path[]): unknown {
  if (typeof content === 'string') return maskedText(content, way, paths)
  if (!isContainer(content)) return content
  if (Array.isArray(content)) return content.map(item => masked(item, way, paths))
  const fields = Object.entries(content).map(([name, part]) => {
    const here = [...way, ...stepsOf(name)]
    return [name, isHidden(here, paths) ? stars : masked(part, here, paths)]
  })
  return Object.fromEntries(fields)
}

function isContainer(content: unknown): content is object {
  return typeof content === 'object' && content !== null && !isRawJSON(content)
}
