import { z } from 'zod'
import { maxIdLength } from './limits.ts'

/** Bytes in readable form: `text` if they are UTF-8, else `base64`. */
export type Content = ({ text: string } | { base64: string }) & {
  /** The full length, if the bytes are truncated. */
  cut?: number | undefined
  /** Describes the schema of the registry with which the bytes were decoded to JSON. */
  schema?: string | undefined
  /** Describes the format with which the bytes were decoded, if that format needs no schema registry. */
  format?: string | undefined
  /** Only in exports, beside `schema` or `format`: the stored bytes, as base64. */
  raw?: string | undefined
}

/** A schema with which records are produced. */
export interface SchemaView {
  id: number
  /** `Avro`, `Protocol Buffers` or `JSON`. */
  kind: string
  name: string
  text: string
}

/** null: records of this topic have no schema. */
export interface TopicSchemas {
  key: SchemaView | null
  value: SchemaView | null
}

export type TransactionState = 'committed' | 'aborted' | 'open'

export interface RecordView {
  /** Missing for records of the requested topic itself. */
  topic?: string | undefined
  partition: number
  offset: number
  ts: number
  /** Bytes of key and value, uncompressed. For a masked record, the bytes that are shown. */
  size: number
  key: Content | null
  /** null: a tombstone. */
  value: Content | null
  headers: [name: string, value: Content | null][]
  /** Both are missing for records that were produced outside of transactions. */
  transaction?: TransactionState | undefined
  producerId?: number | undefined
  /** The text of each requested column; null where the record lacks the field. */
  fields?: (string | null)[] | undefined
  /** Set if a mask applies to this record for the user who asks. */
  isMasked?: true | undefined
}

export interface ScanProgress {
  scanned: number
  /** Offsets that may have to be read; null in a live tail. */
  total: number | null
  bytes: number
}

/** The end of a transaction whose records a live tail has reported as open. */
export interface TransactionEnd {
  topic: string
  partition: number
  producerId: number
  transaction: 'committed' | 'aborted'
}

/** One line of the response to `GET /api/topics/:name/messages`. */
export type RecordEvent =
  | { messages: RecordView[] }
  | { progress: ScanProgress }
  | { ended: TransactionEnd }
  /** `end`: there are no more matches. `limit`: there may be more. */
  | { finished: 'end' | 'limit' }
  /** A warning that the request may not do what the user intended. */
  | { notice: string }
  /** The reason why records may be missing. The readable ones are still sent. */
  | { error: string }
  /** Only with `isPolled`: the scan goes on, and `GET /api/topics/:name/scans/:scan` with this id returns its next lines. */
  | { more: string }

const natural = z.coerce.number().int().min(0)
const flag = z.enum(['true', 'false']).default('false')

/** The maximum number of records that a request can select individually. */
export const maxNamedRecords = 1000

/** Chooses records of a topic, for browsing, export and replay alike. */
export const recordSelection = z.object({
  /**
   * Where to start reading. `newest` reads backwards from the end of the log; `oldest`, `offset` and `time`
   * read forwards; `live` waits for new records.
   */
  from: z.enum(['newest', 'oldest', 'offset', 'time', 'live']).default('newest'),
  /** The offset, or milliseconds since the Unix epoch. */
  at: natural.default(0),
  partition: natural.optional(),
  /** Bounds of the timestamps, in milliseconds since the Unix epoch. The end is exclusive. */
  start: natural.optional(),
  end: natural.optional(),
  /** More topics, separated by commas; `*` stands for any characters. */
  also: z.string().max(5000).default(''),
  /** Only these records, such as `0:17,2:5`. */
  only: z
    .string()
    .max(maxNamedRecords * 24)
    .regex(/^(\d{1,9}:\d{1,15}(,\d{1,9}:\d{1,15})*)?$/, 'takes partition:offset pairs, such as 0:17,2:5')
    .refine(list => list.split(',').length <= maxNamedRecords, `takes at most ${maxNamedRecords} records`)
    .default(''),
  /** Words, or an expression in CEL. */
  search: z.string().max(1000).default(''),
  /**
   * Selects the records in which this text is the entire key, an entire header or field value, or a whole
   * word.
   */
  id: z.string().max(maxIdLength).optional(),
  /** `true`: only the latest committed record of each key, unless that is a tombstone. */
  latest: flag,
  /** `true` leaves out the records of aborted and open transactions. */
  committed: flag,
  /** Override the formats that are configured for the topic. */
  keyFormat: z.string().max(250).default(''),
  valueFormat: z.string().max(250).default(''),
})
export type RecordSelection = z.output<typeof recordSelection>

/** Paths of fields, separated by commas. */
const columns = z.string().max(2000).default('')

export const recordQuery = recordSelection.extend({
  columns,
  /** The path of a field by which all matches are sorted before `limit` applies. */
  sort: z.string().max(250).default(''),
  descending: flag,
  /** Default: 100, and no limit for a download. */
  limit: z.coerce.number().int().min(1).max(1000).optional(),
  /** `true` responds with a file that has one whole record a line. */
  download: flag,
  /** `true` ends the response after a moment, with `more` if the scan goes on. */
  isPolled: flag,
})
export type RecordQuery = z.output<typeof recordQuery>

export const formatQuery = recordSelection.pick({ keyFormat: true, valueFormat: true })

export const exportQuery = recordSelection.extend({
  columns,
  as: z.enum(['jsonl', 'csv']).default('jsonl'),
  /** `true` only checks that the export can start. */
  isPreview: flag,
})
export type ExportQuery = z.output<typeof exportQuery>

export const importQuery = z.object({
  /** `lines`: each line is the value of a record without key. */
  as: z.enum(['jsonl', 'csv', 'lines']).default('jsonl'),
  keepsPartitions: flag,
  keepsTimestamps: flag,
  /** `true` stores keys and values as they are written, although the topic has a schema. */
  withoutSchema: flag,
  /** Skips the records before this line, which an earlier import has produced. */
  fromLine: z.coerce.number().int().min(1).default(1),
  /** `true` only checks the file and counts its records. */
  isPreview: flag,
})
export type ImportQuery = z.output<typeof importQuery>

const text = z.string().max(4 * 1024 * 1024)
export const newRecord = z.strictObject({
  /** Chosen by key if missing. */
  partition: z.number().int().min(0).optional(),
  key: text.nullable().default(null),
  /** null produces a tombstone. */
  value: text.nullable(),
  /** `base64`: key, value and headers hold binary data. */
  encoding: z.enum(['text', 'base64']).default('text'),
  /**
   * Parts that are JSON and will be encoded with the latest schema of the topic. Default: the parts that have a
   * schema, unless they are binary.
   */
  withSchema: z.array(z.enum(['key', 'value'])).optional(),
  headers: z.array(z.tuple([z.string(), text.nullable()])).default([]),
})
export type NewRecord = z.output<typeof newRecord>

const position = z.strictObject({ partition: z.number().int().min(0), offset: z.number().int().min(0) })
export type Position = z.output<typeof position>

const copyOptions = {
  /** Leaves out the headers in which a dead letter says why it failed. */
  withoutErrors: z.boolean().default(false),
  /** Also copies records of aborted and open transactions, whose copies are then visible to all consumers. */
  withUncommitted: z.boolean().default(false),
}

/** Copies some records to another topic, with their keys and headers. They get the current time. */
export const recordCopies = z.strictObject({
  to: z.string().min(1),
  messages: z.array(position).min(1).max(maxNamedRecords),
  ...copyOptions,
})
export type RecordCopies = z.output<typeof recordCopies>

/** Copies any number of records to another topic, in the background. */
export const replayRequest = z.strictObject({
  /** Default: the topic that the headers of each dead letter name. */
  to: z.string().min(1).optional(),
  where: z.strictObject(recordSelection.omit({ also: true }).shape).prefault({}),
  /** Skips the records before these offsets, which an earlier replay has copied. */
  resumeAt: z.array(position).default([]),
  /** Also sends the dead letters that an earlier replay has sent. */
  withReplayed: z.boolean().default(false),
  ...copyOptions,
})
export type ReplayRequest = z.output<typeof replayRequest>

/** Why a transfer leaves out a record. */
export type SkipReason = 'aborted' | 'open' | 'deleted' | 'replayed'

/** An export, import or replay. */
export interface TransferView {
  id: string
  kind: 'export' | 'import' | 'replay'
  state: 'running' | 'done' | 'cancelled' | 'failed'
  /** The share of the input that has been read, from 0 to 1; null if its size is unknown. */
  share: number | null
  /** Records that were exported, or that the brokers have acknowledged. */
  written: number
  /** The topics to which records were produced. */
  targets: string[]
  skipped: { [Reason in SkipReason]?: number | undefined }
  notices: string[]
  error: string | null
  /** The request that continues a cancelled or failed replay. */
  resume: ReplayRequest | null
}
