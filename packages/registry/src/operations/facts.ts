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

/** Parses a stored version. Returns the error if that fails, because one version must not block its subject. */
export function parseStored({ parsed }: Facts, stored: StoredSchema): Schema | RegistryError {
  try {
    return parsed.parse(stored.subject, stored)
  } catch (error) {
    if (error instanceof RegistryError) return error
    throw error
  }
}
