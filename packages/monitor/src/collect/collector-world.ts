import type { MonitorWorld } from '../world.ts'
import type { LogSources } from './log-sources.ts'

export interface CollectorWorld extends MonitorWorld {
  logs: LogSources
  /**
   * Returns monotonic time, excluding periods in which the monitor was suspended. This clock measures how
   * long groups and topics have been stalled.
   */
  awakeMs?: (() => number) | undefined
}
