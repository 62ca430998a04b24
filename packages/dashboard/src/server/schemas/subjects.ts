import type { Cluster } from '@vivarium/kafka-client'
import type { RegistryClient, StoredSchema } from '@vivarium/kafka-client/formats'
import { RegistryRefusal, summarizeSubjects } from '@vivarium/kafka-client/internal'
import { parseLossless } from '@vivarium/platform/internal/base'
import { InvalidSchemaError, type ParsedSchema, type SchemaType } from '@vivarium/registry/compatibility'
import { parseLeniently } from '@vivarium/registry/internal'
import { misreadingsBetween, referencesOf } from '@vivarium/registry/internal/codecs'
import type {
  SchemaConflict,
  SchemaDraft,
  SchemaVerdict,
  SchemaVersion,
  SubjectDetails,
  SubjectPage,
  SubjectQuery,
} from '../../api/schemas.ts'
import { readAllOffsets } from '../groups/group-offsets.ts'
import { RequestError } from '../http.ts'

/** Only this many of a subject's newest versions are shown, and only this many are requested at once. */
const maxVersions = 50

/** Shows the subjects of a schema registry, and reports which consumers a new version would break. */
export class Subjects {
  readonly #registry: RegistryClient | null
  readonly #cluster: Cluster

  /** `registry`: null if the dashboard has none. */
  constructor(registry: RegistryClient | null, cluster: Cluster) {
    this.#registry = registry
    this.#cluster = cluster
  }

  get #client(): RegistryClient {
    if (this.#registry !== null) return this.#registry
    throw new RequestError(
      404,
      'The dashboard has no schema registry. Fix: name one with schemaRegistry in dashboard.json',
    )
  }

  list(): Promise<readonly string[]> {
    return this.#client.subjects()
  }

  async page(
    { search, from, count }: SubjectQuery,
    isOpen: (subject: string) => boolean,
  ): Promise<SubjectPage> {
    const all = (await this.list()).filter(isOpen).sort()
    const found = all.filter(subject => subject.toLowerCase().includes(search.toLowerCase()))
    const rows = await summarizeSubjects(this.#client, found.slice(from, from + count))
    return { total: all.length, found: found.length, rows }
  }

  async describe(subject: string): Promise<SubjectDetails> {
    const [level, versions, numbers] = await Promise.all([
      this.#client.compatibility(subject),
      this.#versions(subject),
      this.#client.versions(subject),
    ])
    return { subject, level, versions: versions.map(viewOf), total: numbers?.length ?? 0 }
  }

  /** Returns the newest `count` versions, in descending order. */
  async #versions(subject: string, count = maxVersions): Promise<StoredSchema[]> {
    const numbers = await this.#client.versions(subject)
    if (numbers === null) throw new RequestError(404, `The schema registry has no subject ${subject}`)
    const waiting = numbers.slice(-count).reverse()
    const found: (StoredSchema | null)[] = []
    while (waiting.length > 0) {
      const next = waiting.splice(0, maxVersions)
      found.push(...(await Promise.all(next.map(version => this.#client.version(subject, version)))))
    }
    return found.filter(schema => schema !== null)
  }

  /**
   * Checks a schema for backward and forward compatibility with every version of the subject, because the
   * subject's compatibility level may allow a change that breaks some clients.
   */
  async check(subject: string, draft: SchemaDraft): Promise<SchemaVerdict> {
    const given = asStored(draft)
    const schema = await this.#parse(given)
    const [refusals, versions, { groups, problems }] = await Promise.all([
      this.#client.check(subject, given),
      this.#versions(subject, Number.POSITIVE_INFINITY),
      readAllOffsets(this.#cluster),
    ])
    const topic = subject.replace(/-(key|value)$/, '')
    const readers = groups.filter(({ topics }) => topics.includes(topic))
    const conflicts = await Promise.all(
      versions.map(async (earlier): Promise<SchemaConflict> => {
        const before = await this.#parse(earlier)
        if (before.type !== schema.type) {
          const reason = `it is of the type ${before.type}`
          return { version: earlier.version!, newReader: [reason], oldReader: [reason], misreadings: [] }
        }
        const reasons = (reader: ParsedSchema, writer: ParsedSchema) =>
          reader.whyUnreadable(writer).map(({ description }) => description)
        return {
          version: earlier.version!,
          newReader: reasons(schema, before),
          oldReader: reasons(before, schema),
          misreadings: await misreadingsBetween(this.#client, earlier, given),
        }
      }),
    )
    const [latest] = versions
    return {
      refusals: [...refusals],
      conflicts: conflicts.filter(
        ({ newReader, oldReader, misreadings }) =>
          newReader.length + oldReader.length + misreadings.length > 0,
      ),
      groups: readers.map(({ id }) => id).sort(),
      ...(latest !== undefined && isOutdated(draft, latest) && { newer: viewOf(latest) }),
      ...(problems.length > 0 && { problems }),
    }
  }

  /** A registry answers a schema that the subject has already with its old id, and adds no version. */
  async register(subject: string, draft: SchemaDraft): Promise<{ id: number; isUnchanged?: true }> {
    const before = await this.#client.version(subject, 'latest')
    if (before !== null && isOutdated(draft, before))
      throw new RequestError(
        409,
        draft.basedOn === 0
          ? `${subject} already exists. To add a version, open it and choose Change schema.`
          : `Nothing was registered, because somebody else has registered version ${before.version} meanwhile.`,
      )
    const id = await this.#client.register(subject, asStored(draft)).catch(explainRefusal)
    if (before === null) return { id }
    if (before.id === id) return { id, isUnchanged: true }
    const earlier = (await this.#versions(subject)).find(schema => schema.id === id)?.version
    if (earlier !== undefined && earlier > before.version!) return { id }
    throw new RequestError(
      409,
      `Nothing was registered, because ${earlier === undefined ? 'an earlier version' : `version ${earlier}`} is this very schema. Version ${before.version} stays the latest. To go back, make the schema differ, for example in its documentation, or delete the later versions`,
    )
  }

  async setCompatibility(subject: string, level: string): Promise<void> {
    await this.#client.setCompatibility(subject, level).catch(explainRefusal)
  }

  /** Soft-deletes a subject, and returns the numbers of its versions. */
  async delete(subject: string): Promise<readonly number[]> {
    const versions = await this.#client.deleteSubject(subject).catch(explainRefusal)
    if (versions === null) throw new RequestError(404, `The schema registry has no subject ${subject}`)
    return versions
  }

  async #parse(schema: Pick<StoredSchema, 'schema' | 'schemaType' | 'references'>): Promise<ParsedSchema> {
    const references = await referencesOf(this.#client, schema)
    try {
      // Parse leniently: stored versions may have defects, and the registry itself validates a draft.
      return parseLeniently((schema.schemaType ?? 'AVRO') as SchemaType, schema.schema, references)
    } catch (error) {
      if (error instanceof InvalidSchemaError)
        throw new RequestError(400, `This is no valid schema: ${error.message}`)
      throw error
    }
  }
}

function isOutdated({ basedOn }: SchemaDraft, latest: StoredSchema): boolean {
  return basedOn !== undefined && basedOn !== latest.version
}

function viewOf({
  version = 0,
  id,
  schemaType: type = 'AVRO',
  schema,
  references = [],
}: StoredSchema): SchemaVersion {
  return {
    version,
    id,
    type,
    text: type === 'PROTOBUF' ? schema : JSON.stringify(parseLossless(schema), null, 2),
    references: references.map(({ name, subject, version }) => ({ name, subject, version })),
  }
}

function explainRefusal(error: unknown): never {
  if (!(error instanceof RegistryRefusal)) throw error
  throw new RequestError(error.status === 409 ? 409 : 400, `The schema registry refuses: ${error.reason}`)
}

function asStored({ type, text, references }: SchemaDraft) {
  return { schema: text, schemaType: type, references }
}
