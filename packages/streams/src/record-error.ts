import { messageWithCauses } from '@vivarium/kafka-client/internal'
import type { OriginalRecord } from './record-info.ts'

/** The result of a record cannot be written to its topic. */
export class UnwritableError extends Error {
  override name = 'UnwritableError'
  readonly topic: string

  constructor(topic: string, cause: unknown) {
    super(messageWithCauses(cause), { cause })
    this.topic = topic
  }
}

/** A record cannot be read or processed, or its result cannot be written. `cause` is the reason. */
export class RecordError extends Error {
  override name = 'RecordError'
  readonly during: 'read' | 'process' | 'write'
  /** The record as it was fetched. */
  readonly record: OriginalRecord

  constructor(during: 'read' | 'process', record: OriginalRecord, error: unknown) {
    const { topic, partition, offset } = record
    const isWriting = error instanceof UnwritableError
    const verb = isWriting ? `written to '${error.topic}'` : during === 'read' ? 'read' : 'processed'
    const cause = isWriting ? error.cause : error
    super(`${topic}-${partition} offset ${offset} cannot be ${verb}: ${messageWithCauses(cause)}`, { cause })
    this.during = isWriting ? 'write' : during
    this.record = record
  }
}
