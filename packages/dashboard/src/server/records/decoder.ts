import type { Header } from '@vivarium/kafka-client'
import { type Schemas, subjectsOf } from '@vivarium/registry/internal/codecs'
import { type Mask, type MaskRule, maskFor, originTopicsIn } from '../users/masks.ts'
import type { Format, Formats } from './formats.ts'

/** The bytes of a record. */
export interface Payload {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly Header[]
}

/** Says how a key or value was converted to JSON, or why that failed. */
export interface Decoding {
  readonly schema?: string
  readonly format?: string
  readonly unionBranches?: ReadonlySet<string> | undefined
  /** Why the schema could not be loaded from the registry. */
  readonly schemaProblem?: string | undefined
}

/** A record as the user may see it: decoded, then masked. */
export interface Visible extends Payload {
  readonly keyDecoding?: Decoding | undefined
  readonly valueDecoding?: Decoding | undefined
  /** The record as it is stored; null if a mask applies, so that nothing after the decoder can reveal it. */
  readonly stored: Payload | null
}

export interface DecoderOptions {
  schemas: Schemas | null
  formats: Formats
  /** Returns the masks that apply now. */
  masks: () => readonly MaskRule[]
  /** Names of formats that replace the configured ones; empty for none. */
  keyFormat: string
  valueFormat: string
}

type Part = 'key' | 'value'

/**
 * Stop looking up schema ids after the registry has reported this many ids as unknown. The topic then
 * probably holds data in another format that happens to begin with a zero byte.
 */
const maxUnknownSchemas = 20
const maxCachedMasks = 1_000

/** Decodes and masks the records of one topic. Every record that a response contains passes through here. */
export class Decoder {
  /** The mask of all records of the topic. */
  #mask: Mask | null = null
  readonly #topic: string
  readonly #schemas: Schemas | null
  readonly #subjects: Record<Part, string>
  readonly #configured: Record<Part, Format | null>
  readonly #chosen: Record<Part, Format | null>
  readonly #currentRules: () => readonly MaskRule[]
  #rules: readonly MaskRule[] = []
  readonly #masks = new Map<string, Mask | null>()
  #unknownSchemas = 0

  constructor(topic: string, { schemas, formats, masks, keyFormat, valueFormat }: DecoderOptions) {
    this.#topic = topic
    this.#schemas = schemas
    this.#subjects = subjectsOf(topic)
    this.#currentRules = masks
    this.#configured = { key: formats.of(topic, 'key'), value: formats.of(topic, 'value') }
    this.#chosen = {
      key: keyFormat === '' ? this.#configured.key : formats.named(keyFormat),
      value: valueFormat === '' ? this.#configured.value : formats.named(valueFormat),
    }
  }

  isMasked(record: Pick<Payload, 'headers'>): boolean {
    return this.#maskOf(record) !== null
  }

  /**
   * Whether decoding a record may produce text that does not occur in the record's stored bytes. The
   * arguments are the first byte of the key and the first byte of the value.
   */
  mayTransform(firstOfKey: number | undefined, firstOfValue: number | undefined): boolean {
    if (this.#chosen.key !== null || this.#chosen.value !== null) return true
    return this.#schemas !== null && (firstOfKey === 0 || firstOfValue === 0)
  }

  /** Whether `loadSchemas` must be awaited first. Most records need no `await`, which keeps a scan fast. */
  needsSchemas({ key, value }: Payload): boolean {
    if (this.#schemas === null || this.#unknownSchemas >= maxUnknownSchemas) return false
    return this.#schemas.isNew(key, this.#subjects.key) || this.#schemas.isNew(value, this.#subjects.value)
  }

  async loadSchemas(record: Payload): Promise<void> {
    for (const part of ['key', 'value'] as const)
      if (this.#schemas?.isNew(record[part], this.#subjects[part]))
        if (!(await this.#schemas.learn(record[part], this.#subjects[part]))) this.#unknownSchemas++
  }

  decode(stored: Payload): Visible {
    const mask = this.#maskOf(stored)
    // Ignore the user's choice of formats for a masked record, because another format could expose a masked
    // field under a different name.
    const formats = mask === null ? this.#chosen : this.#configured
    const key = this.#decodePart(stored.key, 'key', formats.key)
    const value = this.#decodePart(stored.value, 'value', formats.value)
    if (mask === null)
      return {
        key: key?.bytes ?? stored.key,
        value: value?.bytes ?? stored.value,
        headers: stored.headers,
        keyDecoding: key?.decoding,
        valueDecoding: value?.decoding,
        stored,
      }
    return {
      key: mask.key(key?.bytes ?? stored.key),
      value: mask.value(value?.bytes ?? stored.value),
      headers: stored.headers.map(([name, bytes]) => [name, mask.header(name, bytes)] as const),
      keyDecoding: key && withoutReason(key.decoding),
      valueDecoding: value && withoutReason(value.decoding),
      stored: null,
    }
  }

  /** Returns a record's mask. A dead letter is also subject to the masks of its original topic. */
  #maskOf(record: Pick<Payload, 'headers'>): Mask | null {
    const rules = this.#currentRules()
    if (rules !== this.#rules) {
      this.#rules = rules
      this.#mask = maskFor(rules, this.#topic)
      this.#masks.clear()
    }
    if (rules.length === 0) return null
    const origins = originTopicsIn(record.headers)
    if (origins.length === 0) return this.#mask
    const id = JSON.stringify(origins)
    if (this.#masks.size >= maxCachedMasks) this.#masks.clear()
    if (!this.#masks.has(id)) this.#masks.set(id, maskFor(this.#rules, this.#topic, ...origins))
    return this.#masks.get(id) as Mask | null
  }

  #decodePart(
    bytes: Buffer | null,
    part: Part,
    format: Format | null,
  ): { bytes: Buffer; decoding: Decoding } | undefined {
    if (bytes === null || format?.decode === null) return undefined
    if (format !== null)
      try {
        return { bytes: Buffer.from(format.decode(bytes)), decoding: { format: format.name } }
      } catch (error) {
        return { bytes, decoding: { format: `${format.name}, does not fit: ${(error as Error).message}` } }
      }
    const read = this.#schemas?.read(bytes, this.#subjects[part])
    if (read == null) return undefined
    const unionBranches = this.#schemas!.unionBranchesOf(bytes, this.#subjects[part])
    return {
      bytes: read.bytes,
      decoding: { schema: read.schema, unionBranches, schemaProblem: read.problem },
    }
  }
}

/** Removes the decoder's error message, which may quote the bytes that it could not decode. */
function withoutReason({ schema, format, ...rest }: Decoding): Decoding {
  const shortened = (text: string) => text.replace(/(, does not fit): .*/s, '$1')
  return schema === undefined ? { format: shortened(format!) } : { ...rest, schema: shortened(schema) }
}
