import { type Format, text, type WriteFormat } from './formats.ts'

/** Returns the time of an event. `writtenMs` is the timestamp of its record. */
export type TimeOf<K, V> = (value: V, key: K, writtenMs: number) => number

export interface TopicOptions<K, V> {
  key?: Format<K>
  value: Format<V>
  /** For stream applications: extracts the event time of each record. Default: the record's timestamp. */
  timeOf?: TimeOf<K, V>
  /** Where a stream application or consumer group starts that has no committed offsets in this topic. */
  startAt?: 'earliest' | 'latest'
}

/** A topic with the formats of its keys and values. */
export interface Topic<K, V> {
  readonly name: string
  readonly key: Format<K>
  readonly value: Format<V>
  readonly timeOf?: TimeOf<K, V> | undefined
  readonly startAt?: 'earliest' | 'latest' | undefined
}

/** A topic to which keys and values of these types can be written. */
export interface WritableTopic<K, V> {
  readonly name: string
  readonly key: WriteFormat<K>
  readonly value: WriteFormat<V>
}

/**
 * Declares a topic once, for producers, consumers, queues and stream applications. Keys are strings unless
 * `key` is given.
 *
 * @example const orders = topic('orders', { value: json<Order>() })
 */
export function topic<V>(name: string, options: TopicOptions<string, V> & { key?: never }): Topic<string, V>
export function topic<K, V>(name: string, options: TopicOptions<K, V> & { key: Format<K> }): Topic<K, V>
export function topic<K, V>(name: string, options: TopicOptions<K, V>): Topic<K, V> {
  return { name, ...options, key: options.key ?? (text as Format<unknown> as Format<K>) }
}
