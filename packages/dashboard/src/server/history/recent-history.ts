import type { AlertRecord, BrokersRecord, LogRecord, MetricsRecord } from '@vivarium/monitor'
import { entryOf, LogKinds } from './log-kinds.ts'
import { NotableLogs } from './notable-logs.ts'

/** These limits keep about three hours of history for a small cluster. */
const maxServerSamples = 6_000
const maxBrokerSamples = 1_800
const maxTransitions = 2_000
/**
 * The metrics that charts and events need. The hundreds of other metrics in a sample are dropped to save
 * memory.
 */
const keptValues = [
  ...['uptime', 'packets_received', 'num_alive_connections'],
  ...['cnt_latency', 'sum_latency', 'cnt_fsynctime', 'sum_fsynctime'],
]
/** Per-topic traffic takes a lot of memory, so only this many of the newest samples keep it. */
const maxWithTraffic = 150

/**
 * The monitor's latest records in memory, oldest first. Reading them costs the cluster nothing, and works
 * while Kafka is down.
 */
export class RecentHistory {
  readonly logs = new LogKinds()
  readonly servers: MetricsRecord[] = []
  readonly brokers: BrokersRecord[] = []
  readonly transitions: AlertRecord[] = []
  readonly notableLogs = new NotableLogs()
  /** The time since which this history has been receiving log entries. */
  readonly startedMs: number
  /** The time since which `transitions` is complete. */
  transitionsSinceMs: number = Number.POSITIVE_INFINITY

  constructor(startedMs: number = Date.now()) {
    this.startedMs = startedMs
  }

  addLog(record: LogRecord): void {
    const entry = entryOf(record)
    this.logs.keep(entry)
    this.notableLogs.add(entry)
  }

  addServer(record: MetricsRecord): void {
    const values = Object.entries(record.values).filter(([name]) => keptValues.includes(name))
    append(this.servers, { ...record, values: Object.fromEntries(values) }, maxServerSamples)
  }

  addBrokers(record: BrokersRecord): void {
    append(this.brokers, record, maxBrokerSamples)
    const at = this.brokers.length - maxWithTraffic
    if (at < 0) return
    const { traffic: _, ...rest } = this.brokers[at]!
    this.brokers[at] = rest
  }

  /** The newest broker samples, which still include per-topic traffic. */
  get brokersWithTraffic(): BrokersRecord[] {
    return this.brokers.slice(1 - maxWithTraffic)
  }

  addTransition(alert: AlertRecord): void {
    if (this.transitions.length === 0) this.transitionsSinceMs = alert.ts
    for (const { ts } of append(this.transitions, alert, maxTransitions))
      this.transitionsSinceMs = Math.max(this.transitionsSinceMs, ts + 1)
  }
}

/** Appends an item to a bounded list, and returns the old items that were dropped to make room. */
function append<T>(list: T[], item: T, max: number): T[] {
  list.push(item)
  return list.length > max * 1.1 ? list.splice(0, list.length - max) : []
}
