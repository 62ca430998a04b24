import { getOrInsert, isJsonObject } from '@vivarium/platform/internal/base'
import { numberText } from '../json-values.ts'
import { type AvroEnum, type AvroRecord, type AvroType, fullName, type NamedType, shown } from './model.ts'

/** Finds the fields whose default is not a value of their type. A reader that needs such a default fails. */
export function invalidDefaults(types: readonly NamedType[]): string[] {
  const defaults = new Defaults()
  return types.flatMap(type =>
    (type.kind === 'record' ? type.fields : [])
      .filter(field => field.default !== undefined && !defaults.fits(field.type, field.default))
      .map(
        field =>
          `the default ${shown(field.default)} of ${fullName(type)}.${field.name} does not match its type`,
      ),
  )
}

/** Checks default values as Java's Avro 1.12 does: the default of a union may match any branch. */
export class Defaults {
  readonly #symbols = new Map<AvroEnum, ReadonlySet<unknown>>()
  /** Verdicts for records. Nested unions of records would otherwise take exponential time. */
  readonly #records = new Map<object, Map<AvroRecord, boolean>>()

  fits(type: AvroType, value: unknown): boolean {
    switch (type.kind) {
      case 'null':
        return value === null
      case 'boolean':
        return typeof value === 'boolean'
      case 'int':
      case 'long':
        return isInteger(numberText(value) ?? '', type.kind === 'int' ? 32 : 64)
      case 'float':
      case 'double':
        return numberText(value) !== null || (typeof value === 'string' && floatWords.test(value))
      case 'enum':
        if (!this.#symbols.has(type)) this.#symbols.set(type, new Set(type.symbols))
        return this.#symbols.get(type)!.has(value)
      case 'array':
        return Array.isArray(value) && value.every(item => this.fits(type.items, item))
      case 'map':
        return isJsonObject(value) && Object.values(value).every(item => this.fits(type.items, item))
      case 'union':
        return type.branches.some(branch => this.fits(branch, value))
      case 'record':
        return isJsonObject(value) && this.#fitsRecord(type, value)
      default:
        return typeof value === 'string'
    }
  }

  #fitsRecord(type: AvroRecord, value: Readonly<Record<string, unknown>>): boolean {
    const verdicts = getOrInsert(this.#records, value, () => new Map<AvroRecord, boolean>())
    const verdict =
      verdicts.get(type) ??
      type.fields.every(field =>
        Object.hasOwn(value, field.name)
          ? this.fits(field.type, value[field.name])
          : field.default !== undefined,
      )
    verdicts.set(type, verdict)
    return verdict
  }
}

/** Java converts a string to the default of a float or double. */
const floatWords = /^(NaN|-?Infinity|-?\d+(\.\d+)?([eE][+-]?\d+)?)$/

function isInteger(text: string, bits: number): boolean {
  return /^-?\d{1,19}$/.test(text) && BigInt.asIntN(bits, BigInt(text)) === BigInt(text)
}
