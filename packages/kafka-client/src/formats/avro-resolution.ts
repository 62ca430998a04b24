/**
 * Reads a value that was written with another schema, by the rules of Avro's specification ("Schema Resolution").
 *
 * avsc's own resolver refuses a whole schema for one branch or symbol that the reader lacks, although only a value that
 * uses it is unreadable. It also takes the first branch of a union to which a value can be promoted, such as `string`
 * for bytes, even if the union has the value's own type.
 *
 * The results are those of Java's library, with one exception: a record is never read as a record with another name,
 * unless that is an alias. Java would take `Refunded` for `Paid` if their fields fit.
 */
import avsc, { type Resolver, type Type } from 'avsc'

/** avsc's cursor over the bytes of a value. */
interface Tap {
  readLong(): number
  isValid(): boolean
}

type Read = (tap: Tap) => unknown

/** The parts of avsc's types that its declarations leave out. */
interface Internals {
  _read(tap: Tap): unknown
  _skip(tap: Tap): void
  readonly _branchConstructor: (new (value: unknown) => unknown) | null
  readonly default?: string
}

const { ArrayType, EnumType, FixedType, MapType, RecordType, WrappedUnionType } = avsc.types
type RecordType = InstanceType<typeof RecordType>
type EnumType = InstanceType<typeof EnumType>

const internalsOf = (type: Type) => type as unknown as Internals
const branchesOf = (type: Type) => (type as { types?: Type[] }).types
/** A long with a representation of its own has the name `abstract:long`. */
const kindOf = ({ typeName }: Type) => (typeName === 'error' ? 'record' : typeName.replace('abstract:', ''))
const unqualified = (name: string) => name.slice(name.lastIndexOf('.') + 1)
const describe = (type: Type) => type.name ?? (branchesOf(type) ? type.toString() : kindOf(type))

const asFloat = (value: number | bigint) => Math.fround(Number(value))
/** By the writer's type and the reader's. */
const promotions: Readonly<Record<string, (value: never) => unknown>> = {
  'int long': Number,
  'int float': asFloat,
  'int double': Number,
  'long float': asFloat,
  'long double': Number,
  'float double': Number,
  'string bytes': (text: string) => Buffer.from(text),
  'bytes string': String,
}

/** Returns the resolver for `reader.fromBuffer`. It throws only for a value that the reader cannot hold. */
export function resolverOf(reader: Type, writer: Type): Resolver {
  return { _readerType: reader, _read: new Resolution().of(reader, writer) } as unknown as Resolver
}

class Resolution {
  /** By reader and writer, because records can contain themselves. */
  readonly #records = new Map<Type, Map<Type, Read>>()

  of(reader: Type, writer: Type): Read {
    const branches = branchesOf(writer)?.map(branch => this.of(reader, branch))
    if (branches !== undefined) return tap => choose(branches, tap, 'union')(tap)
    if (branchesOf(reader) !== undefined) return this.#intoUnion(reader, writer)
    const promote = promotionOf(reader, writer)
    if (promote !== undefined) return tap => promote(internalsOf(writer)._read(tap) as never)
    if (!matches(reader, writer)) return refusal(`${describe(writer)} cannot be read as ${describe(reader)}`)
    if (reader instanceof RecordType) return this.#record(reader, writer as RecordType)
    if (reader instanceof EnumType) return enumOf(reader, writer as EnumType)
    if (reader instanceof ArrayType) {
      const item = this.of(reader.itemsType, (writer as typeof reader).itemsType)
      return tap => readBlocks(tap, item)
    }
    if (reader instanceof MapType) {
      const value = this.of(reader.valuesType as Type, (writer as typeof reader).valuesType as Type)
      return tap => Object.fromEntries(readBlocks(tap, () => [keyType._read(tap), value(tap)]))
    }
    return tap => internalsOf(reader)._read(tap)
  }

  #intoUnion(union: Type, writer: Type): Read {
    const branches = branchesOf(union)!
    const branch =
      branches.find(one => matches(one, writer) && one.name === writer.name) ??
      branches.find(one => matches(one, writer) && one.aliases?.includes(writer.name!)) ??
      branches.find(one => matches(one, writer)) ??
      branches.find(one => promotionOf(one, writer) !== undefined)
    if (branch === undefined) return refusal(`${describe(writer)} cannot be read as ${describe(union)}`)
    const read = this.of(branch, writer)
    const Wrapper = union instanceof WrappedUnionType ? internalsOf(branch)._branchConstructor : null
    return Wrapper === null ? read : tap => new Wrapper(read(tap))
  }

  #record(reader: RecordType, writer: RecordType): Read {
    const known = this.#records.get(reader) ?? new Map<Type, Read>()
    this.#records.set(reader, known)
    if (known.has(writer)) return tap => known.get(writer)!(tap)
    known.set(writer, refusal('the schema is not resolved yet'))
    const { fields } = reader
    const sources = fields.map(({ name, aliases }) =>
      [name, ...aliases].map(one => writer.field(one)).find(Boolean),
    )
    const steps = writer.fields.map(source => {
      const index = sources.indexOf(source)
      const skip: Read = tap => internalsOf(source.type)._skip(tap)
      return { index, read: index < 0 ? skip : this.of(fields[index]!.type, source.type) }
    })
    const lacking = fields.find(
      (field, i) => !steps.some(({ index }) => index === i) && field.defaultValue() === undefined,
    )
    const Constructor = reader.recordConstructor as new (...values: unknown[]) => unknown
    // The constructor gives each field without a value its default.
    const read: Read = tap => {
      const values = new Array(fields.length)
      for (const step of steps) {
        const value = step.read(tap)
        if (step.index >= 0) values[step.index] = value
      }
      return new Constructor(...values)
    }
    const problem = `${describe(writer)} was written without the field '${lacking?.name}', which has no default`
    known.set(writer, lacking === undefined ? read : refusal(problem))
    return known.get(writer)!
  }
}

const keyType = internalsOf(avsc.Type.forSchema('string'))

function promotionOf(reader: Type, writer: Type) {
  return promotions[`${kindOf(writer)} ${kindOf(reader)}`]
}

/** Whether two types are of one kind, and have the same name if that kind has names. Namespaces do not count. */
function matches(reader: Type, writer: Type): boolean {
  if (kindOf(reader) !== kindOf(writer)) return false
  if (reader instanceof FixedType && reader.size !== (writer as typeof reader).size) return false
  if (reader.name === undefined || writer.name === undefined) return true
  return [reader.name, ...(reader.aliases ?? [])].map(unqualified).includes(unqualified(writer.name))
}

function enumOf(reader: EnumType, writer: EnumType): Read {
  const symbols = writer.symbols.map((symbol): Read => {
    const own = reader.symbols.includes(symbol) ? symbol : internalsOf(reader).default
    return own === undefined ? refusal(`${describe(reader)} has no symbol ${symbol}`) : () => own
  })
  return tap => choose(symbols, tap, 'enum')(tap)
}

function choose(choices: readonly Read[], tap: Tap, kind: string): Read {
  const index = tap.readLong()
  return choices[index] ?? refusal(`invalid ${kind} index: ${index}`)
}

function readBlocks<T>(tap: Tap, readItem: (tap: Tap) => T): T[] {
  const items: T[] = []
  for (let count = tap.readLong(); count !== 0; count = tap.readLong()) {
    // A negative count is followed by the block's size.
    if (count < 0) tap.readLong()
    for (let left = Math.abs(count); left > 0; left--) {
      if (!tap.isValid()) throw new TypeError('truncated buffer')
      items.push(readItem(tap))
    }
  }
  return items
}

function refusal(problem: string): Read {
  return () => {
    throw new TypeError(problem)
  }
}
