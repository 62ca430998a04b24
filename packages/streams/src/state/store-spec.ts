import type { AnyTimeOf } from '../event-time.ts'
import type { Format } from '../formats.ts'

/** @internal The facts about a store's entries that its formats do not show. */
export interface Contents {
  /** Such as `rows` or `tumbling windows of 60000 ms`. Entries with another layout are useless. */
  readonly layout?: string
  /** The name of the ready-made statistic, or the fields of a summary. Missing for the user's own functions. */
  readonly statistic?: StatisticName | undefined
  /** For the records of a join: whether the store knows which of them have had a match. */
  readonly knowsMatches?: boolean
  /** For waiting records: whether they wait only after a start, so that the store empties by itself. */
  readonly isOnlyAtStart?: boolean
  /** Whether the rows are the plain records of a topic, without history or expiry. */
  readonly isTopicTable?: boolean
}

/** @internal */
export type StatisticName = string | { readonly [field: string]: StatisticName | null }

/** Describes a state store of an application. */
export interface StoreSpec {
  readonly name: string
  /**
   * `key-value`: the latest value of each key. `window`: aggregates by window and key. `series`: sliding
   * windows, and records buffered for a join, by key and time. `session`: sessions by key.
   */
  readonly kind: 'key-value' | 'window' | 'series' | 'session'
  readonly key: Format<unknown>
  readonly value: Format<unknown>
  /** Time for which entries are kept; Infinity for tables. */
  readonly retentionMs: number
  /**
   * For windows that may have the extended grace period, the longest time for which they are kept.
   *
   * @internal
   */
  readonly extendedRetentionMs?: number
  /** Distance between the starts of two windows, for tumbling and hopping windows. */
  readonly advanceMs?: number
  readonly sizeMs?: number
  /** Topic that holds every change: a separate topic, or the one from which a global table is read. */
  readonly changelog: string
  readonly isSourceTopic: boolean
  /**
   * For a table that is read from a topic: the same store, with that topic in place of its changelog.
   * `runtime/topic-tables.ts` explains when it is used.
   *
   * @internal
   */
  readonly source?: StoreSpec
  /** The timestamp extractor for a source topic's records. */
  readonly timeOf?: AnyTimeOf | undefined
  /**
   * The format of a source topic's keys, if it may convert them.
   *
   * @internal
   */
  readonly convertingKey?: Format<unknown> | undefined
  /**
   * Turns a stored value into the result that queries return, if the two differ.
   *
   * @internal
   */
  readonly resultOf?: ((stored: unknown) => unknown) | undefined
  /**
   * Whether the store only keeps records in order. Instances need not agree on such stores, and queries do not
   * see them.
   *
   * @internal
   */
  readonly isAuxiliary?: boolean
  /**
   * Whether a series is ordered by key instead of by time. Reading a key then costs the same, however long a period
   * the store covers.
   *
   * @internal
   */
  readonly isOrderedByKey?: boolean
  /**
   * The meaning of the entries, so that a later deployment can tell whether it may use them.
   *
   * @internal
   */
  readonly contents?: Contents
}
