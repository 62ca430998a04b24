import { parseExact } from '@vivarium/platform/internal/base'
import type { Format } from './formats.ts'
import { registeredFormat } from './registered-format.ts'
import type { SchemaRegistry } from './registry.ts'
import type { RegistrySession } from './registry-session.ts'
import type { JsonSchemaValue } from './schema-values.ts'
import { Lazy } from './steps.ts'
import { stringifyExact } from './strict-json.ts'
import { headBytes, readId, withId } from './wire-format.ts'

export { type RegisteredSchema, type SchemaRegistry, schemaRegistry, schemasInMemory } from './registry.ts'

/**
 * A format for JSON with a schema registry, compatible with Confluent's serializers. The TypeScript type of
 * the values is inferred from the schema, or can be given explicitly: `jsonSchema<Order>(…)`. An integer
 * beyond ±2⁵³ is read as a bigint, so give the type explicitly if your integers can be that large. Values are
 * not validated: use `json(validator)` for that.
 *
 * @example topic('notes', { value: jsonSchema(registry, 'notes-value', { type: 'object', properties: { text: { type: 'string' } } }) })
 */
export function jsonSchema<T = never, const S extends object = object>(
  registry: SchemaRegistry,
  subject: string,
  schema: S,
): Format<[T] extends [never] ? JsonSchemaValue<S> : T> {
  return registeredFormat(registry, subject, session => formatOf(session, subject, schema)) as never
}

function formatOf(session: RegistrySession, subject: string, schema: object): Format<unknown> {
  const id = new Lazy(function* () {
    return yield* session.register(subject, stringifyExact(schema), { schemaType: 'JSON' })
  })
  return {
    name: `json schema ${subject}`,
    prepareSerialize: () => id.prepare(),
    serialize: value => withId(id.get(), Buffer.from(stringifyExact(value))),
    deserialize: (bytes, start, end) => {
      readId(bytes, start, end)
      return parseExact(bytes.toString('utf8', start + headBytes, end))
    },
  }
}
