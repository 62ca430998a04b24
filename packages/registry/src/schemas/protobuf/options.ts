import { create, type DescMessage, fromBinary, toBinary } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { InvalidSchemaError } from '../schema.ts'
import {
  entriesText,
  isEntries,
  type OptionEntry,
  type OptionValue,
  valueText,
  type WrittenOption,
} from './option-syntax.ts'
import { OptionValues, UnknownOptionError } from './option-values.ts'
import type { Symbols } from './symbols.ts'
import { floatOf, floatText, integerOf, quoted } from './tokens.ts'

/** A part of a descriptor that can have options. */
export interface OptionOwner {
  readonly $typeName: string
  options?: { readonly $typeName: string; uninterpretedOption: wkt.UninterpretedOption[] } | undefined
}

const optionSchemas: ReadonlyMap<string, DescMessage> = new Map(
  [
    wkt.FileDescriptorProtoSchema,
    wkt.DescriptorProtoSchema,
    wkt.DescriptorProto_ExtensionRangeSchema,
    wkt.FieldDescriptorProtoSchema,
    wkt.OneofDescriptorProtoSchema,
    wkt.EnumDescriptorProtoSchema,
    wkt.EnumValueDescriptorProtoSchema,
    wkt.ServiceDescriptorProtoSchema,
    wkt.MethodDescriptorProtoSchema,
  ].map(({ typeName, field }) => [typeName, field.options.message!]),
)

/**
 * Converts options between text and descriptor. Confluent's registry accepts an option even if the file does
 * not import the option's definition. Such an option is kept as an `uninterpreted_option`.
 */
export class Options {
  readonly #symbols: Symbols
  readonly #values: OptionValues

  constructor(symbols: Symbols) {
    this.#symbols = symbols
    this.#values = new OptionValues(symbols)
  }

  set(owner: OptionOwner, written: readonly WrittenOption[], scope: string): void {
    const schema = optionSchemas.get(owner.$typeName)!
    const [encoded, unknown]: [Uint8Array[], WrittenOption[]] = [[], []]
    for (const option of written) {
      const nested = option.path.reduceRight<OptionValue>(
        (value, part) => [{ name: part.replace('(', '[').replace(')', ']'), value }],
        option.value,
      )
      try {
        encoded.push(this.#values.encode(`.${schema.typeName}`, nested as never, scope))
      } catch (error) {
        if (!(error instanceof UnknownOptionError)) throw error
        unknown.push(option)
      }
    }
    const options = fromBinary(schema, Buffer.concat(encoded))
    owner.options = Object.assign(options, { uninterpretedOption: unknown.map(uninterpreted) })
  }

  /**
   * Returns each option as `name = value`, in a fixed order. Throws an UnknownOptionError if an option is
   * known only by its field number.
   */
  texts({ $typeName, options }: OptionOwner, scope: string): string[] {
    if (options === undefined) return []
    const schema = optionSchemas.get($typeName)!
    const interpreted =
      options.uninterpretedOption.length === 0
        ? options
        : Object.assign(create(schema), options, { uninterpretedOption: [] })
    const entries = this.#decode(schema, toBinary(schema, interpreted))
    return [
      ...entries.map(({ name, value }) => `${this.#nameIn(scope, name)} = ${valueText(value)}`),
      ...options.uninterpretedOption.map(uninterpretedText),
    ]
  }

  #decode({ typeName }: DescMessage, bytes: Uint8Array): OptionEntry[] {
    try {
      return this.#values.decode(`.${typeName}`, bytes)
    } catch (error) {
      if (error instanceof UnknownOptionError) throw error
      throw new InvalidSchemaError(`the value of an option is malformed: ${(error as Error).message}`)
    }
  }

  #nameIn(scope: string, entryName: string): string {
    if (!entryName.startsWith('[')) return entryName
    const name = entryName.slice(1, -1)
    return this.#symbols.resolveExtension(name, scope)?.fullName === `.${name}` ? `(${name})` : `(.${name})`
  }
}

function uninterpreted({ path, value }: WrittenOption): wkt.UninterpretedOption {
  const name = path.map(part => ({ namePart: part.replace(/[()]/g, ''), isExtension: part.startsWith('(') }))
  return create(wkt.UninterpretedOptionSchema, { name, ...uninterpretedValue(value) })
}

function uninterpretedValue(value: OptionValue) {
  if (isEntries(value)) return { aggregateValue: entriesText(value) }
  if (typeof value !== 'string') return { stringValue: value }
  const integer = integerOf(value)
  if (integer !== null && integer >= 0n && integer < 2n ** 64n) return { positiveIntValue: integer }
  if (integer !== null && integer < 0n && integer >= -(2n ** 63n)) return { negativeIntValue: integer }
  return /^-?[\d.]/.test(value) ? { doubleValue: floatOf(value)! } : { identifierValue: value }
}

function uninterpretedText(option: wkt.UninterpretedOption): string {
  const name = option.name.map(({ namePart, isExtension }) => (isExtension ? `(${namePart})` : namePart))
  const values = {
    aggregateValue: `{ ${option.aggregateValue} }`,
    stringValue: quoted(option.stringValue),
    positiveIntValue: option.positiveIntValue,
    negativeIntValue: option.negativeIntValue,
    doubleValue: floatText(option.doubleValue),
    identifierValue: option.identifierValue,
  }
  return `${name.join('.')} = ${Object.entries(values).find(([key]) => Object.hasOwn(option, key))?.[1]}`
}
