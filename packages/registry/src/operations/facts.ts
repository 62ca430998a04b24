import { RegistryError } from '../errors.ts'
import type { Schema } from '../schemas/schema.ts'
import type { Level, StoredSchema } from '../store/records.ts'
import type { SchemaState } from '../store/state.ts'
import type { ParsedSchemas } from './parsed-schemas.ts'

/** The facts on which decisions about schemas rest. */
export interface Facts {
  readonly state: SchemaState
  readonly parsed: ParsedSchemas
  /** Compatibility of subjects for which nothing is set. */
  readonly defaultLevel: Level
  /** Tells the operator of a check that was skipped. */
  warn(message: string): void
}

const sizes = new WeakMap<StoredSchema, number | null>()

/** Returns the size of a stored version. It outlives the cache, so that a subject with many large versions is not parsed again and again. */
export function sizeOfStored(facts: Facts, stored: StoredSchema): number | null {
  if (!sizes.has(stored)) {
    const schema = parseStored(facts, stored)
    sizes.set(stored, schema instanceof RegistryError ? null : schema.size)
  }
  return sizes.get(stored) ?? null
}

/** Parses a stored version. Returns the error if that fails, because one version must not block its subject. */
export function parseStored({ parsed }: Facts, stored: StoredSchema): Schema | RegistryError {
  try {
    return parsed.parse(stored.subject, stored)
  } catch (error) {
    if (error instanceof RegistryError) return error
    throw error
  }
}
