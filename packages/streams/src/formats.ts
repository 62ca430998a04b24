import { type Format, int64 } from '@vivarium/kafka-client/formats'
import { type Duration, toMs } from './duration.ts'

export { type Topic, topic } from '@vivarium/kafka-client'
export {
  bytes,
  type Format,
  float64,
  int32,
  int64,
  json,
  type Schema,
  text,
  type WriteFormat,
} from '@vivarium/kafka-client/formats'
export type { TopicOptions, WritableTopic } from '@vivarium/kafka-client/internal'

/** A key within a window. `end` is exclusive, except for sliding and session windows. */
export interface Windowed<K> {
  readonly key: K
  readonly start: number
  readonly end: number
}

/**
 * The serde for the keys of time windows, compatible with Kafka Streams. Only the key and the window's start
 * are stored, so readers must pass the window `size`. All windows of a key go to the same partition.
 *
 * @example topic('hourly-counts', { key: windowed(text, '1h'), value: int64 })
 */
export function windowed<K>(key: Format<K>, size: Duration): Format<Windowed<K>> {
  const sizeMs = typeof size === 'number' ? size : toMs(size)
  return {
    name: `windowed ${key.name}`,
    ...preparing(key, 8),
    serialize: ({ key: inner, start }) => Buffer.concat([key.serialize(inner), int64.serialize(start)]),
    placedBy: ({ key: inner }) => key.serialize(inner),
    deserialize: (buffer, from, to) => {
      const start = int64.deserialize(buffer, to - 8, to)
      return { key: key.deserialize(buffer, from, to - 8), start, end: start + sizeMs }
    },
  }
}

/**
 * The serde for the keys of session windows, compatible with Kafka Streams. It stores the key, followed by
 * the session's end and start.
 *
 * @example topic('visits', { key: sessionKey(text), value: int64 })
 */
export function sessionKey<K>(key: Format<K>): Format<Windowed<K>> {
  return {
    name: `session ${key.name}`,
    ...preparing(key, 16),
    serialize: ({ key: inner, start, end }) =>
      Buffer.concat([key.serialize(inner), int64.serialize(end), int64.serialize(start)]),
    placedBy: ({ key: inner }) => key.serialize(inner),
    deserialize: (buffer, from, to) => ({
      key: key.deserialize(buffer, from, to - 16),
      start: int64.deserialize(buffer, to - 8, to),
      end: int64.deserialize(buffer, to - 16, to - 8),
    }),
  }
}

/** Loads the schemas of a key that is followed by `timeBytes` bytes. */
function preparing<K>(
  key: Format<K>,
  timeBytes: number,
): Pick<Format<K>, 'prepareSerialize' | 'prepareDeserialize'> {
  return {
    ...(key.prepareSerialize && { prepareSerialize: () => key.prepareSerialize!() }),
    ...(key.prepareDeserialize && {
      prepareDeserialize: (bytes, start, end) => key.prepareDeserialize!(bytes, start, end - timeBytes),
    }),
  }
}
