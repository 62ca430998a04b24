import type { RegistryClient, StoredSchema } from '@vivarium/kafka-client/formats'
import { keepNewest, readAhead } from '@vivarium/platform/internal/base'
import { avroCodec } from './avro.ts'
import type { Codec } from './codec.ts'
import { jsonCodec } from './json.ts'
import { protobufCodec } from './protobuf.ts'
import { referencesOf } from './references.ts'

const headBytes = 5
/** The maximum number of schemas that are kept in memory. */
const maxKnown = 1_000
/** Time after which a failed request for a schema is repeated. */
const retryMs = 10_000

interface SchemaSummary extends Pick<Codec, 'kind' | 'name'> {
  id: number
  text: string
}

/** The codec of a schema; the reason why it cannot be used; or null if the registry has no such schema. */
type Known = Codec | { readonly problem: string } | null

/**
 * Decodes and encodes keys and values in Confluent's wire format, which begins with a zero byte and a schema
 * id.
 */
export class Schemas {
  readonly #registry: RegistryClient
  readonly #known = new Map<string, Known>()

  constructor(registry: RegistryClient) {
    this.#registry = registry
  }

  /**
   * Whether `learn` must fetch a schema before these bytes can be decoded. `subject` determines the registry
   * context in which the schema id is looked up.
   */
  isNew(bytes: Buffer | null, subject = ''): boolean {
    const id = idOf(bytes)
    return id !== null && !this.#known.has(`${id} ${subject}`)
  }

  /** Fetches the schema of these bytes from the registry. Returns false if it has none with that id. */
  async learn(bytes: Buffer | null, subject = ''): Promise<boolean> {
    const id = idOf(bytes)
    if (id === null) return false
    const key = `${id} ${subject}`
    let known: Known
    try {
      const schema = await this.#registry.find(id, subject)
      // JSON can be read without the schemas that its schema refers to.
      known =
        schema && (await this.#codecOf(schema.schemaType === 'JSON' ? { ...schema, references: [] } : schema))
    } catch (error) {
      known = { problem: (error as Error).message }
      setTimeout(() => this.#known.delete(key), retryMs).unref()
    }
    this.#known.set(key, known)
    keepNewest(this.#known, maxKnown)
    return known !== null
  }

  /**
   * Converts the bytes to JSON and describes their schema. Bytes that cannot be decoded are returned as they
   * are, with the reason. `problem` is set if the schema could not be loaded. Returns null if the bytes have no schema.
   */
  read(bytes: Buffer, subject = ''): { bytes: Buffer; schema: string; problem?: string } | null {
    const id = idOf(bytes)
    const known = id === null ? undefined : this.#known.get(`${id} ${subject}`)
    if (known === undefined || known === null) return null
    if ('problem' in known) return { bytes, schema: `${id}: ${known.problem}`, problem: known.problem }
    try {
      const body = bytes.subarray(headBytes)
      const json = known.read(body)
      const name = known.nameIn?.(body) ?? known.name
      return { bytes: Buffer.from(json), schema: `${known.kind}, ${id}${name && `: ${name}`}` }
    } catch (error) {
      return { bytes, schema: `${known.kind}, ${id}, does not fit: ${(error as Error).message}` }
    }
  }

  /** The `unionBranches` of the schema of these bytes. */
  unionBranchesOf(bytes: Buffer, subject: string): ReadonlySet<string> | undefined {
    const known = this.#known.get(`${idOf(bytes)} ${subject}`)
    return known == null || 'problem' in known ? undefined : known.unionBranches
  }

  /** The newest schemas of a topic's keys and values. */
  async of(topic: string): Promise<Record<keyof TopicSubjects, SchemaSummary | null>> {
    const [key, value] = await Promise.all(
      (['key', 'value'] as const).map(async (part): Promise<SchemaSummary | null> => {
        const schema = await this.#registry.version(subjectsOf(topic)[part], 'latest')
        if (schema === null) return null
        const { kind, name } = await this.#codecOf(schema)
        return { id: schema.id, kind, name, text: schema.schema }
      }),
    )
    return { key: key!, value: value! }
  }

  /** Returns a function that tells whether bytes were encoded with one of a subject's versions. */
  async recognizerOf(subject: string): Promise<(bytes: Buffer) => boolean> {
    const ids = new Set<number | null>()
    const versions = (await this.#registry.versions(subject)) ?? []
    for await (const [, schema] of readAhead(versions, version => this.#registry.version(subject, version)))
      if (schema !== null) ids.add(schema.id)
    return bytes => ids.has(bytes.length >= headBytes && bytes[0] === 0 ? bytes.readInt32BE(1) : null)
  }

  /** Writes JSON with the newest schema of a subject. */
  async write(subject: string, json: string): Promise<Buffer> {
    return (await this.encoderOf(subject))(json)
  }

  /** The same for many values, with one request to the registry. */
  async encoderOf(subject: string): Promise<(json: string) => Buffer> {
    const schema = await this.#registry.version(subject, 'latest')
    if (schema === null) throw new Error(`the schema registry has no subject ${subject}`)
    const head = Buffer.alloc(headBytes)
    head.writeInt32BE(schema.id, 1)
    const codec = await this.#codecOf(schema)
    return json => Buffer.concat([head, codec.write(json)])
  }

  async #codecOf(schema: StoredSchema): Promise<Codec> {
    const references = await referencesOf(this.#registry, schema)
    if (schema.schemaType === 'JSON') return jsonCodec(schema.schema, references)
    return schema.schemaType === 'PROTOBUF'
      ? protobufCodec(schema.schema, references)
      : avroCodec(schema.schema, [...references.values()])
  }
}

export interface TopicSubjects {
  readonly key: string
  readonly value: string
}

export function subjectsOf(topic: string): TopicSubjects {
  return { key: `${topic}-key`, value: `${topic}-value` }
}

/** The schema id at the beginning of the bytes, or null. */
function idOf(bytes: Buffer | null): number | null {
  if (bytes === null || bytes.length <= headBytes || bytes[0] !== 0) return null
  const id = bytes.readInt32BE(1)
  return id > 0 ? id : null
}
