import type { Health } from '@vivarium/kafka-client'
import type { Table } from '../dsl/table.ts'
import type { RemoteTable } from '../queries/remote.ts'

/** Tasks of this process, by state. */
export interface TaskStatus {
  readonly running: readonly string[]
  readonly restoring: readonly string[]
  readonly standby: readonly string[]
}

/** A running application. */
export interface Running extends AsyncDisposable {
  /**
   * Resolves when the application has been closed, or with `untilEnd` has committed its last results. Rejects if the
   * application cannot continue. If you do not handle the rejection, it crashes the process.
   */
  readonly done: Promise<void>
  readonly status: TaskStatus
  /**
   * Whether the application is alive and ready, for the probes of an orchestrator. It is alive until it stops, also
   * during retries, pauses and restores. It is ready once it has restored its first tasks, and stays so during
   * rebalances and outages of the brokers.
   */
  readonly health: Health
  /** Address of this process's query server; null without `queries`. */
  readonly address: string | null
  /**
   * Returns a handle that queries a table across all instances. Every instance must have been started with
   * the `queries` option.
   *
   * @throws {TypeError} If the table is not materialized.
   * @example const total = await running.table(totals).get('anna')
   */
  table<K, V>(table: Table<K, V>): RemoteTable<K, V>
  /** Stops processing in this process until `resume` is called. It keeps its tasks and their state. */
  pause(): void
  resume(): void
  /** Shuts down gracefully: commits finished work and lets other instances take over. */
  close(): Promise<void>
}
