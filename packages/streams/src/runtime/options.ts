import type { ClusterOptions } from '@vivarium/kafka-client'
import type { Duration } from '../duration.ts'
import type { RecordError } from '../record-error.ts'

export interface StartOptions extends ClusterOptions {
  /**
   * `at-least-once`: after a failure some records may be processed again. `exactly-once`: results, state and offsets are
   * committed together or not at all; consumers must read committed records only. Needs brokers with transactions.
   */
  guarantee?: 'at-least-once' | 'exactly-once'
  /** Folder for local state, or `memory`. By default, a folder for temporary files. */
  state?: 'memory' | { folder: string }
  /** Interval at which offsets and state are committed: 1s, or 100ms with exactly once. */
  commitEvery?: Duration
  /** Number of copies of each state that other instances keep up to date, so that they can take over at once. */
  standbys?: number
  /**
   * This machine's rack, such as an availability zone. Standbys go to other racks, and records come from a replica in this one, if the
   * brokers have a `replica.selector.class` (KIP-392).
   */
  rackId?: string
  /** Time after which other instances take over the tasks of a crashed one: 45s by default. */
  sessionTimeout?: Duration
  /**
   * A lasting name for this instance. One that restarts within the session timeout then gets its tasks back at once, but others
   * also wait that long when it is stopped (KIP-345).
   */
  instanceId?: string
  /** Copies of the topics that the application creates; by default, the brokers' setting. */
  replicationFactor?: number
  /** The treatment of records that cannot be read or processed, or whose results cannot be written: `stop` by default. */
  onError?: ErrorAction | ((error: RecordError) => ErrorAction)
  /** Address at which this instance answers queries, from other instances and over HTTP. By default, it answers none. */
  queries?: { host?: string; port?: number }
  /**
   * Distributes the work over `count` threads. `module` is the URL of the module whose default export is the application:
   * `import.meta.url` where it is described. A function for `onError` must be an export of it, too.
   */
  workers?: { count: number; module: string }
  /** Called with events, for logs. */
  onEvent?: (event: StreamsEvent) => void
}

/** `deadLetters` is the name of a topic that gets the unchanged records, with the reason in headers. Unless a function returns it, the start creates it if it is missing. */
export type ErrorAction = 'stop' | 'skip' | { deadLetters: string }

export type StreamsEvent =
  | { readonly type: 'assigned'; readonly active: readonly string[]; readonly standby: readonly string[] }
  | { readonly type: 'restored'; readonly task: string; readonly records: number; readonly ms: number }
  | { readonly type: 'record-failed'; readonly error: Error }
  | { readonly type: 'retrying'; readonly error: Error }
  | { readonly type: 'warning'; readonly message: string }
