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
  /** The newest 50, the newest first. `total` counts all. */
  versions: SchemaVersion[]
  total: number
}

/** An existing version that is incompatible with a new schema. */
export interface SchemaConflict {
  version: number
  /** Reasons why the new schema cannot read records of that version. */
  newReader: string[]
  /** Reasons why consumers that use that version cannot read records of the new schema. */
  oldReader: string[]
  /** Changes that the registry accepts, but after which consumers get other values than were written. */
  misreadings: string[]
}

/** The consequences of a new version. */
export interface SchemaVerdict {
  /** Reasons why the registry would refuse it. */
  refusals: string[]
  conflicts: SchemaConflict[]
  /** Consumer groups that read the topic. */
  groups: string[]
  /** The latest version, if it is not the one on which the draft is based. */
  newer?: SchemaVersion | undefined
  /** Say why groups may be missing. */
  problems?: string[] | undefined
}

export const schemaDraft = z.strictObject({
  type: z.enum(['AVRO', 'JSON', 'PROTOBUF']),
  text: z.string().max(1024 * 1024),
  references: z
    .array(z.strictObject({ name: z.string(), subject: z.string(), version: z.number().int() }))
    .default([]),
  /** The version that was edited, or 0 for a new subject. If another one is the latest, nothing is registered. */
  basedOn: z.int().min(0).optional(),
})
export type SchemaDraft = z.output<typeof schemaDraft>

export const compatibilityChange = z.strictObject({
  level: z.enum([
    'BACKWARD',
    'BACKWARD_TRANSITIVE',
    'FORWARD',
    'FORWARD_TRANSITIVE',
    'FULL',
    'FULL_TRANSITIVE',
    'NONE',
  ]),
})
export type CompatibilityLevel = z.output<typeof compatibilityChange>['level']

export const subjectQuery = z.object({
  search: z.string().default(''),
  from: z.coerce.number().int().min(0).default(0),
  count: z.coerce.number().int().min(1).max(500).default(100),
})
export type SubjectQuery = z.output<typeof subjectQuery>

export interface SubjectPage {
  /** The total number of subjects. `found` counts the subjects that match the search. */
  total: number
  found: number
  /** Type, version and id are those of the subject's latest version. */
  rows: { subject: string; type: string; version: number; id: number; compatibility: string }[]
}
