import type { Header } from '@vivarium/kafka-client'
import type { CallHost } from './calls/calls.ts'
import type { Node, Partitioning, View } from './step.ts'

/** Services that a task needs from its host. */
export interface TaskHost extends CallHost {
  readonly wallClockMs: number
  /** The real time, if `wallClockMs` is virtual and says nothing about which timestamps are plausible. */
  readonly realTimeMs?: number
  readonly isStrict: boolean
  /** Size of each store's cache of deserialized entries. */
  readonly maxCacheBytes: number
  /** Size of each store's filter of keys. Without it, stores have no filter. */
  readonly maxFilterBytes?: number
  /** Stream records further than this in the future are dropped. */
  readonly maxAheadMs: number
  /** `message` continues a sentence whose subject is the task. */
  warn(message: string): void
  send(
    topic: string,
    partitioning: Partitioning,
    key: Uint8Array | null,
    value: Uint8Array | null,
    timestampMs: number,
    headers: readonly Header[],
  ): void
  /** Looks up a table that does not belong to this task. */
  globalView(node: Node): View
}
