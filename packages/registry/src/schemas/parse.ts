import { parseAvro } from './avro/avro.ts'
import { JsonSchema } from './json/json-schema.ts'
import { ProtobufSchema } from './protobuf/protobuf.ts'
import { InvalidSchemaError, type ParsedSchema, type Schema, type SchemaType } from './schema.ts'

/**
 * Parses a schema. `references` are the texts of the schemas that it references, by reference name and in
 * dependency order. Throws an InvalidSchemaError.
 */
export function parseSchema(
  type: SchemaType,
  text: string,
  references: ReadonlyMap<string, string> = new Map(),
): ParsedSchema {
  const schema = parseLeniently(type, text, references)
  if (schema.defects.length > 0) throw new InvalidSchemaError(schema.defects[0])
  return schema
}

/** Like `parseSchema`, but lists defects instead of throwing, as long as the schema can be compared. */
export function parseLeniently(
  type: SchemaType,
  text: string,
  references: ReadonlyMap<string, string>,
): Schema {
  const source = withoutBom(text)
  const others = new Map(references.entries().map(([name, other]) => [name, withoutBom(other)]))
  try {
    if (type === 'AVRO') return parseAvro(source, [...others.values()])
    return type === 'JSON' ? new JsonSchema(source, others) : new ProtobufSchema(source, others)
  } catch (error) {
    // Either a depth limit is exceeded, or the call stack overflowed.
    if (error instanceof RangeError) throw new InvalidSchemaError('it is nested too deeply')
    throw error
  }
}

function withoutBom(text: string): string {
  return text.replace(/^\uFEFF/, '')
}
