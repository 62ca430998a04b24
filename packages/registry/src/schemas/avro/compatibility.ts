import { type Incompatibility, maxReasons } from '../schema.ts'
import { Defaults } from './defaults.ts'
import { type AvroRecord, type AvroType, fullName, isNamed, type NamedType } from './model.ts'

/** Type promotions that Avro allows when reading. */
const promotions: Readonly<Record<string, readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes'],
}

/**
 * Finds the reasons why a reader cannot read a writer's values, by the schema resolution rules of the Avro
 * specification.
 */
export function avroIncompatibilities(reader: AvroType, writer: AvroType): Incompatibility[] {
  return new Comparison().compare(reader, writer, '')
}

class Comparison {
  /**
   * The results for pairs of named types whose comparison is finished or in progress. A recursive type leads
   * back to the same pair, so this map also stops the recursion.
   */
  readonly #known = new Map<NamedType, Map<NamedType, Incompatibility[]>>()

  readonly #branches = new Map<AvroType, ReadonlyMap<string, readonly AvroType[]>>()
  readonly #defaults = new Defaults()

  compare(reader: AvroType, writer: AvroType, path: string): Incompatibility[] {
    if (!isNamed(reader) || !isNamed(writer)) return this.#decide(reader, writer, path).slice(0, maxReasons)
    const pairs = this.#known.get(reader) ?? new Map<NamedType, Incompatibility[]>()
    this.#known.set(reader, pairs)
    const before = pairs.get(writer)
    if (before !== undefined) return before
    // While this pair is being compared, assume that recursive occurrences of it are compatible.
    pairs.set(writer, [])
    const found = this.#decide(reader, writer, path).slice(0, maxReasons)
    pairs.set(writer, found)
    return found
  }

  #decide(reader: AvroType, writer: AvroType, path: string): Incompatibility[] {
    if (writer.kind === 'union')
      return writer.branches.flatMap((branch, index) => this.compare(reader, branch, `${path}/${index}`))
    if (reader.kind === 'union') {
      if (this.#candidates(reader, writer).some(branch => this.compare(branch, writer, path).length === 0))
        return []
      const name = isNamed(writer) ? fullName(writer) : writer.kind
      const text = `the union ${at(path)} in the reader's schema lacks the writer's type ${name}`
      return [{ type: 'MISSING_UNION_BRANCH', description: text }]
    }
    if (reader.kind !== writer.kind) {
      if (promotions[reader.kind]?.includes(writer.kind) === true) return []
      const text = `${at(path)} is of type ${reader.kind} in the reader's schema, and of type ${writer.kind} in the writer's`
      return [{ type: 'TYPE_MISMATCH', description: text }]
    }
    if (reader.kind === 'array' || reader.kind === 'map')
      return this.compare(
        reader.items,
        (writer as typeof reader).items,
        `${path}/${reader.kind === 'array' ? 'items' : 'values'}`,
      )
    return isNamed(reader) ? this.#compareNamed(reader, writer as NamedType, path) : []
  }

  /** The branches of a union that could read a type, so that large unions are not compared pairwise. */
  *#candidates(union: AvroType & { kind: 'union' }, writer: AvroType): Generator<AvroType> {
    let byName = this.#branches.get(union)
    if (byName === undefined) {
      const entries = union.branches.flatMap(branch =>
        (isNamed(branch) ? [branch.name, fullName(branch), ...branch.aliases] : ['']).map(name => ({
          name,
          branch,
        })),
      )
      const groups = Map.groupBy(entries, ({ name }) => name)
      byName = new Map(groups.entries().map(([name, group]) => [name, group.map(({ branch }) => branch)]))
      this.#branches.set(union, byName)
    }
    for (const name of isNamed(writer) ? [fullName(writer), writer.name] : ['']) yield* byName.get(name) ?? []
  }

  #compareNamed(reader: NamedType, writer: NamedType, path: string): Incompatibility[] {
    if (reader.name !== writer.name && !reader.aliases.includes(fullName(writer))) {
      const text = `the type ${at(path)} is named ${fullName(reader)} in the reader's schema, and ${fullName(writer)} in the writer's`
      return [{ type: 'NAME_MISMATCH', description: text }]
    }
    if (reader.kind === 'fixed') {
      const { size } = writer as typeof reader
      const text = `${fullName(reader)} has ${reader.size} bytes in the reader's schema, and ${size} in the writer's`
      return size === reader.size ? [] : [{ type: 'FIXED_SIZE_MISMATCH', description: text }]
    }
    if (reader.kind === 'enum') {
      const known = new Set(reader.symbols)
      const missing = (writer as typeof reader).symbols.filter(symbol => !known.has(symbol))
      const text = `the reader's enum ${fullName(reader)} lacks the symbols ${missing.join(', ')}, and has no default`
      return missing.length === 0 || reader.default !== undefined
        ? []
        : [{ type: 'MISSING_ENUM_SYMBOLS', description: text }]
    }
    return this.#compareFields(reader, writer as AvroRecord, path)
  }

  #compareFields(reader: AvroRecord, writer: AvroRecord, path: string): Incompatibility[] {
    const byName = new Map(writer.fields.map(field => [field.name, field]))
    return reader.fields.flatMap((field, index) => {
      const fieldPath = `${path}/fields/${index}`
      const written = byName.get(field.name) ?? byName.get(field.aliases.find(name => byName.has(name))!)
      if (written !== undefined) return this.compare(field.type, written.type, `${fieldPath}/type`)
      if (field.default !== undefined && this.#defaults.fits(field.type, field.default)) return []
      const text = `the field ${field.name} of ${fullName(reader)} is missing in the writer's schema, and has no valid default in the reader's`
      return [{ type: 'READER_FIELD_MISSING_DEFAULT_VALUE', description: text }]
    })
  }
}

function at(path: string): string {
  return `at ${path === '' ? '/' : path}`
}
