import { inspect } from 'node:util'
import type { TimeOf } from '@vivarium/kafka-client/internal'
import type { Format } from './formats.ts'

export type { TimeOf }

// biome-ignore lint/suspicious/noExplicitAny: topics give this function its types.
export type AnyTimeOf = TimeOf<any, any>

/** A tombstone has no value to extract a time from, so its record timestamp is used. */
export function eventTime(timeOf: AnyTimeOf, value: unknown, key: unknown, writtenMs: number): number {
  if (value === null) return writtenMs
  const timeMs = timeOf(value, key, writtenMs)
  if (typeof timeMs === 'number' && timeMs >= 0 && timeMs < Number.POSITIVE_INFINITY)
    return Math.floor(timeMs)
  throw new RangeError(
    `timeOf returned ${inspect(timeMs)}, which is not a timestamp in milliseconds since the epoch`,
  )
}

interface RawEntry {
  readonly buffer: Buffer
  readonly keyStart: number
  readonly keyEnd: number
  readonly valueStart: number
  readonly valueEnd: number
  readonly timestampMs: number
}

/**
 * Like `eventTime`, for a record that is not deserialized yet. Falls back to the record timestamp if
 * deserialization fails.
 */
export function rawEventTime(
  timeOf: AnyTimeOf,
  formats: { readonly key: Format<unknown>; readonly value: Format<unknown> },
  { buffer, keyStart, keyEnd, valueStart, valueEnd, timestampMs }: RawEntry,
): number {
  if (valueStart < 0) return timestampMs
  try {
    const key = keyStart < 0 ? null : formats.key.deserialize(buffer, keyStart, keyEnd)
    return eventTime(timeOf, formats.value.deserialize(buffer, valueStart, valueEnd), key, timestampMs)
  } catch {
    return timestampMs
  }
}
