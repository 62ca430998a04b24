// The rules for limits, strings and numbers. `writers` are schemas that all hold for the writer's values.
import { numberText } from '../json-values.ts'
import { fine, type Reasons, reason } from './comparator.ts'
import { compareNumbers, isMultiple } from './numbers.ts'
import type { Subschema } from './subschema.ts'

/** Finds the limits that the reader has added or tightened. */
export function limitReasons(
  keywords: readonly string[],
  writers: readonly Subschema[],
  reader: Subschema,
  path: string,
): Reasons {
  return keywords.flatMap(keyword => {
    const limit = reader.values.get(keyword)
    if (limit === undefined || (limit === 0 && /^min[A-Z]/.test(keyword))) return fine
    const direction = /max/i.test(keyword) ? 1 : -1
    // An inclusive limit can imply an exclusive one, and the reverse.
    const sibling = keyword.startsWith('exclusive')
      ? keyword.replace('exclusiveM', 'm')
      : keyword.replace('m', 'exclusiveM')
    const margin = (old: unknown) => (old === undefined ? Number.NaN : direction * compareNumbers(limit, old))
    const siblingMargin = keyword.startsWith('exclusive') ? 1 : 0
    if (
      writers.some(
        ({ values }) => margin(values.get(keyword)) >= 0 || margin(values.get(sibling)) >= siblingMargin,
      )
    )
      return fine
    const [old, type] = [valueIn(writers, keyword), keyword.replace(/[A-Z]/g, '_$&').toUpperCase()]
    if (old === undefined)
      return reason(`${type}_ADDED`, `${path}/${keyword}`, `it is limited to ${numberText(limit)}`)
    const change = `it changed from ${numberText(old)} to ${numberText(limit)}`
    return reason(`${type}_${direction > 0 ? 'DECREASED' : 'INCREASED'}`, `${path}/${keyword}`, change)
  })
}

export function stringReasons(writers: readonly Subschema[], reader: Subschema, path: string): Reasons {
  return [
    ...limitReasons(['maxLength', 'minLength'], writers, reader, path),
    ...textReasons('pattern', writers, reader, path),
  ]
}

/** Finds a `pattern` or `format` that is new or has changed. */
export function textReasons(
  keyword: string,
  writers: readonly Subschema[],
  reader: Subschema,
  path: string,
): Reasons {
  const text = reader.values.get(keyword)
  if (text === undefined || writers.some(({ values }) => values.get(keyword) === text)) return fine
  const type = `${keyword.toUpperCase()}_${valueIn(writers, keyword) === undefined ? 'ADDED' : 'CHANGED'}`
  return reason(type, `${path}/${keyword}`, `values must match ${String(text)}`)
}

export function numberReasons(writers: readonly Subschema[], reader: Subschema, path: string): Reasons {
  const limits = limitReasons(
    ['maximum', 'minimum', 'exclusiveMaximum', 'exclusiveMinimum'],
    writers,
    reader,
    path,
  )
  const [old, now] = [valueIn(writers, 'multipleOf'), reader.values.get('multipleOf')]
  if (
    now === undefined ||
    writers.some(({ values }) => values.has('multipleOf') && isMultiple(values.get('multipleOf'), now))
  )
    return limits
  const change = old === undefined ? 'ADDED' : isMultiple(now, old) ? 'EXPANDED' : 'CHANGED'
  const problem = `numbers must be multiples of ${numberText(now)}`
  return [...limits, ...reason(`MULTIPLE_OF_${change}`, `${path}/multipleOf`, problem)]
}

function valueIn(schemas: readonly Subschema[], keyword: string): unknown {
  return schemas.find(({ values }) => values.has(keyword))?.values.get(keyword)
}
