import { errors } from '../errors.ts'
import { parseLeniently } from '../schemas/parse.ts'
import { InvalidSchemaError, type Reference, type Schema } from '../schemas/schema.ts'
import type { SchemaContent, SchemaState } from '../store/state.ts'
import { referredFrom } from '../subjects.ts'

/** Limits of the cache. A parsed schema takes many times more memory than its text. */
const [maxCached, maxCachedCharacters] = [2_000, 8_000_000]
/** Maximum number of schemas that one schema may reference, directly or transitively. */
const maxReferences = 500

/** Parses schemas together with their references, and caches the results. */
export class ParsedSchemas {
  readonly #state: SchemaState
  readonly #cache = new Map<string, Schema>()
  #cachedCharacters = 0

  constructor(state: SchemaState) {
    this.#state = state
  }

  /**
   * Parses a schema that is meant for `subject`. Throws a RegistryError if the schema has errors so severe
   * that not even a compatibility check is possible.
   */
  parse(subject: string, { schema: text, schemaType = 'AVRO', references = [] }: SchemaContent): Schema {
    const used = this.#textsOf(subject, references)
    const key = JSON.stringify([schemaType, text, ...used])
    const cached = this.#cache.get(key)
    if (cached !== undefined) return cached
    try {
      const schema = parseLeniently(schemaType, text, used)
      this.#add(key, schema)
      return schema
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error
      throw errors.invalidSchema(error.message)
    }
  }

  #add(key: string, schema: Schema): void {
    this.#cachedCharacters += key.length
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size < maxCached && this.#cachedCharacters <= maxCachedCharacters) break
      this.#cache.delete(oldest)
      this.#cachedCharacters -= oldest.length
    }
    this.#cache.set(key, schema)
  }

  /** The texts of all referenced schemas that exist, by name, in dependency order. */
  #textsOf(subject: string, references: readonly Reference[]): Map<string, string> {
    const texts = new Map<string, string>()
    const seen = new Set<string>()
    const add = (user: string, list: readonly Reference[], isDirect: boolean) => {
      for (const { name, subject: target, version } of list) {
        // A schema's own reference wins over one of the same name in a schema that it references.
        if (seen.has(name) && !isDirect) continue
        if (seen.add(name).size > maxReferences)
          throw errors.invalidSchema(`it references more than ${maxReferences} other schemas`)
        const used = this.#state.version(referredFrom(user, target), version)
        if (used === null) continue
        add(used.subject, used.references ?? [], false)
        texts.set(name, used.schema)
      }
    }
    add(subject, references, true)
    return texts
  }
}
