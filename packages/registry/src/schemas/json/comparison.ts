import { maxReasons } from '../schema.ts'
import { type Comparator, fine, type Reasons, reason, WorkBudget } from './comparator.ts'
import {
  type Alternatives,
  type Conjunction,
  type Constraint,
  conjunctionOf,
  inBranch,
  isAlternatives,
  typedSchemas,
  type ValueType,
} from './constraints.ts'
import { arrayReasons, objectReasons } from './container-rules.ts'
import { areDisjoint } from './disjointness.ts'
import { Equality } from './equality.ts'
import { canonical } from './numbers.ts'
import { numberReasons, stringReasons, textReasons } from './scalar-rules.ts'
import { anything, type Subschema } from './subschema.ts'

/**
 * Finds the reasons why the reader's schema may reject values that the writer's schema allows. Each of the
 * reader's constraints must follow from the writer's constraints; anything that cannot be proved counts as
 * incompatible. The rules are named as in Confluent's registry.
 */
export function jsonIncompatibilities(reader: Subschema, writer: Subschema, isLenient: boolean): Reasons {
  try {
    return new Comparison(isLenient).compare(writer, reader, '#')
  } catch (error) {
    // Either the work budget is exhausted, or the call stack overflowed.
    if (!(error instanceof RangeError)) throw error
    return reason(
      'SCHEMA_TOO_COMPLEX',
      '#',
      'the changed part has too many alternatives or levels to be compared',
    )
  }
}

class Comparison implements Comparator {
  readonly budget = new WorkBudget()
  readonly isLenient: boolean
  readonly #equality = new Equality()
  readonly #results = new Map<Subschema, Map<Subschema, Reasons>>()
  /** The pairs that count as compatible, in the order in which their comparison began. */
  readonly #assumed: (readonly [Subschema, Subschema])[] = []

  constructor(isLenient: boolean) {
    this.isLenient = isLenient
  }

  isEqual(a: Subschema, b: Subschema): boolean {
    return this.#equality.isEqual(a, b)
  }

  compare({ target: writer }: Subschema, { target: reader }: Subschema, path: string): Reasons {
    this.budget.spend()
    if (reader === anything || this.isEqual(writer, reader)) return fine
    const results = this.#results.get(writer) ?? new Map<Subschema, Reasons>()
    if (results.has(reader)) return results.get(reader)!
    // A recursive schema leads back to this pair, and may assume that it is compatible.
    this.#results.set(writer, results.set(reader, fine))
    const mark = this.#assumed.push([writer, reader]) - 1
    const values = conjunctionOf(writer)
    const found = [
      ...this.#all(values, reader, path),
      ...removedKeywords(values, conjunctionOf(reader).constraints, path),
    ]
    if (found.length === 0) return fine
    // The assumption was wrong, and so may be the results that depend on it.
    for (const [first, other] of this.#assumed.splice(mark)) this.#results.get(first)!.delete(other)
    results.set(reader, found)
    return found
  }

  #all(writer: Conjunction, reader: Subschema, path: string): Reasons {
    if (writer.types.size === 0) return fine
    const { constraints } = conjunctionOf(reader)
    // The reader's and the writer's constraints are mostly in the same order, so start each search for an
    // unchanged constraint just after the previous match.
    let next = 0
    const found = constraints.flatMap(constraint => {
      const nearby = writer.constraints.slice(next, next + 8)
      const at = nearby.findIndex(({ schema }) => this.isEqual(schema, constraint.schema))
      next += at + 1
      return at >= 0 ? fine : this.#implies(writer, constraint, path)
    })
    return found.slice(0, maxReasons)
  }

  #implies(writer: Conjunction, reader: Constraint, path: string): Reasons {
    this.budget.spend(writer.constraints.length)
    if (writer.types.size === 0) return fine
    if (isAlternatives(reader)) return this.#alternatives(writer, reader, path)
    const found = this.#impliesDirectly(writer, reader, path)
    const split = found.length === 0 ? undefined : writer.constraints.find(isAlternatives)
    const holdsIn = (branch: Subschema) =>
      this.#implies(inBranch(writer, split!, branch), reader, path).length === 0
    return split?.branches.every(holdsIn) ? fine : found
  }

  #impliesDirectly(writer: Conjunction, reader: Constraint, path: string): Reasons {
    const now = reader.schema
    const old = writer.constraints.filter(({ kind }) => kind === reader.kind).map(({ schema }) => schema)
    const accepts = (before: Subschema = anything, after: Subschema = anything) =>
      this.compare(before, after, path).length === 0
    switch (reader.kind) {
      case 'typed':
        return this.#typed(writer, now, reader.types, path)
      case 'enum':
        return enumReasons(writer, reader.values, path)
      case 'not':
        // `not` reverses the comparison: the writer's `not` must exclude every value that the reader's `not`
        // excludes.
        return old.some(oldSchema => accepts(now.one('not'), oldSchema.one('not'))) ||
          areDisjoint(writer, conjunctionOf(now.one('not')!), this.budget)
          ? fine
          : reason('NOT_TYPE_EXTENDED', `${path}/not`, 'more values are excluded')
      case 'if':
        return old.some(
          oldSchema =>
            this.isEqual(oldSchema.one('if')!, now.one('if')!) &&
            ['then', 'else'].every(part => accepts(oldSchema.one(part), now.one(part))),
        )
          ? fine
          : reason('CONDITION_CHANGED', `${path}/if`, 'if, then or else is new or stricter')
      case 'unknown': {
        const valueIn = ({ unknown }: Subschema) =>
          unknown!.has(reader.keyword) ? canonical(unknown!.get(reader.keyword)) : ''
        return old.some(oldSchema => valueIn(oldSchema) === valueIn(now))
          ? fine
          : unknownKeyword(reader.keyword, path)
      }
      default: {
        const keyword = 'keyword' in reader ? reader.keyword : reader.kind
        const problem = `the effect of ${keyword} cannot be compared, because the schema around it changed`
        return old.some(oldSchema => this.isEqual(oldSchema, now))
          ? fine
          : reason('UNSUPPORTED_KEYWORD_CHANGED', `${path}/${keyword}`, problem)
      }
    }
  }

  #typed(writer: Conjunction, reader: Subschema, allowed: ReadonlySet<ValueType>, path: string): Reasons {
    const { types } = writer
    if (!types.isSubsetOf(allowed))
      return types.difference(allowed).size === 1 &&
        allowed.has('integer') &&
        !allowed.has('fraction') &&
        types.has('fraction')
        ? reason('TYPE_NARROWED', path, 'numbers must be integers')
        : reason('TYPE_CHANGED', path, `the type changed from ${typesText(types)} to ${typesText(allowed)}`)
    const writers = typedSchemas(writer)
    const isNumber = types.has('integer') || types.has('fraction')
    return [
      ...(types.has('string') ? stringReasons(writers, reader, path) : fine),
      ...(isNumber ? numberReasons(writers, reader, path) : fine),
      ...(isNumber || types.has('string') ? textReasons('format', writers, reader, path) : fine),
      ...(types.has('object') ? objectReasons(this, writers, reader, path) : fine),
      ...(types.has('array') ? arrayReasons(this, writers, reader, path) : fine),
    ]
  }

  /**
   * Checks that each of the writer's alternatives is accepted by one of the reader's branches. If the reader
   * uses `oneOf`, no other branch of the reader may match a value of that alternative.
   */
  #alternatives(writer: Conjunction, reader: Alternatives, path: string): Reasons {
    const own = writer.constraints.filter(isAlternatives)
    if (own.length > 0) return this.budget.anyOf(own, split => this.#branches(writer, split, reader, path))
    const found = this.#fitsBranch(writer, reader, reader.branches.keys().toArray(), 0, path)
    if (found.length === 0 || writer.types.size === 1) return found
    const fitsAlone = (type: ValueType) =>
      this.#alternatives({ ...writer, types: new Set([type]) }, reader, path).length === 0
    return writer.types.values().every(fitsAlone) ? fine : found
  }

  #branches(writer: Conjunction, split: Alternatives, reader: Alternatives, path: string): Reasons {
    const partners = this.#equalBranches(split.branches, reader.branches)
    // A value that matches one branch of the writer's `oneOf` matches none of the writer's other branches. So
    // the value cannot match the reader's unchanged copies of those branches either, and only the reader's
    // changed branches need to be checked for overlap.
    const taken = new Set(split.kind === 'oneOf' ? partners : [])
    const rivals = reader.branches
      .keys()
      .filter(at => !taken.has(at))
      .toArray()
    let next = 0
    for (const [at, branch] of split.branches.entries()) {
      const [values, partner] = [inBranch(writer, split, branch), partners[at]]
      const branchPath = `${path}/${split.kind}/${at}`
      let found =
        partner === undefined
          ? this.#fitsBranch(values, reader, rivals, next, branchPath, branch)
          : this.#overlap(values, reader, rivals, partner, branchPath)
      next = (partner ?? next) + 1
      if (found.length > 0 && (values.types.size > 1 || values.constraints.some(isAlternatives)))
        found = this.#alternatives(values, reader, branchPath).length === 0 ? fine : found
      if (found.length === 0) continue
      if (reader.branches.length >= split.branches.length) return found
      return reason('SUM_TYPE_NARROWED', path, `${reader.kind} has fewer alternatives`)
    }
    return fine
  }

  /**
   * Returns, for each old branch, the index of an equal new branch. Branches mostly keep their order, so each
   * search begins after the previous match.
   */
  #equalBranches(before: readonly Subschema[], after: readonly Subschema[]): (number | undefined)[] {
    const taken = new Set<number>()
    let next = 0
    return before.map(branch => {
      for (const at of rotated(after.length, next, maxShift)) {
        if (taken.has(at) || !this.isEqual(branch, after[at]!)) continue
        taken.add(at)
        next = at + 1
        return at
      }
      next++
      return undefined
    })
  }

  /** `first` is the branch that most likely matches. `schema` describes `values`, or a superset. */
  #fitsBranch(
    values: Conjunction,
    reader: Alternatives,
    rivals: readonly number[],
    first: number,
    path: string,
    schema?: Subschema,
  ): Reasons {
    if (values.types.size === 0) return fine
    let details: Reasons | undefined
    for (const at of rotated(reader.branches.length, first)) {
      const branch = reader.branches[at]!
      this.budget.spend()
      if (values.types.isDisjointFrom(conjunctionOf(branch).types)) continue
      const isAccepted = schema !== undefined && this.compare(schema, branch, path).length === 0
      const found = isAccepted ? fine : this.#all(values, branch, path)
      if (found.length === 0) return this.#overlap(values, reader, rivals, at, path)
      details ??= found
    }
    return [
      ...reason('COMBINED_TYPE_SUBSCHEMAS_CHANGED', path, `no branch of ${reader.kind} accepts these values`),
      ...(details ?? fine),
    ]
  }

  #overlap(
    values: Conjunction,
    reader: Alternatives,
    rivals: readonly number[],
    own: number,
    path: string,
  ): Reasons {
    if (reader.kind === 'anyOf') return fine
    const overlapping = rivals.find(
      at => at !== own && !areDisjoint(values, conjunctionOf(reader.branches[at]!), this.budget),
    )
    if (overlapping === undefined) return fine
    const problem = `a value may match the branches ${own} and ${overlapping} of oneOf; use anyOf, or tell them apart by a required property`
    return reason('COMBINED_TYPE_SUBSCHEMAS_CHANGED', path, problem)
  }
}

/**
 * How far to search for an unchanged branch. A branch that has moved further is compared as if it had
 * changed.
 */
const maxShift = 200

/** Yields up to `count` indexes below `length`, starting at `first` and wrapping around. */
function* rotated(length: number, first: number, count = length): Generator<number> {
  for (let step = 0; step < Math.min(length, count); step++) yield (first + step) % length
}

function enumReasons(
  { constraints, types }: Conjunction,
  allowed: ReadonlyMap<string, ValueType>,
  path: string,
): Reasons {
  const finite = new Map<string, ValueType>([
    ['null', 'null'],
    ['true', 'boolean'],
    ['false', 'boolean'],
  ])
  const lists = constraints.flatMap(constraint => (constraint.kind === 'enum' ? [constraint.values] : []))
  if (types.isSubsetOf(new Set(finite.values()))) lists.push(finite)
  if (lists.some(values => values.entries().every(([value, type]) => allowed.has(value) || !types.has(type))))
    return fine
  if (lists.length === 0)
    return reason(
      'TYPE_CHANGED',
      path,
      allowed.size === 0 ? 'no value is allowed' : 'only listed values are allowed',
    )
  const isNarrowed = allowed.keys().every(value => lists[0]!.has(value))
  return reason(
    isNarrowed ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED',
    `${path}/enum`,
    'values are missing',
  )
}

/**
 * Reports unknown keywords that the writer has and the reader lacks. Such a keyword may have allowed
 * additional values, as OpenAPI's `nullable` does, so removing it counts as incompatible.
 */
function removedKeywords(writer: Conjunction, reader: readonly Constraint[], path: string): Reasons {
  if (reader.length === 0 || reader.some(isAlternatives)) return fine
  const keywordsOf = (list: readonly Constraint[]) =>
    new Set(list.flatMap(constraint => (constraint.kind === 'unknown' ? [constraint.keyword] : [])))
  return [...keywordsOf(writer.constraints).difference(keywordsOf(reader))].flatMap(keyword =>
    unknownKeyword(keyword, path),
  )
}

function unknownKeyword(keyword: string, path: string): Reasons {
  const problem = `the keyword ${keyword} changed, and the registry does not know its effect in this draft`
  return reason('UNSUPPORTED_KEYWORD_CHANGED', `${path}/${keyword}`, problem)
}

function typesText(types: ReadonlySet<ValueType>): string {
  if (types.size === 7) return 'any'
  const names = [...types].filter(type => type !== 'integer' || !types.has('fraction'))
  return names.join(' or ').replace('fraction', 'number')
}
