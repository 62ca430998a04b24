// Splits a schema into the separate conditions that a value has to meet.
import { numberText } from '../json-values.ts'
import { canonical, isInteger } from './numbers.ts'
import { anything, Subschema } from './subschema.ts'

/** The types of values, without overlap: a `number` is an `integer` or a `fraction`. */
export type ValueType = 'null' | 'boolean' | 'string' | 'integer' | 'fraction' | 'object' | 'array'
const allTypes: ReadonlySet<ValueType> = new Set([
  'null',
  'boolean',
  'string',
  'integer',
  'fraction',
  'object',
  'array',
])

/** `schema` is the subschema that has the keywords. */
export type Constraint = { readonly schema: Subschema } & (
  | { readonly kind: 'typed'; readonly types: ReadonlySet<ValueType> }
  /** The allowed values in canonical form, with their types. */
  | { readonly kind: 'enum'; readonly values: ReadonlyMap<string, ValueType> }
  | { readonly kind: 'anyOf' | 'oneOf'; readonly branches: readonly Subschema[] }
  | { readonly kind: 'not' | 'if' }
  /** A keyword that is not understood, and one whose effect depends on the rest of its schema. */
  | { readonly kind: 'unknown' | 'contextual'; readonly keyword: string }
)

export type Alternatives = Extract<Constraint, { branches: unknown }>

export function isAlternatives(constraint: Constraint): constraint is Alternatives {
  return constraint.kind === 'anyOf' || constraint.kind === 'oneOf'
}

/** The values that meet all of some constraints. */
export interface Conjunction {
  readonly constraints: readonly Constraint[]
  /** An upper bound on the types of such a value. */
  readonly types: ReadonlySet<ValueType>
}

const cache = new WeakMap<Subschema, Conjunction>()

/** Returns the constraints of a schema, with those that it includes through `$ref` and `allOf`. */
export function conjunctionOf({ target: schema }: Subschema): Conjunction {
  let found = cache.get(schema)
  if (found === undefined) {
    const constraints = included(schema).flatMap(constraintsOf)
    let types = allTypes
    for (const constraint of constraints)
      if (constraint.kind === 'typed')
        types = types === allTypes ? constraint.types : types.intersection(constraint.types)
      else if (constraint.kind === 'enum') types = types.intersection(new Set(constraint.values.values()))
    found = { constraints, types }
    cache.set(schema, found)
  }
  return found
}

/** Returns the values of `whole` that take one branch of its alternatives. */
export function inBranch(whole: Conjunction, alternatives: Alternatives, branch: Subschema): Conjunction {
  const { constraints, types } = conjunctionOf(branch)
  return {
    constraints: [...constraints, ...whole.constraints.filter(constraint => constraint !== alternatives)],
    types: types.intersection(whole.types),
  }
}

/** The schemas of a conjunction that have keywords for single types, such as `properties` or `maximum`. */
export function typedSchemas({ constraints }: Conjunction): Subschema[] {
  const schemas = constraints.filter(({ kind }) => kind === 'typed').map(({ schema }) => schema)
  return schemas.length === 0 ? [anything] : schemas
}

function included(schema: Subschema): Subschema[] {
  if (!schema.has('$ref') && !schema.has('allOf')) return [schema]
  const all = new Set([schema])
  for (const subschema of all)
    for (const part of [...subschema.list('$ref'), ...subschema.list('allOf')]) all.add(part)
  return [...all]
}

const untyped: ReadonlySet<string> = new Set([
  ...['$ref', '$dynamicRef', 'allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else', 'enum', 'const'],
  ...['unevaluatedProperties', 'unevaluatedItems'],
])

function constraintsOf(schema: Subschema): Constraint[] {
  const { values, children, unknown } = schema
  const found: Constraint[] = []
  if ([...values.keys(), ...(children?.keys() ?? [])].some(keyword => !untyped.has(keyword)))
    found.push({ kind: 'typed', schema, types: typesOf(values.get('type') as string | string[] | undefined) })
  if (values.has('enum')) found.push(enumOf(schema, values.get('enum') as unknown[]))
  if (values.has('const')) found.push(enumOf(schema, [values.get('const')]))
  for (const kind of ['anyOf', 'oneOf'] as const)
    if (schema.has(kind)) found.push({ kind, schema, branches: schema.list(kind) })
  if (schema.has('not')) found.push({ kind: 'not', schema })
  if (schema.has('if') && (schema.has('then') || schema.has('else'))) found.push({ kind: 'if', schema })
  if (schema.has('$dynamicRef')) found.push({ kind: 'contextual', schema, keyword: '$dynamicRef' })
  for (const keyword of ['unevaluatedProperties', 'unevaluatedItems'])
    if (schema.has(keyword)) found.push(...unevaluated(schema, keyword))
  for (const keyword of unknown?.keys() ?? []) found.push({ kind: 'unknown', schema, keyword })
  return found
}

function typesOf(type: string | readonly string[] | undefined): ReadonlySet<ValueType> {
  if (type === undefined) return allTypes
  return new Set(
    [type].flat().flatMap(name => (name === 'number' ? ['integer', 'fraction'] : [name])) as ValueType[],
  )
}

function enumOf(schema: Subschema, values: readonly unknown[]): Constraint {
  return { kind: 'enum', schema, values: new Map(values.map(value => [canonical(value), typeOf(value)])) }
}

function typeOf(value: unknown): ValueType {
  if (numberText(value) !== null) return isInteger(value) ? 'integer' : 'fraction'
  return value === null ? 'null' : Array.isArray(value) ? 'array' : (typeof value as ValueType)
}

/**
 * Converts `unevaluatedProperties` or `unevaluatedItems` into a constraint on additional properties or items.
 * This is possible only if the set of evaluated properties or items does not depend on the value.
 */
function unevaluated(schema: Subschema, keyword: string): Constraint[] {
  const [rest, named] =
    keyword === 'unevaluatedItems'
      ? ['items', ['prefixItems']]
      : ['additionalProperties', ['properties', 'patternProperties']]
  const parts = included(schema)
  if (
    schema.one(keyword) === anything ||
    parts.some(part => part.has(rest) || (part !== schema && part.has(keyword)))
  )
    return []
  const conditional = [
    'anyOf',
    'oneOf',
    'if',
    '$dynamicRef',
    rest === 'items' ? 'contains' : 'dependentSchemas',
  ]
  if (parts.some(part => part.unknown?.has('$ref') || conditional.some(other => part.has(other))))
    return [{ kind: 'contextual', schema, keyword }]
  const restated = new Subschema().set(rest, schema.map(keyword))
  for (const other of named)
    restated.set(
      other,
      parts.flatMap(part => [...part.map(other).keys()]).map(key => [key, anything]),
    )
  return [{ kind: 'typed', schema: restated, types: allTypes }]
}
