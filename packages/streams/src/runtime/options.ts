import type { SecureContextOptions } from 'node:tls'
import type { ClusterOptions } from '@vivarium/kafka-client'
import type { Duration } from '../duration.ts'
import type { RecordError } from '../record-error.ts'
import type { Risk } from './risks.ts'

export interface StartOptions extends ClusterOptions {
  /**
   * `exactly-once`, the default: results, state and offsets are committed together or not at all. It needs brokers with
   * transactions, and consumers of the results must read committed records. `at-least-once`: after a failure, some
   * records may be processed again.
   */
  guarantee?: 'at-least-once' | 'exactly-once'
  /**
   * Runs to the end of the input, as a batch job does. The application reads up to the offsets that its topics have at
   * the start, and no record is late meanwhile, in whatever order they are. It then emits the final results of all
   * windows and joins, commits, and resolves `done`. After a crash or `close`, the next start continues to the same end.
   *
   * It is refused beside instances without this option. Once it has emitted final results, a start on further input
   * needs a reset, or `tolerate: ['closed-windows']`.
   */
  untilEnd?: boolean
  /**
   * The folder for local state and the instance's identity, or `memory`. The default is a folder in the
   * system's temporary directory. An instance that restarts with the same folder takes over from its
   * predecessor immediately.
   */
  state?: 'memory' | { folder: string }
  /**
   * Maximum size of the instance's cache of deserialized store entries: 32 MiB by default. The memory that an
   * entry uses is estimated from its serialized size. With state on disk, up to the same amount again holds
   * committed changes that wait to be written, and filters of the stored keys.
   */
  maxCacheBytes?: number
  /**
   * Drops stream records whose timestamp is further than this ahead of the local clock. On a replay, where the
   * clock is no guide, a record that is further than this ahead of its partition closes no window unless the next
   * 100 records stay ahead too.
   */
  maxTimestampAhead?: Duration
  /**
   * Interval at which offsets and state are committed. By default, an instance commits as soon as it has caught up, and
   * on a backlog every 100ms, or every second if it makes asynchronous calls. With `at-least-once`, the default is 1s.
   */
  commitEvery?: Duration
  /** Number of standby replicas of each task's state, which let other instances take over immediately. */
  standbys?: number
  /**
   * This machine's rack, such as an availability zone. Standbys go to other racks, and records are fetched
   * from a replica in this rack if the brokers have a `replica.selector.class` (KIP-392).
   */
  rackId?: string
  /** Time after which other instances take over the tasks of a crashed one: 45s by default. */
  sessionTimeout?: Duration
  /**
   * Enables static membership (`group.instance.id`, KIP-345). An instance that restarts within the session
   * timeout then gets its tasks back immediately. In return, after an instance shuts down, its tasks are not
   * reassigned until the session timeout has passed.
   */
  instanceId?: string
  /** Replication factor of the topics that the application creates; by default, the brokers' setting. */
  replicationFactor?: number
  /**
   * How to handle records that cannot be deserialized or processed, or whose results cannot be written:
   * `stop` by default.
   */
  onError?: ErrorAction | ((error: RecordError) => ErrorAction)
  /** Conditions that would stop the application because they cause wrong results, and that should only cause a warning. */
  tolerate?: readonly Risk[]
  /** Starts an HTTP server for interactive queries, from other instances and from users. Off by default. */
  queries?: QueryOptions
  /**
   * Distributes the work over `count` threads. `module` is the URL of the module whose default export is the
   * application; inside that module, pass `import.meta.url`. If `onError` is a function, the same module must
   * export it.
   */
  workers?: { count: number; module: string }
  /** Called with events. Without it, warnings go to `logger`. */
  onEvent?: (event: StreamsEvent) => void
}

/** Access to the query servers of an application. */
export interface QueryClientOptions {
  /**
   * A secret that every request must carry, as `Authorization: Bearer TOKEN`. All instances must use the same
   * token.
   */
  token?: string
  /** `ca` verifies the certificates of the instances; by default, Node's trusted certificates do. */
  tls?: Pick<SecureContextOptions, 'ca'> & { servername?: string }
}

export interface ConnectOptions extends ClusterOptions {
  queries?: QueryClientOptions
}

export interface QueryOptions extends QueryClientOptions {
  /**
   * Address to listen on: 127.0.0.1 by default, which other machines cannot reach. `0.0.0.0` or `::` means
   * all interfaces.
   */
  host?: string
  /** By default, any free port. */
  port?: number
  /**
   * Name or address at which other instances and programs reach this instance. The default is `host`. If
   * `host` is a wildcard, the default is the local address through which this machine reaches the brokers.
   */
  advertisedHost?: string
  /** By default, the port that it listens on. */
  advertisedPort?: number
  /** Serves HTTPS. The certificate must be valid for the advertised host, or for `servername`. */
  tls?: SecureContextOptions & { servername?: string }
  /**
   * Origins that may read the responses (CORS), such as `https://shop.example`, or `*` for all. By default,
   * none.
   */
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
  untilEnd: true,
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
  tolerate: true,
  queries: true,
  workers: true,
  onEvent: true,
}

/**
 * `deadLetters` names a dead letter topic, which receives the original records with the error in their
 * headers. `start` creates the topic if it is missing, except when the name is returned by an `onError`
 * function.
 */
export type ErrorAction = 'stop' | 'skip' | { deadLetters: string }

export type StreamsEvent =
  | { readonly type: 'assigned'; readonly active: readonly string[]; readonly standby: readonly string[] }
  | { readonly type: 'restored'; readonly task: string; readonly records: number; readonly ms: number }
  | { readonly type: 'record-failed'; readonly error: Error }
  | {
      readonly type: 'retrying'
      readonly error: Error
      /** Set if the instance goes back to its last commit: how often it has done so without any progress. */
      readonly rollbacks?: number
    }
  | {
      /** Only with `untilEnd`. The numbers cover all instances, and count offsets of the input topics. */
      readonly type: 'progress'
      readonly read: number
      readonly total: number
      /** `finishing`: the input is read, and its records pass the repartitions, or windows are being closed. */
      readonly phase: 'reading' | 'finishing' | 'done'
    }
  | { readonly type: 'warning'; readonly message: string }
