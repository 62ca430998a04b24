import type { SchemaWithReferences } from './references.ts'
import type { RegisteredSchema } from './registry-session.ts'

/** Stores schemas. Formats request each schema once. */
export interface SchemaRegistry {
  /**
   * Returns the schema with this id. Ids are unique only within a schema context, so pass the `subject` that
   * the record was written for.
   */
  find(id: number, subject?: string): string
  /** Returns the newest schema of a subject. Topics have the subjects `<topic>-key` and `<topic>-value`. */
  latest(subject: string): RegisteredSchema
  /**
   * Returns the id of a schema under this subject, and registers the schema if it is new. If the argument
   * `more` is omitted, the schema type is Avro.
   */
  register(subject: string, schema: string, more?: Omit<SchemaWithReferences, 'schema'>): number
}
