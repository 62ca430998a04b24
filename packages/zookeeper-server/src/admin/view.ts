import type { ClientConnection } from '../clients/connection.ts'
import type { Peer } from '../members/configuration.ts'
import type { Summary } from '../stats.ts'
import type { Watches } from '../tree/watches.ts'

/** A server's state for operators. */
export interface AdminView {
  isServing(): boolean
  environment(): [string, string][]
  summary(): {
    latency: Summary
    received: number
    sent: number
    connections: number
    outstanding: number
    zxid: bigint
    mode: string
    nodeCount: number
    proposalSizes: { last: number; min: number; max: number }
  }
  /** Keys of `mntr` without `zk_`, in order. */
  monitor(): [string, string | number][]
  /** The same numbers in Prometheus' text format. `only` names the metrics to write; null: all. */
  metricsText(only: ReadonlySet<string> | null): Iterable<string>
  /** The members of the ensemble; empty for a standalone server. */
  members(): readonly Peer[]
  /** null while there is no leader, and for a standalone server. */
  leader(): { id: bigint; host: string; isThis: boolean } | null
  lastSnapshot(): Promise<{ zxid: bigint; wallMs: number } | null>
  configuration(): Promise<[string, string | number][]>
  /** The server lines after `conf`; empty for a standalone server. */
  membership(): string
  connections(): readonly ClientConnection[]
  watches(): Watches
  sessions(): {
    /** Session ids by expiry time, in epoch milliseconds; null on learners, which do not expire sessions. */
    expiring: Map<number, bigint[]> | null
    sessions: ReadonlyMap<bigint, number>
    ephemerals: ReadonlyMap<bigint, ReadonlySet<string>>
    connections: readonly ClientConnection[]
  }
  dataSizes(): Promise<{ data: number; log: number }>
  resetStats(): void
}
