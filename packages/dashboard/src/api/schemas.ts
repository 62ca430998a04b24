import { z } from 'zod'

export interface SchemaVersion {
  version: number
  id: number
  /** `AVRO`, `JSON` or `PROTOBUF`. */
  type: string
  /** JSON is indented. */
  text: string
  /** The schemas that it uses, and the names by which it refers to them. */
  references: { name: string; subject: string; version: number }[]
}

export interface SubjectDetails {
  subject: string
  /** Rule for new versions, such as `BACKWARD`. */
  level: string
  /** The newest first. */
  versions: SchemaVersion[]
}

/** An existing version that is incompatible with a new schema. */
export interface SchemaConflict {
  version: number
  /** Reasons why the new schema cannot read records of that version. */
  newReader: string[]
  /** Reasons why consumers that use that version cannot read records of the new schema. */
  oldReader: string[]
}

/** The consequences of a new version. */
export interface SchemaVerdict {
  /** Reasons why the registry would refuse it. */
  refusals: string[]
  conflicts: SchemaConflict[]
  /** Consumer groups that read the topic. */
  groups: string[]
}

export const schemaDraft = z.strictObject({
  type: z.enum(['AVRO', 'JSON', 'PROTOBUF']),
  text: z.string().max(1024 * 1024),
  references: z
    .array(z.strictObject({ name: z.string(), subject: z.string(), version: z.number().int() }))
    .default([]),
})
export type SchemaDraft = z.output<typeof schemaDraft>
