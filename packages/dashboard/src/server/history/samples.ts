import type { BrokersRecord, MetricsRecord } from '@vivarium/monitor'
import type { Sample, ThroughputSample } from '../../api/live.ts'

/**
 * Converts a server's metrics to a chart sample. Rates are computed from the increase of the counters since
 * `before`. A restart resets the counters to zero, so the first sample after a restart has no rates.
 */
export function sampleOf(record: MetricsRecord, before: MetricsRecord | null): Sample {
  const { ts, server, role, values } = record
  const rise = (name: string): number | null => {
    const now = values[name]
    const then = before?.values[name]
    return now === undefined || then === undefined || now < then ? null : now - then
  }
  const seconds = before === null ? 0 : (ts - before.ts) / 1000
  const received = rise('packets_received')
  const meanOf = (name: string): number | null => {
    const count = rise(`cnt_${name}`)
    const sum = rise(`sum_${name}`)
    return count === null || sum === null || count === 0 ? null : sum / count
  }
  return {
    ts,
    server,
    role,
    latencyMs: meanOf('latency'),
    ...fsyncField(meanOf('fsynctime')),
    requestsPerSecond: received === null ? null : received / seconds,
    connections: values.num_alive_connections ?? null,
  }
}

/** Returns null if the rate is unknown, because the samples have different counters. */
export function throughputOf(record: BrokersRecord, before: BrokersRecord): ThroughputSample | null {
  if (!haveSameCounters(record, before)) return null
  const written = Math.max(0, record.written - before.written)
  return { ts: record.ts, recordsPerSecond: (written * 1000) / (record.ts - before.ts) }
}

/** Whether the counters of written records can be compared. A monitor begins new ones when it starts. */
export function haveSameCounters(record?: BrokersRecord, before?: BrokersRecord): boolean {
  return record?.writtenSinceMs === before?.writtenSinceMs
}

/**
 * Downsamples each server's samples to one mean per `stepMs`. A role change starts a new sample, so that
 * every role change stays visible.
 */
export function thinned(samples: readonly Sample[], stepMs: number): Sample[] {
  const runs: Sample[][] = []
  const lastOf = new Map<string, Sample[]>()
  const stepOf = ({ ts }: Sample) => Math.floor(ts / stepMs)
  for (const sample of samples) {
    const run = lastOf.get(sample.server)
    if (run !== undefined && run[0]!.role === sample.role && stepOf(run[0]!) === stepOf(sample))
      run.push(sample)
    else {
      const next = [sample]
      runs.push(next)
      lastOf.set(sample.server, next)
    }
  }
  return runs.map(run => ({
    ...run[0]!,
    latencyMs: mean(run.map(({ latencyMs }) => latencyMs)),
    ...fsyncField(mean(run.map(({ fsyncMs }) => fsyncMs ?? null))),
    requestsPerSecond: mean(run.map(({ requestsPerSecond }) => requestsPerSecond)),
    connections: run.at(-1)!.connections,
  }))
}

function fsyncField(fsyncMs: number | null): Pick<Sample, 'fsyncMs'> {
  return fsyncMs === null ? {} : { fsyncMs }
}

/** null if no value is known. */
function mean(values: readonly (number | null)[]): number | null {
  const known = values.filter(value => value !== null)
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length
}
