import { DamagedRecordsError } from '@vivarium/kafka-client'
import type { Fetched, RecordCursor } from '@vivarium/kafka-client/internal'
import type { MessageEvent, MessageQuery, MessageView } from '../api/messages.ts'
import { contentOf } from './content.ts'
import type { Mask } from './people/masks.ts'
import { type Schemas, subjectsOf, type TopicSubjects } from './schemas/schemas.ts'
import { WordFinder } from './word-finder.ts'

/** Longer keys and values are shown in full when the user opens them. */
const shownBytes = 4096
/** Most bytes of a key or value that a page or file gets. */
export const wholeBytes: number = 2 * 1024 * 1024
const progressEveryMs = 200
/** After this many ids that the registry does not know, the topic probably holds other data that begins with a zero. */
const maxUnknownSchemas = 20

/** A request for messages, and the masks that hide fields from the person who sends it. */
export type MaskedQuery = MessageQuery & { maskOf(topic: string): Mask | null }

/** Selects the messages that match, and counts the records that it has read. */
export class Search {
  readonly #matches: ReturnType<typeof matcher>
  readonly #finder: WordFinder
  readonly #limit: number
  readonly #valueBytes: number
  readonly #total: number | null
  readonly #schemas: Schemas | null
  readonly #maskOf: MaskedQuery['maskOf']
  #unknownSchemas = 0
  #scanned = 0
  #bytes = 0
  #found = 0
  #reportedMs = 0

  constructor(
    { search, limit, download, maskOf }: Pick<MaskedQuery, 'search' | 'limit' | 'download' | 'maskOf'>,
    total: number | null,
    schemas: Schemas | null,
  ) {
    this.#matches = matcher(search)
    this.#finder = new WordFinder(wordsIn(search).flatMap(textsOf))
    this.#limit = limit
    this.#valueBytes = download === 'true' ? wholeBytes : shownBytes
    this.#total = total
    this.#maskOf = maskOf
    this.#schemas = schemas
  }

  get isFull(): boolean {
    return this.#found >= this.#limit
  }

  async *look({ topic, partition, records }: Fetched, end: number): AsyncGenerator<MessageEvent> {
    const messages: MessageView[] = []
    const mask = this.#maskOf(topic)
    const subjects = subjectsOf(topic)
    while (!this.isFull) {
      try {
        if (!records.next() || records.offset >= end) break
      } catch (error) {
        // Records after a damaged batch can be read.
        if (!(error instanceof DamagedRecordsError)) throw error
        yield { error: error.message }
        continue
      }
      this.#scanned++
      this.#bytes += records.valueEnd - records.valueStart
      if (!this.#finder.mayMatch(records) && !this.#mayHaveSchema(records)) continue
      // Waits only for schemas that are new, so that a search stays as fast as without them.
      for (const [part, subject] of [
        [records.key, subjects.key],
        [records.value, subjects.value],
      ] as const)
        if (this.#schemas?.isNew(part, subject) && this.#unknownSchemas < maxUnknownSchemas)
          if (!(await this.#schemas.learn(part, subject))) this.#unknownSchemas++
      // Masked before the search, which could otherwise find out what is hidden.
      const record = decoded(records, this.#schemas, subjects, mask)
      if (!this.#matches(record)) continue
      this.#found++
      messages.push(view(partition, records, record, this.#valueBytes))
    }
    if (messages.length > 0) yield { messages }
    if (performance.now() - this.#reportedMs > progressEveryMs) yield this.progress()
  }

  /** Records with a schema are searched as JSON, whose words may not occur in their bytes. */
  #mayHaveSchema({ buffer, keyStart, valueStart }: RecordCursor): boolean {
    return this.#schemas !== null && (buffer[keyStart] === 0 || buffer[valueStart] === 0)
  }

  /** Takes messages that another search has found. */
  *take(found: readonly MessageView[], by: Search): Generator<MessageEvent> {
    this.#scanned += by.#scanned
    this.#bytes += by.#bytes
    const messages = found.slice(0, this.#limit - this.#found)
    this.#found += messages.length
    if (messages.length > 0) yield { messages }
  }

  progress(also: Search | null = null): MessageEvent {
    this.#reportedMs = performance.now()
    const scanned = this.#scanned + (also === null ? 0 : also.#scanned)
    const bytes = this.#bytes + (also === null ? 0 : also.#bytes)
    return { progress: { scanned, total: this.#total, bytes } }
  }

  *finish(): Generator<MessageEvent> {
    yield this.progress()
    yield { finished: this.isFull ? 'limit' : 'end' }
  }
}

/** The parts of a record that are searched and shown. */
export interface Searched {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly (readonly [string, Buffer | null])[]
  /** Descriptions of the schemas of key and value. */
  readonly keySchema?: string | undefined
  readonly valueSchema?: string | undefined
  readonly isMasked?: true
}

/** The record with key and value decoded to JSON, if their schemas are known, and without hidden fields. */
export function decoded(
  record: RecordCursor,
  schemas: Schemas | null,
  subjects: TopicSubjects,
  mask: Mask | null,
): Searched {
  const { key, value } = record
  const readKey = key === null ? null : schemas?.read(key, subjects.key)
  const readValue = value === null ? null : schemas?.read(value, subjects.value)
  if (readKey == null && readValue == null && mask === null) return record
  const found = {
    key: readKey?.bytes ?? key,
    keySchema: readKey?.schema,
    value: readValue?.bytes ?? value,
    valueSchema: readValue?.schema,
    headers: record.headers,
  }
  if (mask === null) return found
  return {
    ...found,
    key: mask.key(found.key),
    value: mask.value(found.value),
    headers: found.headers.map(([name, bytes]) => [name, mask.header(name, bytes)] as const),
    isMasked: true,
  }
}

/** Converts a record for the page; keys and values are shortened to `limit` bytes. */
export function view(
  partition: number,
  { offset, timestampMs: ts }: RecordCursor,
  { key, value, headers, keySchema, valueSchema, isMasked }: Searched,
  limit: number,
): MessageView {
  const content = (bytes: Buffer | null, schema?: string) =>
    bytes === null ? null : { ...contentOf(bytes, limit), ...(schema !== undefined && { schema }) }
  return {
    partition,
    offset,
    ts,
    key: content(key, keySchema),
    value: content(value, valueSchema),
    headers: headers.map(([name, bytes]) => [name, content(bytes)]),
    ...(isMasked && { isMasked }),
  }
}

type Test = (record: Searched) => boolean

/**
 * Words that all must occur in key, value or headers, whatever their case. `path.to.field=value` looks into a JSON value;
 * quotes keep a phrase together. An empty search matches everything.
 */
export function matcher(search: string): Test {
  const tests = wordsIn(search).map(({ text, path }) =>
    path === null ? containing(text) : havingField(path, text),
  )
  return record => tests.every(test => test(record))
}

interface Word {
  text: string
  /** The field that must have this text; null for a word that may occur anywhere. */
  path: readonly string[] | null
}

function wordsIn(search: string): Word[] {
  return [...search.matchAll(/"([^"]+)"|(\S+)/g)].map(([, phrase, word]) => {
    const field = /^([\w$-]+(?:\.[\w$-]+)*)=(.+)$/.exec(phrase ?? word!)
    return field === null
      ? { text: phrase ?? word!, path: null }
      : { text: field[2]!, path: field[1]!.split('.') }
  })
}

/** Texts that a record must contain to match. Numbers can be written in several ways, and signs can be escaped. */
function textsOf({ text, path }: Word): string[] {
  if (path === null) return [text]
  return /^[a-z][a-z0-9 ]*$/i.test(text) ? [...nameIn(path), text] : nameIn(path)
}

/** The innermost field name of a path, in which numbers are indexes of lists; an empty list if it has no name. */
function nameIn(path: readonly string[]): string[] {
  return path.filter(name => !/^\d+$/.test(name)).slice(-1)
}

function containing(word: string): Test {
  const wanted = word.toLowerCase()
  const has = (bytes: Buffer | null) => bytes?.toString().toLowerCase().includes(wanted) === true
  return ({ key, value, headers }) =>
    has(value) ||
    has(key) ||
    headers.some(([name, content]) => name.toLowerCase().includes(wanted) || has(content))
}

function havingField(path: readonly string[], wanted: string): Test {
  const needle = nameIn(path)[0] ?? ''
  return ({ value }) => {
    // Parsing is slow, so records without the field's name are excluded first.
    if (value === null || !value.includes(needle)) return false
    let at: unknown
    try {
      at = JSON.parse(value.toString())
    } catch {
      return false
    }
    for (const name of path)
      at = at != null && Object.hasOwn(at, name) ? (at as Record<string, unknown>)[name] : undefined
    return at !== undefined && String(at) === wanted
  }
}
