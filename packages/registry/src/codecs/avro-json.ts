// Converts between Avro values and JSON. Every value is stored exactly as it was typed, or refused with its place.
import { isJsonObject, isRawJSON, rawJSON } from '@vivarium/platform/internal/base'
import avsc from 'avsc'
import { type Decimal, decimalBytes, decimalText } from './avro-decimals.ts'
import { shortestFloat } from './codec.ts'

const { ArrayType, MapType, RecordType, WrappedUnionType } = avsc.types
type Union = avsc.types.WrappedUnionType
type Fields = Readonly<Record<string, unknown>>

/** The parts of a schema that avsc's types do not hold. */
export interface Attributes {
  readonly decimals: Map<avsc.Type, Decimal>
  readonly defaults: Map<avsc.types.Field, unknown>
}

/** The place of a value. In a default, the value of a union does not name its type. */
interface Place {
  readonly path: string
  readonly isDefault: boolean
}

export class AvroJson {
  readonly #attributes: Attributes

  constructor(attributes: Attributes) {
    this.#attributes = attributes
  }

  show(type: avsc.Type, value: unknown): unknown {
    if (value === null) return null
    const parts = value as Fields
    if (type instanceof RecordType)
      return Object.fromEntries(type.fields.map(({ name, type: own }) => [name, this.show(own, parts[name])]))
    if (type instanceof ArrayType) return (value as unknown[]).map(item => this.show(type.itemsType, item))
    if (type instanceof MapType)
      return mapValues(parts, item => this.show(type.valuesType as avsc.Type, item))
    if (type instanceof WrappedUnionType)
      return mapValues(parts, item => this.show(namedBranch(type, value)!, item))
    const decimal = this.#attributes.decimals.get(type)
    if (decimal !== undefined) return rawJSON(decimalText(decimal, value as Buffer))
    if (Buffer.isBuffer(value)) return value.toString('latin1')
    if (typeof value === 'bigint') return rawJSON(`${value}`)
    if (typeof value !== 'number') return value
    if (!Number.isFinite(value)) return `${value}`
    return type.typeName === 'float' ? shortestFloat(value) : value
  }

  /** `typed` comes from `parseLossless`. */
  understand(type: avsc.Type, typed: unknown, place: Place = { path: '', isDefault: false }): unknown {
    if (type instanceof WrappedUnionType) return this.#union(type, typed, place)
    if (type instanceof RecordType && isJsonObject(typed)) return this.#record(type, typed, place)
    if (type instanceof ArrayType && Array.isArray(typed))
      return typed.map((item, i) => this.understand(type.itemsType, item, inside(place, `${i}`)))
    if (type instanceof MapType && isJsonObject(typed))
      return mapValues(typed, (item, key) =>
        this.understand(type.valuesType as avsc.Type, item, inside(place, key)),
      )
    const decimal = this.#attributes.decimals.get(type)
    // The specification writes the default of a decimal as bytes.
    if (decimal !== undefined && !(place.isDefault && typeof typed === 'string')) {
      const bytes = decimalBytes(decimal, digitsOf(typed))
      if (bytes !== null) return bytes
      const limits =
        decimal === 'big-decimal' ? '' : ` of ${decimal.precision} digits, ${decimal.scale} after the point`
      throw refusal(place, `the schema does not allow ${JSON.stringify(typed)} as a decimal${limits}`)
    }
    const value = scalarOf(type, typed)
    if (value !== undefined && type.isValid(value)) return value
    throw refusal(place, `invalid "${type.name ?? type.branchName}": ${JSON.stringify(typed)}`)
  }

  #record(type: avsc.types.RecordType, typed: Fields, place: Place): Fields {
    const entries = type.fields.map(field => {
      const own = inside(place, field.name)
      if (Object.hasOwn(typed, field.name))
        return [field.name, this.understand(field.type, typed[field.name], own)]
      const fallback = this.#attributes.defaults.get(field)
      if (fallback === undefined) throw new Error(`${own.path} is missing`)
      return [field.name, this.understand(field.type, fallback, { ...own, isDefault: true })]
    })
    const unknown = Object.keys(typed).find(name => type.fields.every(field => field.name !== name))
    if (unknown !== undefined) throw new Error(`the schema has no field ${inside(place, unknown).path}`)
    return Object.fromEntries(entries)
  }

  /**
   * Lets users write an optional value as `"a"` instead of `{"string": "a"}`. The value of a union with several
   * types besides null must still name its type, because a guess could store the wrong one.
   */
  #union(type: Union, typed: unknown, place: Place): unknown {
    const branches = type.types.filter(({ typeName }) => typeName !== 'null')
    if (typed === null && branches.length < type.types.length) return null
    const wrapped = (branch: avsc.Type, value: unknown) => ({
      [branch.branchName!]: this.understand(branch, value, place),
    })
    const named = place.isDefault ? undefined : namedBranch(type, typed)
    if (named !== undefined) return wrapped(named, Object.values(typed as Fields)[0])
    if (branches.length === 1 || (place.isDefault && branches.length > 1)) return wrapped(branches[0]!, typed)
    const forms = branches.map(({ branchName }) => `{"${branchName}": …}`)
    throw refusal(place, `write the value with its type, as ${forms.join(' or ')}`)
  }
}

/** Returns undefined if JSON cannot mean a value of this type. The caller checks the rest. */
function scalarOf({ typeName, branchName }: avsc.Type, typed: unknown): unknown {
  if (branchName === 'long') return /^-?\d{1,19}$/.test(digitsOf(typed)) ? BigInt(digitsOf(typed)) : undefined
  if (typeName === 'bytes' || typeName === 'fixed')
    return typeof typed === 'string' && !/[^\0-\xff]/.test(typed) ? Buffer.from(typed, 'latin1') : undefined
  const value = isRawJSON(typed) ? Number(typed.rawJSON) : typed
  if (typeName === 'float' || typeName === 'double') {
    if (value === 'NaN' || value === 'Infinity' || value === '-Infinity') return Number(value)
    const stored = typeName === 'float' && typeof value === 'number' ? Math.fround(value) : value
    return Number.isFinite(stored) ? stored : undefined
  }
  return typeName === 'record' || typeName === 'map' ? undefined : value
}

function digitsOf(typed: unknown): string {
  if (isRawJSON(typed)) return typed.rawJSON
  return typeof typed === 'number' || typeof typed === 'string' ? `${typed}` : ''
}

/** Returns the type that a value such as `{"string": "a"}` names. */
function namedBranch(union: Union, value: unknown): avsc.Type | undefined {
  const names = isJsonObject(value) ? Object.keys(value) : []
  return names.length === 1 ? union.types.find(({ branchName }) => branchName === names[0]) : undefined
}

function mapValues(parts: Fields, change: (value: unknown, key: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(parts).map(([key, value]) => [key, change(value, key)]))
}

function inside(place: Place, name: string): Place {
  return { ...place, path: place.path === '' ? name : `${place.path}.${name}` }
}

function refusal({ path, isDefault }: Place, problem: string): Error {
  return new Error(`${isDefault ? 'the default of ' : ''}${path || 'the value'}: ${problem}`)
}
