import { RegistryError } from '../errors.ts'
import type { Schema } from '../schemas/schema.ts'
import type { Level, StoredSchema } from '../store/records.ts'
import type { SchemaState } from '../store/state.ts'
import type { ParsedSchemas } from './parsed-schemas.ts'

/** The state and services that operations on schemas need. */
export interface SchemaEnv {
  readonly state: SchemaState
  readonly parsed: ParsedSchemas
  /** Default compatibility level, for subjects that have none configured. */
  readonly defaultLevel: Level
  /** Warns the operator about a skipped check. */
  warn(message: string): void
}

const sizes = new WeakMap<StoredSchema, number | null>()

/**
 * Returns the size of a stored version. Sizes are remembered even after the parsed schema has left the cache,
 * so that a subject with many large versions is not parsed repeatedly.
 */
export function sizeOfStored(env: SchemaEnv, stored: StoredSchema): number | null {
  if (!sizes.has(stored)) {
    const schema = parseStored(env, stored)
    sizes.set(stored, schema instanceof RegistryError ? null : schema.size)
  }
  return sizes.get(stored) ?? null
}

/**
 * Parses a stored version. On failure, returns the error instead of throwing it, because one invalid version
 * must not make its whole subject unusable.
 */
export function parseStored({ parsed }: SchemaEnv, stored: StoredSchema): Schema | RegistryError {
  try {
    return parsed.parse(stored.subject, stored)
  } catch (error) {
    if (error instanceof RegistryError) return error
    throw error
  }
}
