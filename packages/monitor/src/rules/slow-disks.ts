/** Follows the disks whose fsyncs are so slow that they explain queues and latency by themselves. */
import type { MetricsRecord } from '../records.ts'
import type { Dictionary } from './dictionary.ts'

export const verySlowFsyncMs = 100

/** Consecutive scrapes of one server, in each of which the fsyncs were very slow. */
export interface SlowRun {
  firstMs: number
  lastMs: number
  /** The mean of the latest scrape, which earlier fast fsyncs do not dilute. */
  meanMs: number
}

/** A run has ended if no further fsync has confirmed it for this long. */
const unconfirmedMs = 60_000

export function followFsyncs(
  runs: Dictionary<SlowRun>,
  { server, ts, values }: MetricsRecord,
  before: MetricsRecord | undefined,
): void {
  const rise = (name: string) => (values[name] ?? Number.NaN) - (before?.values[name] ?? Number.NaN)
  const count = rise('cnt_fsynctime')
  const meanMs = rise('sum_fsynctime') / count
  const run = runs[server]
  if (count > 0 && meanMs >= verySlowFsyncMs)
    runs[server] = { firstMs: run?.firstMs ?? ts, lastMs: ts, meanMs }
  else if (run !== undefined && (count !== 0 || ts - run.lastMs > unconfirmedMs)) delete runs[server]
}
