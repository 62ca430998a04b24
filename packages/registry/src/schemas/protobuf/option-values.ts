// Converts the values of options between their written form and their encoding in a descriptor.
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { type Field, keywordOf, Label, Type } from './descriptors.ts'
import { isEntries, type OptionEntry, type OptionValue } from './option-syntax.ts'
import type { Symbols } from './symbols.ts'
import { floatOf, floatText, integerOf } from './tokens.ts'

/** An option is not defined in any known file, or its value does not match its type. */
export class UnknownOptionError extends Error {
  override name = 'UnknownOptionError'
}

type IntegerKeyword = `${'int' | 'uint' | 'sint' | 'fixed' | 'sfixed'}${32 | 64}`

/** Encodes and decodes the fields of option messages, with the types that `symbols` has. */
export class OptionValues {
  readonly #symbols: Symbols
  readonly #indexes = new WeakMap<object, Map<string | number, never>>()

  constructor(symbols: Symbols) {
    this.#symbols = symbols
  }

  /** Encodes the fields of a message. Extensions are looked up from `scope`. Throws an UnknownOptionError. */
  encode(typeName: string, entries: readonly OptionEntry[], scope: string): Uint8Array {
    const writer = new BinaryWriter()
    for (const { name, value } of entries) {
      const isExtension = name.startsWith('[')
      const field = isExtension
        ? this.#symbols.resolveExtension(name.slice(1, -1), scope)?.field
        : this.#field(typeName, name)
      if (field === undefined || (isExtension && field.extendee !== typeName))
        throw new UnknownOptionError(name)
      this.#write(writer, field, value, scope)
    }
    return writer.finish()
  }

  #write(writer: BinaryWriter, field: Field, value: OptionValue, scope: string): void {
    const { type, typeName, number } = field
    const wireType = wireTypeOf(type)
    const isMessage = type === Type.MESSAGE || type === Type.GROUP
    const isText = type === Type.STRING || type === Type.BYTES
    if (isMessage !== isEntries(value) || isText !== Buffer.isBuffer(value) || !Object.hasOwn(field, 'type'))
      throw new UnknownOptionError(field.name)
    writer.tag(number, wireType)
    if (typeof value === 'string') this.#writeScalar(writer, field, value)
    else if (!isEntries(value)) writer.bytes(value)
    else if (type === Type.MESSAGE) writer.bytes(this.encode(typeName, value, scope))
    else writer.raw(this.encode(typeName, value, scope)).tag(number, WireType.EndGroup)
  }

  #writeScalar(writer: BinaryWriter, { name, type, typeName }: Field, text: string): void {
    const checked = <T>(value: T | null | undefined): T => {
      if (value === null || value === undefined) throw new UnknownOptionError(name)
      return value
    }
    if (type === Type.BOOL) writer.bool(checked(/^(true|false)$/.exec(text))[0] === 'true')
    else if (type === Type.FLOAT) writer.float(Math.fround(checked(floatOf(text))))
    else if (type === Type.DOUBLE) writer.double(checked(floatOf(text)))
    else if (type === Type.ENUM) writer.int32(checked(this.#constant(typeName, text)).number)
    else {
      const keyword = keywordOf(type) as IntegerKeyword
      const [value, bits] = [checked(integerOf(text)), Number(keyword.slice(-2))]
      const truncated = /^(u|fixed)/.test(keyword) ? BigInt.asUintN(bits, value) : BigInt.asIntN(bits, value)
      if (truncated !== value) throw new UnknownOptionError(name)
      writer[keyword]((bits === 32 ? Number(value) : value) as number)
    }
  }

  /** Decodes the fields of a message, in the order of their numbers. Throws an UnknownOptionError. */
  decode(typeName: string, bytes: Uint8Array): OptionEntry[] {
    const reader = new BinaryReader(bytes)
    const found = new Map<number, { name: string; field: Field; values: (string | Buffer)[] }>()
    while (reader.pos < reader.len) {
      const [number, wireType] = reader.tag()
      const extension = this.#symbols.extensionOf(typeName, number)
      const field = extension?.field ?? this.#field(typeName, number)
      if (field === undefined) throw new UnknownOptionError(`${number} of ${typeName}`)
      const name = extension === undefined ? field.name : `[${extension.fullName.slice(1)}]`
      if (!found.has(number)) found.set(number, { name, field, values: [] })
      const { values } = found.get(number)!
      if (wireType === wireTypeOf(field.type)) values.push(this.#read(reader, field))
      else if (wireType === WireType.LengthDelimited && field.label === Label.REPEATED)
        for (const packed = new BinaryReader(reader.bytes()); packed.pos < packed.len; )
          values.push(this.#read(packed, field))
      else throw new UnknownOptionError(name)
    }
    return [...found.values()]
      .sort((a, b) => a.field.number - b.field.number)
      .flatMap(({ name, field, values }): OptionEntry[] => {
        if (field.type !== Type.MESSAGE && field.type !== Type.GROUP)
          return values.map(value => ({ name, value }))
        // The parts of a singular message merge, as in `(a).b = 1, (a).c = 2`.
        const messages = field.label === Label.REPEATED ? values : [Buffer.concat(values as Buffer[])]
        return messages.map(encoded => ({ name, value: this.decode(field.typeName, encoded as Buffer) }))
      })
  }

  #read(reader: BinaryReader, { name, number, type, typeName }: Field): string | Buffer {
    if (wireTypeOf(type) === WireType.LengthDelimited) return Buffer.from(reader.bytes())
    if (type === Type.GROUP) {
      const endTag = new BinaryWriter().tag(number, WireType.EndGroup).finish()
      return Buffer.from(reader.skip(WireType.StartGroup, number).subarray(0, -endTag.length))
    }
    if (type === Type.BOOL) return String(reader.bool())
    if (type === Type.DOUBLE) return floatText(reader.double())
    if (type === Type.FLOAT) return floatText(shortestFloat(reader.float()))
    if (type !== Type.ENUM) return String(reader[keywordOf(type) as IntegerKeyword]())
    const constant = this.#constant(typeName, reader.int32())
    if (constant === undefined) throw new UnknownOptionError(name)
    return constant.name
  }

  #field(typeName: string, key: string | number): Field | undefined {
    return this.#find(this.#symbols.messages.get(typeName)?.message.field, key)
  }

  #constant(typeName: string, key: string | number) {
    return this.#find(this.#symbols.enums.get(typeName)?.value, key)
  }

  /** Finds a member by name or number. */
  #find<T extends { name: string; number: number }>(members: readonly T[] | undefined, key: string | number) {
    if (members === undefined) return undefined
    if (!this.#indexes.has(members)) {
      const keys = members
        .toReversed()
        .flatMap(member => [member.name, member.number].map(key => [key, member]))
      this.#indexes.set(members, new Map(keys as never[]))
    }
    return this.#indexes.get(members)!.get(key) as T | undefined
  }
}

function wireTypeOf(type: Type): WireType {
  if (type === Type.GROUP) return WireType.StartGroup
  if (type === Type.STRING || type === Type.BYTES || type === Type.MESSAGE) return WireType.LengthDelimited
  if (type === Type.FLOAT || type === Type.FIXED32 || type === Type.SFIXED32) return WireType.Bit32
  if (type === Type.DOUBLE || type === Type.FIXED64 || type === Type.SFIXED64) return WireType.Bit64
  return WireType.Varint
}

/** Returns the number with the fewest digits that is the same 32-bit float: 0.1 rather than 0.10000000149. */
function shortestFloat(value: number): number {
  for (let digits = 1; digits <= 9; digits++) {
    const short = Number(value.toPrecision(digits))
    if (Object.is(Math.fround(short), value)) return short
  }
  return value
}
