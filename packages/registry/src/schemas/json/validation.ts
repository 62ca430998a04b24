/**
 * Validates JSON values against a compiled schema, for the tools that produce records.
 *
 * The validator never refuses a value that the schema may allow. It leaves `format` unchecked, as the newer drafts
 * do, and also dynamic references and the patterns that RE2 does not support, such as lookaheads.
 */
import { isJsonObject, type JsonObject } from '@vivarium/platform/internal/base'
import { RE2JS } from 're2js'
import { numberText } from '../json-values.ts'
import { canonical, compareNumbers, isInteger, isMultiple } from './numbers.ts'
import { nothing, type Subschema } from './subschema.ts'

/** Bounds the work for schemas from outside, whose alternatives can nest and refer to each other. */
const baseSteps = 100_000
const stepsPerCharacter = 100
const maxDepth = 300

class Violation {
  readonly text: string

  constructor(path: string, problem: string) {
    this.text = `${path || 'the value'}: ${problem}`
  }
}

/** The names or indexes of the parts of a value that a schema has looked at, for the `unevaluated` keywords. */
type Evaluated = Set<string>

const bounds = [
  ['minimum', 'at least', [0, 1]],
  ['maximum', 'at most', [0, -1]],
  ['exclusiveMinimum', 'more than', [1]],
  ['exclusiveMaximum', 'less than', [-1]],
] as const

export class Validator {
  readonly #root: Subschema
  readonly #patterns = new Map<string, RE2JS | null>()
  #stepsLeft = 0
  #depth = 0
  /** Counts the keywords that could not be checked. A value that has passed one of them may be invalid. */
  #doubts = 0

  constructor(root: Subschema) {
    this.#root = root
  }

  /** Returns the first reason why the schema refuses a value from `parseLossless`, whose text has this length. */
  problemOf(value: unknown, length: number): string | null {
    this.#stepsLeft = baseSteps + stepsPerCharacter * length
    this.#depth = 0
    const result = this.#attempt(this.#root, value, '')
    return result instanceof Violation ? result.text : null
  }

  #attempt(schema: Subschema, value: unknown, path: string): Evaluated | Violation {
    try {
      return this.#check(schema, value, path)
    } catch (error) {
      if (error instanceof Violation) return error
      throw error
    }
  }

  /** Tries a schema whose success counts against the value, which an uncertain success must not. */
  #match(
    schema: Subschema,
    value: unknown,
    path: string,
  ): { evaluated: Evaluated; isCertain: boolean } | null {
    const doubts = this.#doubts
    const evaluated = this.#attempt(schema, value, path)
    return evaluated instanceof Violation ? null : { evaluated, isCertain: this.#doubts === doubts }
  }

  #check(schema: Subschema, value: unknown, path: string): Evaluated {
    if (--this.#stepsLeft < 0 || this.#depth >= maxDepth)
      throw new Error('the schema is too complex to check this value')
    if (schema === nothing) throw new Violation(path, 'the schema does not allow it')
    const doubts = this.#doubts
    const evaluated: Evaluated = new Set()
    this.#depth++
    try {
      if (schema.has('$dynamicRef') || schema.has('format')) this.#doubts++
      this.#checkScalar(schema, value, path)
      if (Array.isArray(value)) this.#checkArray(schema, value, path, evaluated)
      else if (isJsonObject(value)) this.#checkObject(schema, value, path, evaluated)
      for (const part of this.#checkCombinations(schema, value, path))
        for (const key of part) evaluated.add(key)
      const rest = schema.one(Array.isArray(value) ? 'unevaluatedItems' : 'unevaluatedProperties')
      if (rest === undefined || !(Array.isArray(value) || isJsonObject(value))) return evaluated
      for (const [key, part] of Object.entries(value))
        if (!evaluated.has(key) && this.#doubts === doubts) this.#check(rest, part, inside(path, key))
      return new Set(Object.keys(value))
    } finally {
      this.#depth--
    }
  }

  #checkScalar(schema: Subschema, value: unknown, path: string): void {
    const { values } = schema
    const refuse = (rule: string) => new Violation(path, `the schema needs ${rule}, not ${shown(value)}`)
    const types = [values.get('type') ?? []].flat() as string[]
    if (types.length > 0 && !types.some(type => hasType(value, type)))
      throw refuse(`the type ${types.join(' or ')}`)
    for (const allowed of [values.get('enum'), values.has('const') ? [values.get('const')] : undefined])
      if (Array.isArray(allowed) && !allowed.map(canonical).includes(canonical(value)))
        throw refuse(`one of ${shown(allowed)}`)
    if (typeof value === 'string') {
      checkCount(schema, 'Length', [...value].length, 'characters', path)
      const pattern = values.get('pattern') as string | undefined
      if (pattern !== undefined && this.#matches(pattern, value) === false)
        throw refuse(`the pattern ${pattern}`)
    }
    if (numberText(value) === null) return
    for (const [keyword, words, signs] of bounds) {
      const sign = values.has(keyword) ? compareNumbers(value, values.get(keyword)) : Number.NaN
      if (!Number.isNaN(sign) && !signs.some(allowed => allowed === sign))
        throw refuse(`${words} ${shown(values.get(keyword))}`)
    }
    if (values.has('multipleOf') && !isMultiple(value, values.get('multipleOf')))
      throw refuse(`a multiple of ${shown(values.get('multipleOf'))}`)
  }

  #checkArray(schema: Subschema, items: readonly unknown[], path: string, evaluated: Evaluated): void {
    checkCount(schema, 'Items', items.length, 'items', path)
    if (schema.values.get('uniqueItems') === true && new Set(items.map(canonical)).size < items.length)
      throw new Violation(path, 'the schema does not allow equal items')
    const contains = schema.one('contains')
    let [possible, certain] = [0, 0]
    for (const [key, item] of Object.entries(items)) {
      const own = schema.map('prefixItems').get(key) ?? schema.one('items')
      if (own !== undefined) this.#check(own, item, inside(path, key))
      const match = contains && this.#match(contains, item, path)
      if (own !== undefined || match) evaluated.add(key)
      if (match) possible++
      if (match?.isCertain) certain++
    }
    const [min, max] = [limitOf(schema, 'minContains') ?? 1, limitOf(schema, 'maxContains') ?? certain]
    if (contains !== undefined && (possible < min || certain > max))
      throw new Violation(path, `the schema does not allow ${possible} items that match "contains"`)
  }

  #checkObject(schema: Subschema, object: JsonObject, path: string, evaluated: Evaluated): void {
    const names = Object.keys(object)
    checkCount(schema, 'Properties', names.length, 'fields', path)
    const dependent = Object.entries(schema.values.get('dependentRequired') ?? {})
    const required = [
      schema.values.get('required') ?? [],
      ...dependent.map(([name, others]) => (Object.hasOwn(object, name) ? others : [])),
    ].flat() as string[]
    const missing = required.find(name => !Object.hasOwn(object, name))
    if (missing !== undefined) throw new Violation(inside(path, missing), 'the schema requires this field')
    for (const name of names) {
      const applying = [schema.map('properties').get(name) ?? []].flat()
      let isUnsure = false
      for (const [pattern, own] of schema.map('patternProperties')) {
        const isMatch = this.#matches(pattern, name)
        if (isMatch) applying.push(own)
        isUnsure ||= isMatch === undefined
      }
      if (applying.length === 0 && !isUnsure) applying.push(...schema.list('additionalProperties'))
      for (const own of schema.list('propertyNames')) this.#check(own, name, inside(path, name))
      for (const own of applying) this.#check(own, object[name], inside(path, name))
      if (applying.length > 0) evaluated.add(name)
    }
  }

  /** Applies the schemas that are about the same value, and returns what those that match have evaluated. */
  #checkCombinations(schema: Subschema, value: unknown, path: string): Evaluated[] {
    const applying = [...schema.list('$ref'), ...schema.list('allOf')]
    for (const [name, own] of schema.map('dependentSchemas'))
      if (isJsonObject(value) && Object.hasOwn(value, name)) applying.push(own)
    const evaluated: Evaluated[] = []
    for (const condition of schema.list('if')) {
      const match = this.#match(condition, value, path)
      if (match === null || match.isCertain) applying.push(...schema.list(match === null ? 'else' : 'then'))
      if (match !== null) evaluated.push(match.evaluated)
    }
    for (const own of applying) evaluated.push(this.#check(own, value, path))
    if (schema.list('not').some(own => this.#match(own, value, path)?.isCertain))
      throw new Violation(path, `the schema excludes ${shown(value)}`)
    for (const keyword of ['anyOf', 'oneOf'].filter(name => schema.has(name))) {
      const matches = schema.list(keyword).flatMap(own => this.#match(own, value, path) ?? [])
      if (matches.length === 0)
        throw new Violation(path, `${shown(value)} matches no alternative of "${keyword}"`)
      if (keyword === 'oneOf' && matches.filter(({ isCertain }) => isCertain).length > 1)
        throw new Violation(path, `${shown(value)} matches several alternatives of "oneOf"`)
      evaluated.push(...matches.map(match => match.evaluated))
    }
    return evaluated
  }

  /** Patterns come from clients, so they run on RE2, which never takes exponential time. */
  #matches(pattern: string, text: string): boolean | undefined {
    if (!this.#patterns.has(pattern))
      try {
        this.#patterns.set(pattern, RE2JS.compile(RE2JS.translateRegExp(pattern)))
      } catch {
        this.#patterns.set(pattern, null)
      }
    const isMatch = this.#patterns.get(pattern)?.matcher(text).find()
    if (isMatch === undefined) this.#doubts++
    return isMatch
  }
}

function hasType(value: unknown, type: string): boolean {
  if (numberText(value) !== null) return type === 'number' || (type === 'integer' && isInteger(value))
  return type === (value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value)
}

function limitOf({ values }: Subschema, keyword: string): number | undefined {
  return values.has(keyword) ? Number(numberText(values.get(keyword))) : undefined
}

/** Checks a pair of keywords such as `minItems` and `maxItems`. */
function checkCount(schema: Subschema, suffix: string, count: number, unit: string, path: string): void {
  const [min = 0, max = count] = [limitOf(schema, `min${suffix}`), limitOf(schema, `max${suffix}`)]
  if (count < min) throw new Violation(path, `the schema needs at least ${min} ${unit}, not ${count}`)
  if (count > max) throw new Violation(path, `the schema allows at most ${max} ${unit}, not ${count}`)
}

function inside(path: string, name: string): string {
  return path === '' ? name : `${path}.${name}`
}

function shown(value: unknown): string {
  const text = JSON.stringify(value)
  return text.length > 100 ? `${text.slice(0, 100)}…` : text
}
