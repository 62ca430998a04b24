/**
 * A normalized JSON schema: annotations are removed, references are resolved, and keywords of older drafts
 * are translated to draft 2020-12. Schemas can refer to themselves, so subschemas form a graph.
 */
export class Subschema {
  /** The keywords whose values are not schemas. */
  readonly values = new Map<string, unknown>()
  /** The keywords that the comparison does not understand. */
  unknown: Map<string, unknown> | undefined
  /** The schemas of each keyword, by property name or index. A single schema has the empty key. */
  children: Map<string, ReadonlyMap<string, Subschema>> | undefined
  hasDefault = false

  set(keyword: string, children: Iterable<readonly [string, Subschema]>): this {
    this.children ??= new Map()
    this.children.set(keyword, new Map(children))
    return this
  }

  /**
   * The target of this schema's `$ref` if the schema contains nothing else, and otherwise the schema itself.
   * This way, a target that many references share is compared only once.
   */
  get target(): Subschema {
    let at: Subschema = this
    while (at.values.size === 0 && at.unknown === undefined && at.children?.size === 1 && at.has('$ref'))
      at = at.one('$ref')!
    return at
  }

  has(keyword: string): boolean {
    return this.values.has(keyword) || this.children?.has(keyword) === true
  }

  one(keyword: string): Subschema | undefined {
    return this.children?.get(keyword)?.get('')
  }

  list(keyword: string): Subschema[] {
    return [...this.map(keyword).values()]
  }

  map(keyword: string): ReadonlyMap<string, Subschema> {
    return this.children?.get(keyword) ?? none
  }
}

const none: ReadonlyMap<string, Subschema> = new Map()

/** The schemas `true` and `false`. */
export const [anything, nothing] = [new Subschema(), new Subschema()]
nothing.values.set('enum', [])
