import { asError } from '../common/errors.ts'
import type { Format } from './formats.ts'
import { jsonSchemaCheck } from './json-schema-check.ts'
import { registeredFormat } from './registered-format.ts'
import type { SchemaRegistry } from './registry.ts'
import type { RegistrySession } from './registry-session.ts'
import type { JsonSchemaValue } from './schema-values.ts'
import { Lazy } from './steps.ts'
import { readJson, stringifyExact, writeJson } from './strict-json.ts'
import { isValidator, type Schema } from './validation.ts'
import { headBytes, readId, withId } from './wire-format.ts'

export { type RegisteredSchema, type SchemaRegistry, schemaRegistry, schemasInMemory } from './registry.ts'

/**
 * A format for JSON with a schema registry, compatible with Confluent's serializers. The TypeScript type of
 * the values is inferred from the schema, or can be given explicitly: `jsonSchema<Order>(…)`. An integer
 * beyond ±2⁵³ is read as a bigint, except where the schema says `number`, so give the type explicitly if your
 * integers can be that large. Values are validated when they are written.
 *
 * A validator that implements Standard JSON Schema, such as one of Zod 4.2, is converted to a JSON Schema.
 *
 * @throws {TypeError} If `schema` is a validator that cannot be converted.
 * @example topic('notes', { value: jsonSchema(registry, 'notes-value', { type: 'object', properties: { text: { type: 'string' } } }) })
 */
export function jsonSchema<T = never, const S extends object = object>(
  registry: SchemaRegistry,
  subject: string,
  schema: S,
): Format<[T] extends [never] ? (S extends Schema<infer Output> ? Output : JsonSchemaValue<S>) : T> {
  const plain = isValidator(schema) ? jsonSchemaOf(schema, subject) : schema
  return registeredFormat(registry, subject, session => formatOf(session, subject, plain)) as never
}

function jsonSchemaOf(validator: Schema<unknown>, subject: string): object {
  const { vendor, jsonSchema: converter } = validator['~standard'] as Schema<unknown>['~standard'] & {
    jsonSchema?: { output(options: { target: string }): object }
  }
  try {
    if (converter === undefined) throw new Error('it does not implement Standard JSON Schema')
    // Draft 7 is the default of registries.
    return converter.output({ target: 'draft-07' })
  } catch (cause) {
    throw new TypeError(
      `the ${vendor} schema for ${subject} cannot be converted to a JSON Schema: ${asError(cause).message}. Pass a JSON Schema, or use json(schema), which needs no registry`,
      { cause },
    )
  }
}

function formatOf(session: RegistrySession, subject: string, schema: object): Format<unknown> {
  const id = new Lazy(function* () {
    return yield* session.register(subject, stringifyExact(schema), { schemaType: 'JSON' })
  })
  let check: ((json: string) => void) | undefined
  return {
    name: `json schema ${subject}`,
    prepareSerialize: () => id.prepare(),
    serialize: value => {
      const written = writeJson(value)
      check ??= jsonSchemaCheck(stringifyExact(schema))
      check(written.toString())
      return withId(id.get(), written)
    },
    deserialize: (bytes, start, end) => {
      readId(bytes, start, end)
      return withNumbers(readJson(bytes, start + headBytes, end), schema)
    },
  }
}

interface SchemaPart {
  readonly type?: string | readonly string[]
  readonly items?: SchemaPart
  readonly properties?: Readonly<Record<string, SchemaPart>>
}

/** Turns the bigints in a parsed value into numbers where the schema, as far as it is written in place, asks for one. */
function withNumbers(value: unknown, schema: SchemaPart | undefined): unknown {
  if (typeof value === 'bigint') return schema?.type?.includes('number') ? Number(value) : value
  if (typeof value !== 'object' || value === null || schema === undefined) return value
  if (Array.isArray(value)) return value.map(item => withNumbers(item, schema.items))
  const fields = value as Record<string, unknown>
  for (const name in schema.properties)
    if (Object.hasOwn(fields, name)) fields[name] = withNumbers(fields[name], schema.properties[name])
  return value
}
