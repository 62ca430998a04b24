import { type SchemaReference, type SchemaWithReferences, selfContained } from './references.ts'
import { forRecord, unlessDenied } from './registry-faults.ts'
import {
  idPath,
  inContextOf,
  RefusedError,
  type RegistryRequests,
  UnknownSchemaError,
  versionsOf,
} from './registry-requests.ts'
import { remember, type Steps } from './steps.ts'

/** A schema as a registry stores it: its text, and the id at the beginning of each record. */
export interface RegisteredSchema {
  readonly id: number
  readonly schema: string
  /** Number of the version of its subject. */
  readonly version?: number
}

export type SchemaDetails = Omit<SchemaWithReferences, 'schema'>

/** The operations that formats need from a registry. */
export interface RegistrySession {
  /**
   * Returns the schema with this id. `subject` determines the schema context in which the id is looked up.
   * The format `serialized` requests the descriptor of a `.proto` file.
   */
  find(id: number, subject?: string, format?: 'serialized'): Steps<string>
  latest(subject: string): Steps<RegisteredSchema>
  register(subject: string, schema: string, details?: SchemaDetails): Steps<number>
  /** Returns the version of a subject that has a schema; null if there is none. */
  lookUp(
    subject: string,
    schema: string,
    details: SchemaDetails,
  ): Steps<{ id: number; version: number } | null>
}

type Answer = SchemaWithReferences & {
  readonly id: number
  readonly version: number
  readonly subject?: string
}

export class HttpSession implements RegistrySession {
  readonly #requests: RegistryRequests
  // Neither ids nor versions change their meaning.
  readonly #texts = new Map<string, string>()
  readonly #ids = new Map<string, number>()

  constructor(requests: RegistryRequests) {
    this.#requests = requests
  }

  *find(id: number, subject = '', format?: 'serialized'): Steps<string> {
    const key = idPath(id, subject, format)
    const known = this.#texts.get(key)
    if (known !== undefined) return known
    const found = yield* forRecord(this.#requests, this.#requests.byId<Answer>(id, subject, format))
    return remember(this.#texts, key, yield* this.#whole(found, subject))
  }

  *latest(subject: string): Steps<RegisteredSchema> {
    const found = yield* unlessDenied(this.#requests.ask<Answer>(`${versionsOf(subject)}/latest`))
    return { id: found.id, schema: yield* this.#whole(found, subject), version: found.version }
  }

  *register(subject: string, schema: string, details: SchemaDetails = {}): Steps<number> {
    const key = JSON.stringify([subject, schema, details])
    return (
      this.#ids.get(key) ??
      remember(this.#ids, key, yield* unlessDenied(this.#register(subject, schema, details)))
    )
  }

  *#register(subject: string, schema: string, details: SchemaDetails): Steps<number> {
    try {
      return (yield* this.#requests.ask<Answer>(versionsOf(subject), { schema, ...details })).id
    } catch (error) {
      if (!(error instanceof RefusedError) || error.status !== 403) throw error
      // A producer that may not register schemas can still use one that is registered.
      const found = yield* this.lookUp(subject, schema, details)
      if (found === null) throw error
      return found.id
    }
  }

  *lookUp(subject: string, schema: string, details: SchemaDetails): Steps<Answer | null> {
    try {
      return yield* unlessDenied(
        this.#requests.ask<Answer>(`/subjects/${encodeURIComponent(subject)}`, { schema, ...details }),
      )
    } catch (error) {
      if (error instanceof UnknownSchemaError) return null
      throw error
    }
  }

  /**
   * Returns an Avro schema with its referenced types inlined. Schemas in other formats are returned
   * unchanged, because their readers do not need the references.
   */
  *#whole(found: Answer, subject: string): Steps<string> {
    if ((found.schemaType ?? 'AVRO') !== 'AVRO') return found.schema
    const used = new Map<string, Answer>()
    const keyOf = ({ subject: name, version }: SchemaReference) => `${version} ${name}`
    const qualified = (answer: Answer, asked: string): Answer => ({
      ...answer,
      references: (answer.references ?? []).map(to => ({
        ...to,
        subject: inContextOf(answer.subject ?? asked, to.subject),
      })),
    })
    const root = qualified(found, subject)
    // The list grows while it is read.
    const pending = [...root.references!]
    for (const reference of pending) {
      if (used.has(keyOf(reference))) continue
      // A registered schema may refer to a version that has been soft-deleted since.
      const path = `${versionsOf(reference.subject)}/${reference.version}?deleted=true`
      const answer = yield* forRecord(this.#requests, this.#requests.ask<Answer>(path))
      const other = qualified(answer, reference.subject)
      used.set(keyOf(reference), other)
      pending.push(...other.references!)
    }
    return selfContained(root, reference => used.get(keyOf(reference))!)
  }
}
