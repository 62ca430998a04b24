import { isJsonObject, type JsonObject } from '@vivarium/platform/internal/base'
import { type Draft, defaultDraft, draftOf, isSchema, schemasIn } from './keywords.ts'

/** A document, or a schema inside one that has its own `$id`. */
export interface Resource {
  readonly root: unknown
  readonly uri: string
  readonly draft: Draft
  readonly anchors: Map<string, JsonObject>
}

/** The base of documents without an `$id`. Nothing is ever fetched. */
const defaultBase = 'schema:///'

/** Finds the schemas to which others refer with `$ref`. */
export class Documents {
  /** The schemas with a `$dynamicAnchor`, by its name. A `$recursiveAnchor` has the empty name. */
  readonly dynamicAnchors = new Map<string, JsonObject[]>()
  readonly #byUri = new Map<string, Resource>()
  readonly #byName = new Map<string, Resource>()
  readonly #resources = new Map<JsonObject, Resource>()

  /** `references` holds the schemas of other subjects, by name. */
  constructor(root: unknown, references: ReadonlyMap<string, unknown>) {
    const main = this.#addDocument(root, defaultBase, defaultDraft)
    for (const [reference, document] of references) {
      const [name] = reference.split('#') as [string]
      this.#byName.set(name, this.#addDocument(document, resolved(name, main.uri), main.draft))
    }
  }

  #addDocument(root: unknown, uri: string, draft: Draft): Resource {
    const outer = { root, uri, draft: draftIn(root) ?? draft, anchors: new Map() }
    this.#index(root, outer)
    const resource = isJsonObject(root) ? this.resourceOf(root) : outer
    if (!this.#byUri.has(uri)) this.#byUri.set(uri, resource)
    return resource
  }

  #index(node: unknown, outer: Resource): void {
    if (!isJsonObject(node) || this.#resources.has(node)) return
    const isIdIgnored = outer.draft < 2019 && node.$ref !== undefined && node !== outer.root
    const id = isIdIgnored ? undefined : (node.$id ?? (outer.draft < 2019 ? node.id : undefined))
    const [path = '', fragment = ''] = typeof id === 'string' ? id.split('#') : []
    let resource = outer
    if (path !== '') {
      resource = {
        root: node,
        uri: resolved(path, outer.uri),
        draft: draftIn(node) ?? outer.draft,
        anchors: new Map(),
      }
      if (!this.#byUri.has(resource.uri)) this.#byUri.set(resource.uri, resource)
    }
    this.#resources.set(node, resource)
    for (const anchor of [fragment, node.$anchor, node.$dynamicAnchor])
      if (typeof anchor === 'string' && anchor !== '') resource.anchors.set(anchor, node)
    const dynamic = node.$recursiveAnchor === true ? '' : node.$dynamicAnchor
    if (typeof dynamic === 'string')
      this.dynamicAnchors.set(dynamic, [...(this.dynamicAnchors.get(dynamic) ?? []), node])
    for (const name in node) for (const child of schemasIn(name, node[name])) this.#index(child, resource)
  }

  resourceOf(node: JsonObject): Resource {
    return this.#resources.get(node)!
  }

  /** Returns the schema that a reference points to; undefined if there is none. */
  resolve(reference: string, from: Resource): unknown {
    const at = reference.indexOf('#')
    const [path, fragment] =
      at < 0 ? [reference, ''] : [reference.slice(0, at), decoded(reference.slice(at + 1))]
    const resource = path === '' ? from : this.#find(path, from)
    if (resource === undefined) return undefined
    if (fragment === '') return resource.root
    return (
      resource.anchors.get(fragment) ??
      (fragment.startsWith('/') ? this.#follow(fragment, resource) : undefined)
    )
  }

  #find(path: string, from: Resource): Resource | undefined {
    const found = this.#byName.get(path) ?? this.#byUri.get(resolved(path, from.uri))
    if (found !== undefined) return found
    // A document without an `$id` may name another by a suffix of its URI.
    const ending = `/${path.replace(/^\.?\//, '')}`
    return (
      this.#byName.values().find(({ uri }) => uri.endsWith(ending)) ??
      this.#byUri.values().find(({ uri }) => uri.endsWith(ending))
    )
  }

  #follow(pointer: string, start: Resource): unknown {
    let [at, resource] = [start.root, start]
    for (const part of pointer.slice(1).split('/')) {
      const key = part.replaceAll('~1', '/').replaceAll('~0', '~')
      if (typeof at !== 'object' || at === null || !Object.hasOwn(at, key)) return undefined
      at = (at as JsonObject)[key]
      resource = this.#resources.get(at as JsonObject) ?? resource
    }
    // A pointer can lead into an unknown keyword, which has not been indexed.
    this.#index(at, resource)
    return isSchema(at) ? at : undefined
  }
}

function draftIn(node: unknown): Draft | undefined {
  return isJsonObject(node) && typeof node.$schema === 'string' ? draftOf(node.$schema) : undefined
}

export function resolved(reference: string, base: string): string {
  return URL.parse(reference, base)?.href ?? reference
}

function decoded(fragment: string): string {
  try {
    return decodeURIComponent(fragment)
  } catch {
    // A percent sign that escapes nothing stands for itself.
    return fragment
  }
}
