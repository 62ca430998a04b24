import { isJsonObject, type JsonObject } from '@vivarium/platform/internal/base'
import { InvalidSchemaError } from '../schema.ts'
import { Documents, type Resource, resolved } from './documents.ts'
import { forms, isAnnotation, keywords } from './keywords.ts'
import { anything, nothing, Subschema } from './subschema.ts'

export interface Compiled {
  readonly root: Subschema
  readonly defects: readonly string[]
}

/** Builds the graph of all schemas that apply to a value. Definitions that nothing refers to are left out. */
export function compile(root: unknown, references: ReadonlyMap<string, unknown>): Compiled {
  return new Compiler(root, references).run()
}

/** Validators have the meta-schemas built in. */
const metaSchema = /^https?:\/\/json-schema\.org\/(draft|schema)/

class Compiler {
  readonly #root: unknown
  readonly #documents: Documents
  /**
   * The work list. Schemas are added during iteration, so that long chains of references need no recursion.
   */
  readonly #schemas = new Map<JsonObject, Subschema>()
  readonly #defects = new Set<string>()

  constructor(root: unknown, references: ReadonlyMap<string, unknown>) {
    this.#root = root
    this.#documents = new Documents(root, references)
  }

  run(): Compiled {
    const root = this.#schemaOf(this.#root)
    for (const [node, schema] of this.#schemas) this.#fill(schema, node)
    this.#checkCycles()
    return { root, defects: [...this.#defects] }
  }

  #schemaOf(node: unknown): Subschema {
    if (!isJsonObject(node)) return node === false ? nothing : anything
    if (!this.#schemas.has(node)) this.#schemas.set(node, new Subschema())
    return this.#schemas.get(node)!
  }

  #fill(schema: Subschema, node: JsonObject): void {
    const resource = this.#documents.resourceOf(node)
    const { draft } = resource
    schema.hasDefault = node.default !== undefined
    // Before draft 2019-09, keywords beside `$ref` are ignored.
    for (const name of draft < 2019 && typeof node.$ref === 'string' ? ['$ref'] : Object.keys(node)) {
      if (isAnnotation(name)) continue
      const [keyword, value] = [keywords.get(name), node[name]]
      if (keyword === undefined || draft < keyword.first || draft > keyword.last)
        setUnknown(schema, name, value)
      else if (!forms[keyword.form](value)) {
        this.#defects.add(`${name} must be ${keyword.form}, not ${JSON.stringify(value).slice(0, 60)}`)
        setUnknown(schema, name, value)
      } else if (name.startsWith('$')) this.#reference(schema, name, value as string, resource)
      else this.#keyword(schema, name, node)
    }
  }

  #keyword(schema: Subschema, name: string, node: JsonObject): void {
    const value = node[name]
    const { form } = keywords.get(name)!
    const set = (keyword: string, entries: readonly (readonly [string, unknown])[]) =>
      schema.set(
        keyword,
        entries.map(([key, child]) => [key, this.#schemaOf(child)]),
      )
    if (name === 'items' && Array.isArray(value)) set('prefixItems', Object.entries(value))
    else if (name === 'additionalItems') {
      if (Array.isArray(node.items)) set('items', [['', value]])
    } else if (name === 'dependencies') {
      const entries = Object.entries(value as JsonObject)
      set(
        'dependentSchemas',
        entries.filter(([, dependency]) => !Array.isArray(dependency)),
      )
      schema.values.set(
        'dependentRequired',
        Object.fromEntries(entries.filter(([, dependency]) => Array.isArray(dependency))),
      )
    } else if (name.startsWith('exclusive') && typeof value === 'boolean') {
      // In draft 4, `exclusiveMaximum: true` says that `maximum` itself is not allowed.
      const limit = node[name.replace('exclusiveM', 'm')]
      if (value && forms['a number'](limit)) schema.values.set(name, limit)
    } else if (form === 'a schema' || name === 'items') set(name, [['', value]])
    else if (form.endsWith('of schemas')) set(name, Object.entries(value as JsonObject))
    else schema.values.set(name, value)
  }

  #reference(schema: Subschema, name: string, reference: string, resource: Resource): void {
    const target = this.#documents.resolve(reference, resource)
    if (target === undefined) {
      const uri = resolved(reference, resource.uri)
      if (!metaSchema.test(uri))
        this.#defects.add(
          `${name} ${reference} is neither in the schema nor the name of one of its references`,
        )
      setUnknown(schema, name, uri)
      return
    }
    const anchors =
      name === '$ref' ? [] : (this.#documents.dynamicAnchors.get(reference.split('#')[1] ?? '') ?? [])
    if (anchors.length <= 1 && !schema.has('$ref')) schema.set('$ref', [['', this.#schemaOf(target)]])
    // The target depends on the dynamic scope of the reference, so any change in the schema may change it.
    else {
      const involved = [this.#root, target, ...anchors, ...schema.list('$dynamicRef')]
      schema.set(
        '$dynamicRef',
        Object.entries(
          involved.map(target => (target instanceof Subschema ? target : this.#schemaOf(target))),
        ),
      )
    }
  }

  /** Rejects a chain of `$ref`s that leads back to itself, because a validator would loop forever on it. */
  #checkCycles(): void {
    const reachedFrom = new Map<Subschema, Subschema>()
    for (const [node, start] of this.#schemas) {
      let at: Subschema | undefined = start
      for (; at !== undefined && !reachedFrom.has(at); at = at.one('$ref')) reachedFrom.set(at, start)
      if (at !== undefined && reachedFrom.get(at) === start)
        throw new InvalidSchemaError(`$ref ${node.$ref} leads into a cycle of references`)
    }
  }
}

function setUnknown(schema: Subschema, name: string, value: unknown): void {
  schema.unknown ??= new Map()
  schema.unknown.set(name, value)
}
