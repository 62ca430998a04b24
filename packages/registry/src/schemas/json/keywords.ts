// The keywords of JSON Schema, from draft 4 to 2020-12.

import { isJsonObject } from '@vivarium/platform/internal/base'
import { numberText } from '../json-values.ts'

export type Draft = 4 | 6 | 7 | 2019 | 2020

/** Confluent's registry, too, reads a schema as draft 7 unless it names another. */
export const defaultDraft: Draft = 7

export function draftOf(uri: string): Draft {
  const [, number] = /draft[-/]0?(4|6|7|2019|2020)/.exec(uri) ?? []
  return number === undefined ? defaultDraft : (Number(number) as Draft)
}

export const typeNames = ['null', 'boolean', 'string', 'integer', 'number', 'object', 'array'] as const

export function isSchema(value: unknown): boolean {
  return typeof value === 'boolean' || isJsonObject(value)
}

const isString = (value: unknown) => typeof value === 'string'
const isNumber = (value: unknown) => numberText(value) !== null
const isTypeName = (value: unknown) => typeNames.some(name => name === value)
const listOf = (fits: (item: unknown) => boolean) => (value: unknown) =>
  Array.isArray(value) && value.every(fits)
const mapOf = (fits: (item: unknown) => boolean) => (value: unknown) =>
  isJsonObject(value) && Object.values(value).every(fits)

/** The forms of a keyword's value, by their description in error messages. */
export const forms = {
  'a schema': isSchema,
  'a list of schemas': listOf(isSchema),
  'a schema or a list of schemas': (value: unknown) => isSchema(value) || listOf(isSchema)(value),
  'an object of schemas': mapOf(isSchema),
  'an object of lists of strings': mapOf(listOf(isString)),
  'an object of schemas or lists of strings': mapOf(value => isSchema(value) || listOf(isString)(value)),
  'a list of strings': listOf(isString),
  'a list': Array.isArray,
  'a string': isString,
  'a number': isNumber,
  'a positive number': (value: unknown) => Number(numberText(value)) > 0,
  'a non-negative integer': (value: unknown) => /^\d+(\.0+)?([eE]\+?\d+)?$/.test(numberText(value) ?? ''),
  'a number or a boolean': (value: unknown) => isNumber(value) || typeof value === 'boolean',
  'a boolean': (value: unknown) => typeof value === 'boolean',
  'the name of a type or a list of them': (value: unknown) => isTypeName(value) || listOf(isTypeName)(value),
  'any value': () => true,
} as const

export interface Keyword {
  readonly form: keyof typeof forms
  readonly first: Draft
  readonly last: Draft
}

function group(form: Keyword['form'], names: string, first: Draft = 4, last: Draft = 2020) {
  return names.split(' ').map(name => [name, { form, first, last }] as const)
}

/** The keywords that restrict values and that the comparison understands. */
export const keywords: ReadonlyMap<string, Keyword> = new Map([
  ...group('a schema', 'additionalProperties not'),
  ...group('a schema', 'additionalItems', 4, 2019),
  ...group('a schema', 'contains propertyNames', 6),
  ...group('a schema', 'if then else', 7),
  ...group('a schema', 'unevaluatedProperties unevaluatedItems', 2019),
  ...group('a list of schemas', 'allOf anyOf oneOf'),
  ...group('a list of schemas', 'prefixItems', 2020),
  ...group('a schema or a list of schemas', 'items'),
  ...group('an object of schemas', 'properties patternProperties'),
  ...group('an object of schemas', 'dependentSchemas', 2019),
  ...group('an object of lists of strings', 'dependentRequired', 2019),
  ...group('an object of schemas or lists of strings', 'dependencies', 4, 7),
  ...group('a list of strings', 'required'),
  ...group('a list', 'enum'),
  ...group('a string', '$ref pattern format'),
  ...group('a string', '$recursiveRef', 2019, 2019),
  ...group('a string', '$dynamicRef', 2020),
  ...group('a number', 'minimum maximum'),
  ...group('a positive number', 'multipleOf'),
  ...group('a non-negative integer', 'minLength maxLength minItems maxItems minProperties maxProperties'),
  ...group('a non-negative integer', 'minContains maxContains', 2019),
  ...group('a number or a boolean', 'exclusiveMinimum exclusiveMaximum'),
  ...group('a boolean', 'uniqueItems'),
  ...group('the name of a type or a list of them', 'type'),
  ...group('any value', 'const', 6),
])

const annotations: ReadonlySet<string> = new Set([
  ...[
    '$schema',
    '$id',
    'id',
    '$anchor',
    '$dynamicAnchor',
    '$recursiveAnchor',
    '$vocabulary',
    '$defs',
    'definitions',
  ],
  ...['$comment', 'title', 'description', 'default', 'examples', 'deprecated', 'readOnly', 'writeOnly'],
  ...['markdownDescription', 'javaType'],
])

/**
 * Whether a keyword is known not to restrict values. This includes the keywords of Kafka Connect
 * (`connect.*`) and of Confluent (`confluent:*`).
 */
export function isAnnotation(name: string): boolean {
  return annotations.has(name) || name.startsWith('connect.') || name.startsWith('confluent:')
}

/** Returns the schemas directly inside a keyword's value. */
export function schemasIn(name: string, value: unknown): readonly unknown[] {
  const form = name === '$defs' || name === 'definitions' ? 'an object of schemas' : keywords.get(name)?.form
  if (form === undefined || !form.includes('schema')) return []
  if (Array.isArray(value)) return value
  return form.startsWith('an object') && isJsonObject(value) ? Object.values(value) : [value]
}
