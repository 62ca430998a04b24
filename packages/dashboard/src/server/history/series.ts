import type { BrokerStatus, BrokersRecord } from '@vivarium/monitor'
import type { BrokerSeries, BusyTopic, ClusterSeries, TopicSeries } from '../../api/metrics.ts'
import { isGap } from './chart-points.ts'
import { haveSameCounters } from './samples.ts'

// Turns the monitor's samples of the brokers, oldest first, into the lines of charts. Pure.

type Sampled = BrokersRecord & Required<Pick<BrokersRecord, 'traffic'>>
type TopicCounters = Sampled['traffic']['topics'][number]

const shownBusiest = 5

/** `stepMs`: the usual time between the samples. */
export function clusterSeries(
  samples: readonly BrokersRecord[],
  stepMs: number,
  isOpen: (topic: string) => boolean,
): ClusterSeries {
  const steps = stepsOf(samples, stepMs)
  const ids = new Set(samples.flatMap(({ brokers = [] }) => brokers.map(({ id }) => id)))
  const availability = availabilityIn(steps)
  return {
    ...(availability && { availability }),
    times: steps.map(({ ts }) => ts),
    values: {
      recordsIn: steps.map(({ now, before, seconds }) =>
        haveSameCounters(now, before) ? rate(now?.written, before?.written, seconds) : null,
      ),
      lag: steps.map(({ now }) => now?.lag ?? null),
      unknownLag: steps.map(({ now }) => (now?.lag === undefined ? null : (now.unknownLag ?? 0))),
      offline: steps.map(({ now }) => now?.offline?.count ?? null),
      underReplicated: steps.map(({ now }) => now?.underReplicated?.count ?? null),
    },
    brokers: [...ids].sort((a, b) => a - b).map(id => ({ id, values: brokerValues(steps, id) })),
    busiest: busiestIn(samples)
      .filter(({ topic }) => isOpen(topic))
      .slice(0, shownBusiest),
  }
}

interface Step {
  ts: number
  /** Both are missing in a gap. */
  now?: BrokersRecord
  before?: BrokersRecord
  seconds: number
}

function stepsOf(samples: readonly BrokersRecord[], stepMs: number): Step[] {
  const steps: Step[] = []
  let before: BrokersRecord | undefined
  for (const now of samples) {
    const spanMs = now.ts - (before?.ts ?? now.ts)
    // Skip a sample that is less than a second newer than the previous sample. Such samples occur because the
    // monitor publishes an extra sample whenever something changes, and because the monitor's clock can be
    // set back.
    if (before !== undefined && spanMs < 1_000) continue
    if (isGap(spanMs, stepMs)) steps.push({ ts: now.ts - 1, seconds: 0 })
    else if (before !== undefined) steps.push({ ts: now.ts, now, before, seconds: spanMs / 1000 })
    before = now
  }
  return steps
}

function availabilityIn(steps: readonly Step[]): ClusterSeries['availability'] {
  const total = { checks: 0, failures: 0 }
  const values = steps.map(({ now, before }) => {
    if (now?.canary === undefined || before?.canary === undefined) return null
    const checks = now.canary.checks - before.canary.checks
    const failures = now.canary.failures - before.canary.failures
    // Skip this interval if it has no checks, or if a restart of the monitor has reset the counters.
    if (checks <= 0 || failures < 0 || failures > checks) return null
    total.checks += checks
    total.failures += failures
    return 1 - failures / checks
  })
  return total.checks === 0 ? undefined : { overall: 1 - total.failures / total.checks, values }
}

function brokerValues(steps: readonly Step[], id: number): BrokerSeries['values'] {
  const statusIn = (record?: BrokersRecord) =>
    record?.brokers?.find(broker => broker.id === id && broker.isUp)
  const gauge = (read: (status: BrokerStatus) => number | null | undefined) =>
    steps.map(({ now }) => {
      const status = statusIn(now)
      return status === undefined ? null : (read(status) ?? null)
    })
  const counter = (name: 'recordsIn' | 'bytesIn' | 'bytesOut') =>
    steps.map(({ now, before, seconds }) =>
      rate(statusIn(now)?.counters?.[name], statusIn(before)?.counters?.[name], seconds),
    )
  return {
    recordsIn: counter('recordsIn').map((exact, at) => {
      const { now, before, seconds } = steps[at]!
      if (exact !== null || !haveSameCounters(now, before)) return exact
      return rate(statusIn(now)?.written, statusIn(before)?.written, seconds)
    }),
    bytesIn: counter('bytesIn'),
    bytesOut: counter('bytesOut'),
    sizeBytes: gauge(({ sizeBytes }) => sizeBytes),
    produceMs: gauge(({ produceMs }) => produceMs),
    fetchMs: gauge(({ fetchMs }) => fetchMs),
    canaryMs: gauge(({ canaryMs }) => canaryMs),
  }
}

/** A counter falls when its process restarts, and the rate of that step is unknown. */
function rate(now: number | undefined, before: number | undefined, seconds: number): number | null {
  return now === undefined || before === undefined || now < before ? null : (now - before) / seconds
}

export function topicSeries(samples: readonly BrokersRecord[], topic: string): TopicSeries {
  const values: TopicSeries['values'] = {
    recordsIn: [],
    bytesIn: [],
    bytesOut: [],
    sizeBytes: [],
    produceMs: [],
  }
  const times: number[] = []
  const find = ({ traffic }: Sampled) => traffic.topics.find(entry => entry.topic === topic)
  let sizeBytes: number | null = null
  let hasTraffic = false
  for (const [before, now] of pairsOf(samples)) {
    const [earlier, counters] = [find(before), find(now)]
    // If a sample has omitted topics because of its size limit, a missing topic may still have had traffic.
    const isKnown =
      isSameRun(before, now) &&
      (earlier !== undefined || before.traffic.omitted === 0) &&
      (counters !== undefined || now.traffic.omitted === 0)
    const rise = riseOf(earlier, counters)
    const perSecond = (value: number, isMeasured = true) =>
      isKnown && isMeasured ? (value * 1000) / (now.ts - before.ts) : null
    const hasBytes = before.traffic.hasBytes && now.traffic.hasBytes
    sizeBytes =
      counters === undefined ? (isKnown ? (earlier?.sizeBytes ?? sizeBytes) : null) : counters.sizeBytes
    if (counters !== undefined || now.traffic.omitted > 0) hasTraffic = true
    times.push(now.ts)
    values.recordsIn.push(perSecond(rise.records))
    values.bytesIn.push(perSecond(rise.bytesIn, hasBytes))
    values.bytesOut.push(perSecond(rise.bytesOut, hasBytes))
    values.sizeBytes.push(sizeBytes)
    values.produceMs.push(
      isKnown && rise.batches > 0 ? (rise.acknowledgeSeconds * 1000) / rise.batches : null,
    )
  }
  return { times, values, hasTraffic }
}

/** Records per second of each topic between the last two samples; null if there are none. */
export function recentRates(samples: readonly BrokersRecord[]): (topic: string) => number | null {
  const last = pairsOf(samples).at(-1)
  if (last === undefined || !isSameRun(...last)) return () => null
  const rates = new Map(busiestIn(last).map(({ topic, recordsPerSecond }) => [topic, recordsPerSecond]))
  return topic => rates.get(topic) ?? (last[1].traffic.omitted === 0 ? 0 : null)
}

/** The mean rates of all topics that got records, the highest first. */
function busiestIn(samples: readonly BrokersRecord[]): BusyTopic[] {
  const sums = new Map<string, { records: number; bytes: number }>()
  const pairs = pairsOf(samples).filter(pair => isSameRun(...pair))
  const seconds = pairs.reduce((sum, [before, now]) => sum + now.ts - before.ts, 0) / 1000
  const hasBytes = pairs.some(([, now]) => now.traffic.hasBytes)
  for (const [before, now] of pairs) {
    const earlier = new Map(before.traffic.topics.map(counters => [counters.topic, counters]))
    for (const counters of now.traffic.topics) {
      if (!earlier.has(counters.topic) && before.traffic.omitted > 0) continue
      const { records, bytesIn } = riseOf(earlier.get(counters.topic), counters)
      const sum = sums.get(counters.topic) ?? { records: 0, bytes: 0 }
      if (records > 0)
        sums.set(counters.topic, { records: sum.records + records, bytes: sum.bytes + bytesIn })
    }
  }
  return Array.from(sums, ([topic, { records, bytes }]) => ({
    topic,
    recordsPerSecond: records / seconds,
    bytesPerSecond: hasBytes ? bytes / seconds : null,
  })).sort((a, b) => b.recordsPerSecond - a.recordsPerSecond)
}

/** Pairs each sample that has per-topic traffic with the previous such sample. */
function pairsOf(samples: readonly BrokersRecord[]): [Sampled, Sampled][] {
  const pairs: [Sampled, Sampled][] = []
  let before: Sampled | undefined
  for (const now of samples.filter((record): record is Sampled => record.traffic !== undefined)) {
    if (before !== undefined && now.ts <= before.ts) continue
    if (before !== undefined) pairs.push([before, now])
    before = now
  }
  return pairs
}

function isSameRun(before: Sampled, now: Sampled): boolean {
  return before.traffic.sinceMs === now.traffic.sinceMs
}

const idle = { records: 0, bytesIn: 0, bytesOut: 0, batches: 0, acknowledgeSeconds: 0 }
const counterNames = Object.keys(idle) as (keyof typeof idle)[]

/**
 * Returns the increase of a topic's counters between two samples. The counters restart from zero whenever the
 * topic drops out of the samples and reappears. That can also happen between `before` and `now`, so a counter
 * that has decreased is treated as restarted.
 */
function riseOf(before: TopicCounters | undefined, now: TopicCounters | undefined): typeof idle {
  if (now === undefined) return idle
  if (before === undefined || counterNames.some(name => now[name] < before[name])) return now
  const rise = { ...idle }
  for (const name of counterNames) rise[name] = now[name] - before[name]
  return rise
}
