import { canonical } from './numbers.ts'
import type { Subschema } from './subschema.ts'

interface Pair {
  readonly a: Subschema
  readonly b: Subschema
  isEqual: boolean
  /** The pairs that are equal only if this one is. */
  readonly parents: Pair[]
}

/**
 * Decides whether two schemas have the same keywords at every depth. Each pair of subschemas is visited once,
 * without recursion, so cyclic schemas are safe.
 */
export class Equality {
  readonly #pairs = new Map<Subschema, Map<Subschema, Pair>>()
  readonly #signatures = new Map<Subschema, string>()

  isEqual(a: Subschema, b: Subschema): boolean {
    if (a === b) return true
    if (this.#signature(a) !== this.#signature(b)) return false
    const added: Pair[] = []
    const first = this.#pair(a, b, added)
    const different = new Set<Pair>()
    for (const pair of added) {
      if (this.#signature(pair.a) !== this.#signature(pair.b)) different.add(pair)
      else
        for (const [keyword, children] of pair.a.children ?? [])
          for (const [key, child] of children) {
            const next = this.#pair(child, pair.b.map(keyword).get(key)!, added)
            if (next.isEqual) next.parents.push(pair)
            else different.add(pair)
          }
    }
    for (const pair of different) {
      pair.isEqual = false
      for (const parent of pair.parents) different.add(parent)
    }
    return first.isEqual
  }

  #pair(a: Subschema, b: Subschema, added: Pair[]): Pair {
    const row = this.#pairs.get(a) ?? new Map<Subschema, Pair>()
    let pair = row.get(b)
    if (pair === undefined) {
      pair = { a, b, isEqual: true, parents: [] }
      this.#pairs.set(a, row.set(b, pair))
      added.push(pair)
    }
    return pair
  }

  /** A schema's own keywords and values, without those of its children. */
  #signature(schema: Subschema): string {
    let signature = this.#signatures.get(schema)
    if (signature === undefined) {
      const parts: string[] = []
      for (const [name, value] of schema.values) parts.push(`${name}=${canonical(value)}`)
      for (const entry of schema.unknown ?? []) parts.push(canonical(entry))
      for (const [name, children] of schema.children ?? [])
        parts.push(`${name}:${canonical([...children.keys()].sort())}`)
      signature = parts.sort().join()
      this.#signatures.set(schema, signature)
    }
    return signature
  }
}
