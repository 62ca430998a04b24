import { RE2JS } from 're2js'
import type { Incompatibility } from '../schema.ts'
import { anything, type Subschema } from './subschema.ts'

/**
 * The reasons why the reader's schema may reject a value that the writer's schema allows. Empty if the reader
 * accepts every such value.
 */
export type Reasons = readonly Incompatibility[]
export const fine: Reasons = []

export function reason(type: string, path: string, problem: string): Reasons {
  return [{ type, description: `${path}: ${problem}` }]
}

/** The interface of the comparison that the rules for individual keywords use. */
export interface Comparator {
  readonly budget: WorkBudget
  /**
   * Whether to assume that writers use only the properties that they declare, and that readers ignore
   * undeclared properties.
   */
  readonly isLenient: boolean
  compare(writer: Subschema, reader: Subschema, path: string): Reasons
  isEqual(a: Subschema, b: Subschema): boolean
}

/** Bounds the work of one comparison. Nested alternatives could otherwise take unbounded time. */
export class WorkBudget {
  #left = 1_000_000
  readonly #patterns = new Map<string, RE2JS | null>()

  spend(steps = 1): void {
    this.#left -= steps
    if (this.#left < 0) throw new RangeError('it has too many alternatives')
  }

  /**
   * Returns no reasons if `check` passes for any candidate, and otherwise the reasons for the first
   * candidate. The candidates are constraints that all hold for each of the writer's values. So one passing
   * candidate is enough to prove that the reader's schema accepts those values.
   */
  anyOf<T>(candidates: readonly T[], check: (candidate: T) => Reasons): Reasons {
    let first: Reasons | undefined
    for (const candidate of candidates) {
      this.spend()
      const reasons = check(candidate)
      if (reasons.length === 0) return fine
      first ??= reasons
    }
    return first!
  }

  /**
   * Returns the schemas that apply to a property. If RE2 does not support a `patternProperties` pattern, it
   * is unknown whether that pattern matches the property's name. `bound` then selects either `all` schemas
   * that may apply, or only the schemas that are `certain` to apply.
   */
  schemasFor(object: Subschema, name: string, bound: 'all' | 'certain'): Subschema[] {
    const declared = object.map('properties').get(name)
    const [certain, possible]: [Subschema[], Subschema[]] = [declared === undefined ? [] : [declared], []]
    for (const [pattern, schema] of object.map('patternProperties')) {
      const isMatch = this.#matches(pattern, name)
      if (isMatch !== false) (isMatch ? certain : possible).push(schema)
    }
    const isUnsure = bound === 'certain' && possible.length > 0
    if (certain.length === 0)
      certain.push(isUnsure ? anything : (object.one('additionalProperties') ?? anything))
    return bound === 'all' ? [...certain, ...possible] : certain
  }

  /** Patterns come from clients, so they run on RE2, which never takes exponential time. */
  #matches(pattern: string, name: string): boolean | undefined {
    this.spend(10)
    if (!this.#patterns.has(pattern))
      try {
        this.#patterns.set(pattern, RE2JS.compile(pattern))
      } catch {
        this.#patterns.set(pattern, null)
      }
    return this.#patterns.get(pattern)?.matcher(name).find()
  }
}
