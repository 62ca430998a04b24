// The rules for objects and arrays. `writers` are schemas that all hold for the writer's values.

import { type Comparator, fine, type Reasons, reason } from './comparator.ts'
import { conjunctionOf } from './constraints.ts'
import { compareNumbers } from './numbers.ts'
import { limitReasons } from './scalar-rules.ts'
import { anything, nothing, type Subschema } from './subschema.ts'

export function requiredOf(schemas: readonly Subschema[]): Set<string> {
  return new Set(schemas.flatMap(({ values }) => (values.get('required') ?? []) as string[]))
}

export function objectReasons(
  comparator: Comparator,
  writers: readonly Subschema[],
  reader: Subschema,
  path: string,
): Reasons {
  const [wasRequired, isRequired] = [requiredOf(writers), requiredOf([reader])]
  const declares = (name: string) => (schema: Subschema) => schema.map('properties').has(name)
  const hasDefault = (name: string) => reader.map('properties').get(name)?.hasDefault === true
  const checkProperty = (name: string) => {
    const candidates = [...writers.filter(declares(name)), ...writers]
    const change = !declares(name)(reader) ? 'removed' : writers.some(declares(name)) ? 'kept' : 'added'
    const [pointer, old] = [
      `${path}/properties/${name}`,
      (writer: Subschema) => comparator.budget.schemasFor(writer, name, 'certain'),
    ]
    const added = `${isRequired.has(name) ? 'REQUIRED' : 'OPTIONAL'}_PROPERTY${isRequired.has(name) && hasDefault(name) ? '_WITH_DEFAULT' : ''}`
    comparator.budget.spend(writers.length)
    return comparator.budget
      .schemasFor(reader, name, 'all')
      .flatMap(now =>
        comparator.budget.anyOf(candidates, writer =>
          comparator.budget.anyOf(old(writer), oldSchema =>
            memberReasons(comparator, oldSchema, now, pointer, change, ['PROPERTY', added]),
          ),
        ),
      )
  }
  const checkRest = (writer: Subschema) => [
    ...writer
      .map('properties')
      .keys()
      .filter(name => !declares(name)(reader))
      .flatMap(checkProperty),
    ...undeclaredReasons(comparator, writer, reader, path),
  ]
  // Like Confluent's validator, a reader fills in the default of a missing property.
  const missing = [...isRequired].filter(name => !wasRequired.has(name) && !hasDefault(name))
  const restricts = reader.has('additionalProperties') || reader.has('patternProperties')
  return [
    ...limitReasons(['maxProperties', 'minProperties'], writers, reader, path),
    ...reader.map('properties').keys().flatMap(checkProperty),
    ...missing.flatMap(name =>
      writers.some(declares(name)) || !declares(name)(reader)
        ? reason('REQUIRED_ATTRIBUTE_ADDED', `${path}/required/${name}`, 'it became required')
        : reason(
            'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL',
            `${path}/properties/${name}`,
            'it is new and required',
          ),
    ),
    ...(restricts ? comparator.budget.anyOf(writers, checkRest) : fine),
    ...dependencyReasons(comparator, writers, reader, `${path}/dependencies`),
    ...childReasons(comparator, writers, reader, 'propertyNames', path),
  ]
}

/**
 * Compares the reader's and the writer's schema for one property or item. Either may be the fallback schema
 * for undeclared properties or items.
 */
function memberReasons(
  comparator: Comparator,
  old: Subschema,
  now: Subschema,
  path: string,
  change: 'added' | 'kept' | 'removed',
  [what, addedWhat]: readonly [string, string],
): Reasons {
  const found = comparator.compare(old, now, path)
  if (found.length === 0 || change === 'kept') return found
  if (comparator.isLenient && what === 'PROPERTY') return fine
  if (change === 'added' && isOpen(old))
    return reason(
      `${addedWhat}_ADDED_TO_OPEN_CONTENT_MODEL`,
      path,
      "the writer's schema allows any value there",
    )
  if (change === 'removed' && now === nothing)
    return reason(
      `${what}_REMOVED_FROM_CLOSED_CONTENT_MODEL`,
      path,
      "the reader's schema no longer allows it",
    )
  const type = `${what}_${change.toUpperCase()}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`
  return [...found, ...reason(type, path, 'it does not satisfy the rule for undeclared ones')]
}

/** Compares the rules for properties that neither schema declares. */
function undeclaredReasons(
  comparator: Comparator,
  writer: Subschema,
  reader: Subschema,
  path: string,
): Reasons {
  const [before, after] = [writer.map('patternProperties'), reader.map('patternProperties')]
  const [oldRest, newRest] = [writer, reader].map(
    subschema => subschema.one('additionalProperties') ?? anything,
  ) as [Subschema, Subschema]
  const pointer = (pattern: string) => `${path}/patternProperties/${pattern}`
  return [
    // A new pattern can match any property.
    ...after
      .entries()
      .flatMap(([pattern, now]) =>
        (before.has(pattern) ? [before.get(pattern)!] : [oldRest, ...before.values()]).flatMap(old =>
          comparator.compare(old, now, pointer(pattern)),
        ),
      ),
    ...before
      .entries()
      .flatMap(([pattern, old]) =>
        after.has(pattern) ? fine : comparator.compare(old, newRest, pointer(pattern)),
      ),
    ...restReasons(comparator, oldRest, newRest, `${path}/additionalProperties`, 'ADDITIONAL_PROPERTIES'),
  ]
}

function restReasons(
  comparator: Comparator,
  old: Subschema,
  now: Subschema,
  path: string,
  type: string,
): Reasons {
  const found = comparator.compare(old, now, path)
  if (
    found.length === 0 ||
    (comparator.isLenient && type === 'ADDITIONAL_PROPERTIES' && (now === nothing || isOpen(old)))
  )
    return fine
  if (now === nothing) return reason(`${type}_REMOVED`, path, 'others are no longer allowed')
  return isOpen(old) ? reason(`${type}_NARROWED`, path, 'others are restricted') : found
}

function dependencyReasons(
  comparator: Comparator,
  writers: readonly Subschema[],
  reader: Subschema,
  path: string,
): Reasons {
  if (!reader.has('dependentRequired') && !reader.has('dependentSchemas')) return fine
  const listsOf = ({ values }: Subschema) =>
    new Map(Object.entries((values.get('dependentRequired') ?? {}) as Record<string, string[]>))
  const [required, oldLists] = [requiredOf(writers), writers.map(listsOf)]
  const canOccur = ([name]: [string, unknown]) =>
    !writers.some(writer => comparator.budget.schemasFor(writer, name, 'certain').includes(nothing))
  const lists = [...listsOf(reader)].filter(canOccur).flatMap(([name, now]) => {
    const old = new Set(oldLists.flatMap(lists => lists.get(name) ?? []))
    if (now.every(other => old.has(other) || required.has(other))) return fine
    const change = old.size === 0 ? 'ADDED' : old.isSubsetOf(new Set(now)) ? 'EXTENDED' : 'CHANGED'
    return reason(`DEPENDENCY_ARRAY_${change}`, `${path}/${name}`, 'it needs other properties')
  })
  const schemas = [...reader.map('dependentSchemas')].filter(canOccur).flatMap(([name, now]) => {
    const old = writers.flatMap(writer => writer.map('dependentSchemas').get(name) ?? [])
    if (old.length > 0)
      return comparator.budget.anyOf(old, oldSchema => comparator.compare(oldSchema, now, `${path}/${name}`))
    return isOpen(now) ? fine : reason('DEPENDENCY_SCHEMA_ADDED', `${path}/${name}`, 'it is new')
  })
  return [...lists, ...schemas]
}

export function arrayReasons(
  comparator: Comparator,
  writers: readonly Subschema[],
  reader: Subschema,
  path: string,
): Reasons {
  const isUnique = ({ values }: Subschema) => values.get('uniqueItems') === true
  return [
    ...limitReasons(['maxItems', 'minItems'], writers, reader, path),
    ...(isUnique(reader) && !writers.some(isUnique)
      ? reason('UNIQUE_ITEMS_ADDED', `${path}/uniqueItems`, 'items must be unique')
      : fine),
    ...comparator.budget.anyOf(writers, writer => itemReasons(comparator, writer, reader, path)),
    ...(reader.has('contains')
      ? comparator.budget.anyOf(writers, writer => containsReasons(comparator, writer, reader, path))
      : fine),
  ]
}

function itemReasons(comparator: Comparator, writer: Subschema, reader: Subschema, path: string): Reasons {
  const [before, after] = [writer.list('prefixItems'), reader.list('prefixItems')]
  const [oldRest, newRest] = [writer.one('items') ?? anything, reader.one('items') ?? anything]
  const longer = before.length > after.length ? before : after
  const type = longer.length === 0 ? 'ITEMS' : 'ADDITIONAL_ITEMS'
  return [
    ...longer.flatMap((_, at) => {
      const change = at >= before.length ? 'added' : at >= after.length ? 'removed' : 'kept'
      return memberReasons(
        comparator,
        before[at] ?? oldRest,
        after[at] ?? newRest,
        `${path}/items/${at}`,
        change,
        ['ITEM', 'ITEM'],
      )
    }),
    ...restReasons(comparator, oldRest, newRest, `${path}/items`, type),
  ]
}

function containsReasons(
  comparator: Comparator,
  writer: Subschema,
  reader: Subschema,
  path: string,
): Reasons {
  const [old, now] = [writer.one('contains'), reader.one('contains')!]
  if (old === undefined)
    return reason('CONTAINS_ADDED', `${path}/contains`, 'arrays must contain a matching item')
  // If more items match, they can exceed the maximum.
  if (reader.has('maxContains') && !comparator.isEqual(old, now))
    return reason('CONTAINS_CHANGED', `${path}/contains`, 'other items count towards maxContains')
  const minimumOf = ({ values }: Subschema) => values.get('minContains') ?? 1
  const isEnough = compareNumbers(minimumOf(writer), minimumOf(reader)) >= 0
  return [
    ...comparator.compare(old, now, `${path}/contains`),
    ...(isEnough ? fine : reason('MIN_CONTAINS_INCREASED', `${path}/minContains`, 'more items must match')),
    ...limitReasons(['maxContains'], [writer], reader, path),
  ]
}

function childReasons(
  comparator: Comparator,
  writers: readonly Subschema[],
  reader: Subschema,
  keyword: string,
  path: string,
): Reasons {
  const now = reader.one(keyword)
  if (now === undefined) return fine
  return comparator.budget.anyOf(writers, writer =>
    comparator.compare(writer.one(keyword) ?? anything, now, `${path}/${keyword}`),
  )
}

function isOpen(schema: Subschema): boolean {
  return conjunctionOf(schema).constraints.length === 0
}
