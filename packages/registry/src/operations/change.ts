import type { SchemaRecord } from '../store/records.ts'

/** The result of an operation: the records to write, and the response to send once they are written. */
export interface Change<T> {
  readonly records: readonly SchemaRecord[]
  readonly answer: T
}

export function unchanged<T>(answer: T): Change<T> {
  return { records: [], answer }
}
