import type { JsonObject } from '@vivarium/platform/internal/base'
import type { Reference, SchemaType } from '../schemas/schema.ts'
import type { Contract } from './contracts.ts'

/** A version of a subject, as the topic holds it. Other fields of Confluent's registry stay as they are. */
export interface StoredSchema extends Contract {
  readonly subject: string
  readonly version: number
  readonly id: number
  /** Missing for Avro in older records. */
  readonly schemaType?: SchemaType
  readonly references?: readonly Reference[]
  readonly schema: string
  readonly deleted: boolean
  /** When it was registered, in milliseconds since the epoch. */
  readonly ts?: number | undefined
  /** The guid, if Confluent's registry has encrypted the metadata from which it is computed. */
  readonly md5?: string
}

export const levels = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const
export type Level = (typeof levels)[number]

/** Settings of a subject, a context or the whole registry. */
export interface StoredConfig {
  readonly compatibilityLevel?: Level
  /** Whether schemas are normalized, so that semantically equal ones get the same text. */
  readonly normalize?: boolean
  /** `LENIENT` lets JSON Schemas add properties to open objects and remove them from closed ones. */
  readonly compatibilityPolicy?: string
  /** A metadata property. Only versions with the same value of it are compared. */
  readonly compatibilityGroup?: string
  /** The subject that this name stands for. */
  readonly alias?: string
  /** Whether the metadata property `confluent:reserved` is enforced. */
  readonly validateFields?: boolean
  /** False: new schemas may have defects. */
  readonly validateNewSchemas?: boolean
  readonly defaultMetadata?: JsonObject
  readonly overrideMetadata?: JsonObject
  readonly defaultRuleSet?: JsonObject
  readonly overrideRuleSet?: JsonObject
}

export const modes = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type Mode = (typeof modes)[number]

/** The key of a record, in Confluent's format. A setting without `subject` applies to the whole registry. */
export type RecordKey =
  | { readonly keytype: 'SCHEMA'; readonly subject: string; readonly version: number }
  | { readonly keytype: 'CONFIG' | 'MODE'; readonly subject?: string | null }
  | { readonly keytype: 'DELETE_SUBJECT' | 'CLEAR_SUBJECT'; readonly subject: string }
  | { readonly keytype: 'CONTEXT'; readonly tenant: string; readonly context: string }
  /** With `highestIdOf`, the value has the highest id of that context. Other registries ignore such a record. */
  | { readonly keytype: 'NOOP'; readonly highestIdOf?: string }

/** A change of the registry's state. A null value (tombstone) removes what the key names. */
export interface SchemaRecord {
  readonly key: RecordKey
  readonly value: object | null
  /** The key as the topic has it. Other registries order its fields differently, and compaction compares bytes. */
  readonly spelling?: string
}

/** The magic byte that Confluent's registry writes for each key type. */
const magicOf: Readonly<Record<RecordKey['keytype'], number>> = {
  SCHEMA: 1,
  CONFIG: 0,
  MODE: 0,
  DELETE_SUBJECT: 0,
  CLEAR_SUBJECT: 0,
  CONTEXT: 0,
  NOOP: 0,
}

export function spellingOf({ key, spelling }: SchemaRecord): string {
  return spelling ?? JSON.stringify({ ...key, magic: magicOf[key.keytype] })
}

export function encodeRecord(record: SchemaRecord): { key: Buffer; value: Buffer | null } {
  const { value } = record
  return {
    key: Buffer.from(spellingOf(record)),
    value: value === null ? null : Buffer.from(JSON.stringify(value)),
  }
}

/** Returns null for a record that the registry does not know, for example of a newer version. */
export function decodeRecord(key: Buffer | null, value: Buffer | null): SchemaRecord | null {
  if (key === null) return null
  const spelling = key.toString()
  try {
    const parsed = JSON.parse(spelling) as RecordKey
    if (!Object.hasOwn(magicOf, parsed.keytype)) return null
    return {
      key: parsed,
      spelling,
      value: value === null ? null : (JSON.parse(value.toString()) as object | null),
    }
  } catch {
    return null
  }
}
