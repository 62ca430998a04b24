import type { Header } from '@vivarium/kafka-client'
import type { SourcePosition } from './time/source-position.ts'

/**
 * Metadata of the current record. The same object is reused for all records: copy the fields that you want to
 * keep.
 */
export interface RecordInfo {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  readonly headers: readonly Header[]
}

/** A record as it was fetched. */
export interface OriginalRecord extends RecordInfo {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

/** A copy of a record's metadata, for steps that need it later. */
export interface KeptRecord {
  readonly info: RecordInfo
  readonly origin: OriginalRecord
  /** @internal */
  readonly sourcePosition?: SourcePosition | null
}

/** `RecordInfo` for operators, which set the timestamps of their results. */
export interface MutableRecordInfo extends RecordInfo {
  topic: string
  partition: number
  offset: number
  timestampMs: number
  headers: readonly Header[]
  /** @internal Null if no step needs it, or if the repartitioned record does not carry it. */
  sourcePosition: SourcePosition | null
}
