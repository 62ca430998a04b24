import { parseSchemaJson } from '../json-values.ts'
import { InvalidSchemaError, type ParsedSchema, type Schema } from '../schema.ts'
import { avroIncompatibilities } from './compatibility.ts'
import { invalidDefaults } from './defaults.ts'
import { AvroReader, type AvroType, type NamedType } from './model.ts'
import { avroText } from './text.ts'

/**
 * Parses an Avro schema. `references` are the texts of the schemas that it references, in dependency order.
 */
export function parseAvro(text: string, references: readonly string[]): Schema {
  const reader = new AvroReader()
  for (const reference of references) reader.read(jsonOf(reference))
  const others = reader.types
  const inherited = reader.defects.length
  const root = reader.read(jsonOf(text))
  const defects = [...reader.defects.slice(inherited), ...invalidDefaults(reader.types.slice(others.length))]
  return new AvroSchema(root, others, defects)
}

/** Returns only the type of a schema. */
export function avroTypeOf(text: string, references: readonly string[]): AvroType {
  const reader = new AvroReader()
  for (const reference of references) reader.read(jsonOf(reference))
  return reader.read(jsonOf(text))
}

class AvroSchema implements Schema {
  readonly type = 'AVRO'
  readonly text: string
  readonly defects: readonly string[]
  readonly #root: AvroType
  readonly #others: readonly NamedType[]
  #meaning: string | undefined

  constructor(root: AvroType, others: readonly NamedType[], defects: readonly string[]) {
    this.defects = defects
    this.#others = others
    this.#root = root
    this.text = avroText(root, others)
  }

  get size(): number {
    return this.text.length
  }

  isIdentical(other: Schema): boolean {
    return this.text === other.text
  }

  get meaning(): string {
    this.#meaning ??= avroText(this.#root, this.#others, { sorted: true })
    return this.#meaning
  }

  get normalizedForClient(): string {
    return this.meaning
  }

  hasField(name: string): boolean {
    return this.#root.kind === 'record' && this.#root.fields.some(field => field.name === name)
  }

  formatted(format: string): string {
    return format === 'resolved' ? avroText(this.#root) : this.text
  }

  whyUnreadable(writer: ParsedSchema) {
    return avroIncompatibilities(this.#root, (writer as AvroSchema).#root)
  }
}

/**
 * Matches a JSON string or a comment. Unterminated strings and comments also match, which keeps the scan
 * linear in the length of the text.
 */
const stringOrComment = /"[^"\\]*(?:\\.[^"\\]*)*"?|(\/\/[^\r\n]*|\/\*.*?\*\/)|\/\*.*/gs

function jsonOf(source: string): unknown {
  // Java's parser accepts comments. Replace each comment with spaces, so that error messages still give the
  // right position.
  const text = source.replace(stringOrComment, (all, comment) => (comment ? ' '.repeat(all.length) : all))
  try {
    return parseSchemaJson(text)
  } catch (error) {
    // Java's parser also accepts a bare type name, without quotes.
    if (/^[a-z]+$/.test(text.trim())) return text.trim()
    throw new InvalidSchemaError(`it is not valid JSON: ${(error as Error).message}`)
  }
}
