import { errors, RegistryError } from '../errors.ts'
import type { Incompatibility, Schema } from '../schemas/schema.ts'
import { type Contract, propertyOf } from '../store/contracts.ts'
import type { Level, StoredConfig, StoredSchema } from '../store/records.ts'
import type { Candidate } from './candidate.ts'
import { parseStored, type SchemaEnv } from './schema-env.ts'

/**
 * Compares a new schema with earlier versions, oldest first, as the subject's compatibility level requires.
 * Returns the incompatibilities in the format of Confluent's registry; empty if there are none.
 */
export function incompatibilitiesOf(
  env: SchemaEnv,
  candidate: Candidate,
  earlier: readonly StoredSchema[],
): string[] {
  const { subject, content, schema } = candidate
  const config = env.state.configFor(subject, env.defaultLevel)
  const { compatibilityLevel: level, compatibilityGroup: group } = config
  const misused = config.validateFields ? reservedFieldReasons(candidate, earlier.at(-1)) : []
  if (misused.length > 0 || level === 'NONE') return misused
  const related = earlier.filter(
    stored => group === undefined || propertyOf(stored, group) === propertyOf(content, group),
  )
  for (const stored of related.toReversed()) {
    const previous = parseStored(env, stored)
    if (previous instanceof RegistryError) {
      env.warn(
        `Version ${stored.version} of ${subject} is excluded from the compatibility check: ${previous.message}`,
      )
      continue
    }
    const found = differences(schema, previous, stored.version, config)
    if (found.length > 0)
      return [...found, `{oldSchemaVersion: ${stored.version}}`, `{compatibility: '${level}'}`]
    if (!level.endsWith('_TRANSITIVE')) break
  }
  return []
}

function differences(
  schema: Schema,
  previous: Schema,
  version: number,
  { compatibilityLevel: level, compatibilityPolicy }: StoredConfig & { compatibilityLevel: Level },
): string[] {
  if (schema.type !== previous.type)
    return [
      asText(
        'SCHEMA_TYPE_CHANGED',
        `version ${version} has type ${previous.type}, but the new schema has type ${schema.type}`,
      ),
    ]
  const check = (direction: string, reader: Schema, writer: Schema, head: string) =>
    level.startsWith(direction) || level.startsWith('FULL')
      ? unreadable(reader, writer, compatibilityPolicy === 'LENIENT').map(({ type, description }) =>
          asText(type, `${head}: ${description}`),
        )
      : []
  return [
    ...check('BACKWARD', schema, previous, `the new schema cannot read data written with version ${version}`),
    ...check('FORWARD', previous, schema, `version ${version} cannot read data written with the new schema`),
  ]
}

function unreadable(reader: Schema, writer: Schema, isLenient: boolean): readonly Incompatibility[] {
  try {
    return reader.whyUnreadable(writer, isLenient)
  } catch (error) {
    // The call stack overflowed.
    if (error instanceof RangeError) throw errors.invalidSchema('it is nested too deeply to be compared')
    throw error
  }
}

/** The property `confluent:reserved` lists the names that fields may never have again. */
function reservedFieldReasons({ content, schema }: Candidate, previous: Contract = {}): string[] {
  const namesIn = (contract: Contract) =>
    new Set(propertyOf(contract, 'confluent:reserved')?.match(/[^\s,]+/g))
  const reserved = namesIn(content)
  return [
    ...[...namesIn(previous).difference(reserved)].map(name =>
      asText('RESERVED_FIELD_REMOVED', `${name} is no longer reserved`),
    ),
    ...[...reserved]
      .filter(name => schema.hasField(name))
      .map(name => asText('FIELD_CONFLICTS_WITH_RESERVED_FIELD', `the field ${name} has a reserved name`)),
  ]
}

function asText(type: string, description: string): string {
  return `{errorType:'${type}', description:"${description}"}`
}
