import type { SecureContextOptions } from 'node:tls'
import type { ClusterOptions } from '@vivarium/kafka-client'
import type { Duration } from '../duration.ts'
import type { RecordError } from '../record-error.ts'

export interface StartOptions extends ClusterOptions {
  /**
   * `at-least-once`: after a failure some records may be processed again. `exactly-once`: results, state and offsets are
   * committed together or not at all; consumers must read committed records only. Needs brokers with transactions.
   */
  guarantee?: 'at-least-once' | 'exactly-once'
  /**
   * Folder for local state and the instance's identity, or `memory`. By default, a folder for temporary files. An instance that
   * restarts with the same folder takes over from its predecessor at once.
   */
  state?: 'memory' | { folder: string }
  /** Memory in which the stores of an instance cache entries as objects, estimated from their stored size: 32 MiB by default. */
  maxCacheBytes?: number
  /**
   * Drops records of streams whose time is further ahead of this machine's clock. Without a limit, one such record closes all windows
   * up to its time.
   */
  maxTimestampAhead?: Duration
  /** Interval at which offsets and state are committed: 1s, or 100ms with exactly once. */
  commitEvery?: Duration
  /** Number of standby replicas of each task's state, which let other instances take over at once. */
  standbys?: number
  /**
   * This machine's rack, such as an availability zone. Standbys go to other racks, and records come from a replica in this one, if the
   * brokers have a `replica.selector.class` (KIP-392).
   */
  rackId?: string
  /** Time after which other instances take over the tasks of a crashed one: 45s by default. */
  sessionTimeout?: Duration
  /**
   * A stable name for this instance. One that restarts within the session timeout then gets its tasks back at once, but others
   * also wait that long when it is stopped (KIP-345).
   */
  instanceId?: string
  /** Replication factor of the topics that the application creates; by default, the brokers' setting. */
  replicationFactor?: number
  /** The treatment of records that cannot be read or processed, or whose results cannot be written: `stop` by default. */
  onError?: ErrorAction | ((error: RecordError) => ErrorAction)
  /** The server with which this instance answers queries, from other instances and over HTTP. By default, there is none. */
  queries?: QueryOptions
  /**
   * Distributes the work over `count` threads. `module` is the URL of the module whose default export is the application:
   * `import.meta.url` where it is described. A function for `onError` must be an export of it, too.
   */
  workers?: { count: number; module: string }
  /** Called with events. Without it, warnings go to `logger`. */
  onEvent?: (event: StreamsEvent) => void
}

/** Access to the query servers of an application. */
export interface QueryClientOptions {
  /** A secret that every request must carry, as `Authorization: Bearer TOKEN`. All instances have the same one. */
  token?: string
  /** `ca` verifies the certificates of the instances; by default, Node's trusted certificates do. */
  tls?: Pick<SecureContextOptions, 'ca'> & { servername?: string }
}

export interface ConnectOptions extends ClusterOptions {
  queries?: QueryClientOptions
}

export interface QueryOptions extends QueryClientOptions {
  /** Address to listen on: 127.0.0.1 by default, which other machines cannot reach. `0.0.0.0` or `::` stands for all. */
  host?: string
  /** By default, any free one. */
  port?: number
  /**
   * Name or address under which others reach this instance. By default `host`; if that stands for all addresses, the one through which
   * this machine reaches the brokers.
   */
  advertisedHost?: string
  /** By default, the port that it listens on. */
  advertisedPort?: number
  /** Serves HTTPS. The certificate must be valid for the advertised host, or for `servername`. */
  tls?: SecureContextOptions & { servername?: string }
  /** Web pages that may read the answers, such as `https://shop.example`, or `*` for all. By default, none. */
  allowedOrigins?: readonly string[]
}

/** Returns the options that are meant for the client, which reports those that it does not know. */
export function clusterOptionsOf(options: StartOptions): ClusterOptions {
  return Object.fromEntries(
    Object.entries(options).filter(([name]) => !Object.hasOwn(ownOptions, name)),
  ) as unknown as ClusterOptions
}

const ownOptions: Record<Exclude<keyof StartOptions, keyof ClusterOptions>, true> = {
  guarantee: true,
  state: true,
  maxCacheBytes: true,
  maxTimestampAhead: true,
  commitEvery: true,
  standbys: true,
  rackId: true,
  sessionTimeout: true,
  instanceId: true,
  replicationFactor: true,
  onError: true,
  queries: true,
  workers: true,
  onEvent: true,
}

/** `deadLetters` is the name of a topic that gets the unchanged records, with the reason in headers. Unless a function returns it, the start creates it if it is missing. */
export type ErrorAction = 'stop' | 'skip' | { deadLetters: string }

export type StreamsEvent =
  | { readonly type: 'assigned'; readonly active: readonly string[]; readonly standby: readonly string[] }
  | { readonly type: 'restored'; readonly task: string; readonly records: number; readonly ms: number }
  | { readonly type: 'record-failed'; readonly error: Error }
  | { readonly type: 'retrying'; readonly error: Error }
  | { readonly type: 'warning'; readonly message: string }
