import type { LogRecord } from '@vivarium/monitor'
import { z } from 'zod'
import { badRange, isRange, optionalRange } from './history.ts'

/** Log entries that differ only in numbers, addresses and paths. */
export interface LogKind {
  template: string
  level: string
  class: string
  /** The newest message. */
  message: string
  /** The first line of the entry's stack trace, which often states the cause of the error. */
  reason?: string | undefined
  servers: string[]
  count: number
  firstMs: number
  lastMs: number
  /**
   * A histogram of the entries with 30 buckets, oldest first. A bucket covers one of the last 30 minutes. If
   * a time range was requested, a bucket covers a thirtieth of that range instead.
   */
  perMinute: number[]
}

/** The parts of a time range that an answer does not cover completely. */
export interface LogGaps {
  /** Entries up to this time were not searched, because there are too many or because Kafka is down. */
  unsearchedUntilMs?: number | undefined
  /** Up to this time, only some entries of the frequent kinds are counted. Rare kinds are complete. */
  thinnedUntilMs?: number | undefined
}

export interface LogPage extends LogGaps {
  /** The number of matching entries. `sinceMs` is the time of the oldest entry that the page covers. */
  entries: number
  sinceMs: number | null
  kinds: LogKind[]
  /**
   * The number of matching rows before the `count` limit is applied. Each row stands for the log entries that
   * have the same level, class and message template.
   */
  found: number
}

export type LogEntry = Pick<LogRecord, 'ts' | 'server' | 'level' | 'class' | 'message' | 'stack'> & {
  id: string
}

const levels = z.enum(['INFO', 'WARN', 'ERROR']).default('INFO')
const fields = {
  level: levels,
  search: z.string().default(''),
  server: z.string().default(''),
  /**
   * The maximum number of rows in the response. The default is 500 if log entries are grouped by kind, and
   * 300 otherwise.
   */
  count: z.coerce.number<string>().int().min(1).max(500).optional(),
  /**
   * The time range, in milliseconds since the Unix epoch. If it is omitted, the newest entries are returned.
   */
  ...optionalRange,
}
export const logQuery = z.object(fields).refine(isRange, badRange)
export type LogQuery = z.output<typeof logQuery>

/** `template` selects one kind. */
export const entryQuery = z
  .object({
    ...fields,
    count: z.coerce.number<string>().int().min(1).max(50_000).optional(),
    template: z.string().default(''),
  })
  .refine(isRange, badRange)
export type EntryQuery = z.output<typeof entryQuery>
