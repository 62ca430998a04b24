import type { Header } from '@vivarium/kafka-client'
import type { Format, WriteFormat } from '../formats.ts'
import { UnwritableError } from '../record-error.ts'
import type { RecordInfo } from '../record-info.ts'
import type { Operator, SourceTopics } from '../step.ts'

// Stateless steps. They call the user's functions with (value, key, record).

// biome-ignore lint/suspicious/noExplicitAny: the builders give these functions their types.
export type Callback = (value: any, key: any, record: RecordInfo) => any

/** The first step of every stream. */
export const source: Operator = { type: 'source', build: (_task, next) => [next] }

/**
 * Checks the result of a user's predicate. Throws if the result is a promise, because a promise is truthy
 * even if it resolves to false.
 */
export function holds(result: unknown): boolean {
  if (result instanceof Promise)
    throw new TypeError(
      'a predicate must be synchronous, but returned a promise; make the call in mapValuesAsync and filter on its result',
    )
  return Boolean(result)
}

/** Checks a user's `[key, value]` pair. Destructuring a string would silently take its first two characters. */
export function checkedPair(operation: string, result: unknown): readonly [unknown, unknown] {
  if (typeof result === 'string')
    throw new TypeError(`${operation} needs a [key, value] pair, but the function returned a string`)
  return result as [unknown, unknown]
}

export function filter(test: Callback): Operator {
  return {
    type: 'filter',
    build: ({ at }, next) => [
      (key, value) => {
        if (holds(test(value, key, at))) next(key, value, null)
      },
    ],
  }
}

export function map(change: Callback): Operator {
  return {
    type: 'map',
    build: ({ at }, next) => [
      (key, value) => {
        const [newKey, newValue] = checkedPair('map', change(value, key, at))
        next(newKey, newValue, null)
      },
    ],
  }
}

export function mapValues(change: Callback): Operator {
  return {
    type: 'mapValues',
    build: ({ at }, next) => [(key, value) => next(key, change(value, key, at), null)],
  }
}

export function keyBy(select: Callback): Operator {
  return {
    type: 'keyBy',
    build: ({ at }, next) => [(key, value) => next(select(value, key, at), value, null)],
  }
}

export function flatMap(change: Callback): Operator {
  return {
    type: 'flatMap',
    multiplies: true,
    build: ({ at }, next) => [
      (key, value) => {
        for (const result of change(value, key, at)) {
          const [newKey, newValue] = checkedPair('flatMap', result)
          next(newKey, newValue, null)
        }
      },
    ],
  }
}

export function flatMapValues(change: Callback): Operator {
  return {
    type: 'flatMapValues',
    multiplies: true,
    build: ({ at }, next) => [
      (key, value) => {
        for (const newValue of change(value, key, at)) next(key, newValue, null)
      },
    ],
  }
}

export function merge(inputCount: number): Operator {
  return { type: 'merge', build: (_task, next) => Array.from({ length: inputCount }, () => next) }
}

/**
 * Finds the first matching predicate, and passes that predicate's index to the next step as the argument
 * `old`. The argument is free for this purpose, because only tables have old values.
 */
export function choose(tests: readonly Callback[]): Operator {
  return {
    type: 'branch',
    build: ({ at }, next) => [
      (key, value) =>
        next(
          key,
          value,
          tests.findIndex(test => holds(test(value, key, at))),
        ),
    ],
  }
}

/** Keeps the records for which `choose` picked the predicate at `index`. */
export function chosen(index: number): Operator {
  return {
    type: 'chosen',
    build: (_task, next) => [
      (key, value, found) => {
        if (found === index) next(key, value, null)
      },
    ],
  }
}

/**
 * Overrides for the timestamp, headers and partition of written records. By default, the timestamp and
 * headers come from the input record, and the key determines the partition.
 */
export interface SinkOptions<K, V> {
  /** The record's timestamp, in milliseconds since the epoch. */
  readonly timeOf?: (value: V, key: K, record: RecordInfo) => number
  /** Headers; by default, those of the input record. */
  readonly headersOf?: (value: V, key: K, record: RecordInfo) => readonly Header[]
  /** The partition number, from 0 to `partitionCount` − 1. */
  readonly partitionOf?: (value: V, key: K, partitionCount: number) => number
}

/** Writes to a topic, or to one chosen for each record. */
export function sink(
  topic: string | Callback,
  key: WriteFormat<unknown>,
  value: WriteFormat<unknown>,
  { timeOf, headersOf, partitionOf }: SinkOptions<unknown, unknown> = {},
  type = 'sink',
): Operator {
  return {
    type,
    build: (task, _next) => [
      (k, v) => {
        const name = typeof topic === 'string' ? topic : (topic(v, k, task.at) as string)
        try {
          const keyBytes = k === null ? null : key.serialize(k)
          const partitioning = partitionOf
            ? (count: number) => checkedPartition(partitionOf(v, k, count), count, name)
            : k === null
              ? null
              : (key.placedBy?.(k) ?? keyBytes)
          const valueBytes = v === null ? null : value.serialize(v)
          task.send(
            name,
            keyBytes,
            valueBytes,
            partitioning,
            timeOf?.(v, k, task.at),
            headersOf?.(v, k, task.at),
          )
        } catch (error) {
          throw new UnwritableError(name, error)
        }
      },
    ],
  }
}

function checkedPartition(partition: number, count: number, topic: string): number {
  if (Number.isInteger(partition) && partition >= 0 && partition < count) return partition
  throw new RangeError(
    `partitionOf returned ${partition} for '${topic}', which has partitions 0 to ${count - 1}`,
  )
}

/** Describes an internal topic as a source. */
export function internalSource(
  topic: string,
  key: Format<unknown>,
  value: Format<unknown>,
  partitions: number | null,
): SourceTopics {
  return { topics: [topic], key, value, internal: { partitions }, isGlobal: false }
}
