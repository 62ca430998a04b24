import { Decoder, Filter, Formats, ScannedRecord } from '@vivarium/dashboard/internal/records'
import { Schemas } from '@vivarium/registry/internal/codecs'
import type { ClientSecurity } from '../../../kafka-tools/client-security.ts'
import { findRegistry, noRegistry } from '../../../kafka-tools/find-registry.ts'
import type { Options } from '../../../tool/options.ts'
import { ToolError } from '../../../tool/tool.ts'
import { hasSchemaId } from './decoding.ts'
import type { PrintableRecord } from './record-printer.ts'

/** The `--filter` of `vivarium consume`, which selects records as the search of the dashboard does. */
export class RecordSearch {
  readonly #filter: Filter
  readonly #schemas: Schemas | null
  readonly #isRaw: boolean
  readonly #decoders = new Map<string, Decoder>()
  #hasMatched = false

  private constructor(search: string, schemas: Schemas | null, isRaw: boolean) {
    this.#filter = new Filter(search)
    this.#schemas = schemas
    this.#isRaw = isRaw
  }

  static async open(options: Options, { tls }: ClientSecurity): Promise<RecordSearch> {
    const isRaw = options.has('raw')
    const registry = isRaw ? null : await findRegistry(options, tls)
    return new RecordSearch(options.required('filter'), registry && new Schemas(registry), isRaw)
  }

  /** Throws if the record has a schema that cannot be loaded, because the search would miss its fields. */
  async matches({
    topic,
    partition,
    offset,
    timestampMs,
    key,
    value,
    headers,
  }: PrintableRecord): Promise<boolean> {
    if (this.#schemas === null && !this.#isRaw && hasSchemaId(value))
      throw new ToolError(`${noRegistry().message}. To search the stored bytes instead, add --raw`)
    const stored = { key, value, headers: headers.map(([name, content]) => [`${name}`, content] as const) }
    const decoder = this.#decoderOf(topic)
    if (decoder.needsSchemas(stored)) await decoder.loadSchemas(stored)
    const visible = decoder.decode(stored)
    const problem = visible.valueDecoding?.schemaProblem ?? visible.keyDecoding?.schemaProblem
    if (problem !== undefined)
      throw new ToolError(
        `Cannot search the record at offset ${offset} of ${topic}-${partition}: ${problem}. Fix: try again later, or add --raw to search the stored bytes`,
      )
    const metadata = {
      topic,
      partition,
      offset: Number(offset),
      ts: timestampMs,
      transaction: undefined,
      producerId: undefined,
    }
    const isMatch = this.#filter.matches(new ScannedRecord(metadata, visible))
    this.#hasMatched ||= isMatch
    return isMatch
  }

  /** The reasons why matches may be missing so far. */
  get remarks(): string[] {
    const { notice, hint } = this.#filter
    return [notice, this.#hasMatched ? null : hint].filter(remark => remark !== null)
  }

  #decoderOf(topic: string): Decoder {
    if (!this.#decoders.has(topic)) {
      const options = { schemas: this.#schemas, formats: new Formats(), masks: () => noMasks }
      this.#decoders.set(topic, new Decoder(topic, { ...options, keyFormat: '', valueFormat: '' }))
    }
    return this.#decoders.get(topic)!
  }
}

const noMasks = [] as const
