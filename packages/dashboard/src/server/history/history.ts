/**
 * Answers questions about a time range, from memory wherever possible.
 *
 * The dashboard follows the monitor's topics all the time, so the last few hours are in memory. If a range
 * begins earlier, only its older part is read from the topics. That part no longer changes, so it is read
 * once and cached. An open page therefore adds no load to a cluster that is in trouble, and keeps working
 * while Kafka is down.
 *
 *     from                  start of memory                  to
 *       |---- topics, cached ----|---------- memory ----------|
 */
import type { AlertRecord, BrokersRecord, MetricsRecord } from '@vivarium/monitor'
import type { Clock } from '@vivarium/platform'
import { within } from '@vivarium/platform/internal/base'
import type { ClusterEvent, PastCharts, PastGroup, TimeRange } from '../../api/history.ts'
import { everybody, type User } from '../users/user.ts'
import { visibleTo, withVisibleChanges } from '../users/visible-names.ts'
import { isAnnounced } from './alert-changes.ts'
import { stepOf } from './chart-points.ts'
import { alertEvents, brokerEvents, serverEvents } from './events.ts'
import { type LogFilter, LogKinds, type Remembered } from './log-kinds.ts'
import { NotableLogs } from './notable-logs.ts'
import { ReadCache } from './read-cache.ts'
import type { RecentHistory } from './recent-history.ts'
import { sampleOf, throughputOf } from './samples.ts'
import type { StoredHistory } from './stored-history.ts'

/**
 * The timeout for reading from an impaired Kafka cluster when part of the requested history is available in
 * memory.
 */
const impairedTimeoutMs = 1_500
/** The interval of the samples in memory. */
const recentStepMs = 6_000
/** If two samples in memory are further apart than this, the topics may contain samples that fill the gap. */
const gapMs = 120_000
const minSteps = 4
const rememberedIncidents = 20
const minuteMs = 60_000
const hourMs = 3_600_000

interface SampleSource<T> {
  recent: readonly T[]
  read(range: TimeRange, stepMs: number): Promise<T[]>
  /** Given all samples in the time interval of one chart point, returns the samples to plot. */
  pick(samples: T[]): T[]
}

interface Samples<T> {
  stepMs: number
  samples: T[]
}

export class History {
  readonly #clock: Clock
  readonly #stored: StoredHistory
  readonly #recent: RecentHistory
  readonly #isKafkaImpaired: () => boolean
  readonly #olderTransitions = new ReadCache<AlertRecord[]>(rememberedIncidents)
  readonly #olderNotableLogs = new ReadCache<Remembered[]>(rememberedIncidents)

  constructor(
    clock: Clock,
    stored: StoredHistory,
    recent: RecentHistory,
    isKafkaImpaired: () => boolean = () => false,
  ) {
    this.#clock = clock
    this.#stored = stored
    this.#recent = recent
    this.#isKafkaImpaired = isKafkaImpaired
  }

  /**
   * Returns the log entries in a time range, or the newest entries if `to` is 0. Of a range with many entries, only
   * those that match the filter may be returned.
   */
  async logs(query: TimeRange & LogFilter): Promise<LogKinds> {
    const { logs, startedMs } = this.#recent
    if (query.to === 0) return logs
    const inMemory = logs.between(query)
    const memorySinceMs = Math.max(startedMs, logs.droppedUntilMs)
    if (query.from >= memorySinceMs) return new LogKinds(inMemory)
    const older = { from: roundedDown(query.from, 10 * minuteMs), to: Math.min(query.to, memorySinceMs) }
    const stored = await this.#unlessDown(this.#stored.searchLogs(older, query), query)
    const gaps = Object.entries(stored?.gaps ?? { unsearchedUntilMs: older.to })
    return new LogKinds(
      [...(stored?.between(query) ?? []), ...inMemory],
      Object.fromEntries(gaps.filter(([, untilMs]) => untilMs >= query.from)),
    )
  }

  /**
   * Returns the log entries that may explain an incident that began at `startsAt`, oldest first. Some may
   * precede the range.
   */
  async notableLogs(range: TimeRange, startsAt: number): Promise<Remembered[]> {
    const { notableLogs, startedMs } = this.#recent
    const inMemory = notableLogs.until(range.to)
    const memorySinceMs = Math.max(startedMs, notableLogs.droppedUntilMs)
    if (range.from >= memorySinceMs) return inMemory
    const to = Math.min(startsAt + 10 * minuteMs, memorySinceMs)
    const reading = this.#olderNotableLogs.get(`${range.from} ${to}`, async () => {
      const older = new NotableLogs()
      // Read the entries before the failure separately, so that they are not displaced by the flood of
      // entries that follows the failure.
      const parts =
        to > startsAt
          ? [
              { from: range.from, to: startsAt },
              { from: startsAt, to },
            ]
          : [{ from: range.from, to }]
      for (const part of parts)
        for (const entry of (await this.#stored.logs(part)).between(part)) older.add(entry)
      return older.until(to)
    })
    const stored = await this.#unlessDown(reading, range)
    return new LogKinds([...(stored ?? []), ...inMemory]).between({ from: 0, to: range.to })
  }

  /**
   * Returns all alert transitions in the range, oldest first, including conditions that never fired. The
   * topic is read only if the in-memory history does not reach back to `neededFrom`.
   */
  async transitions(range: TimeRange, neededFrom: number = range.from): Promise<AlertRecord[]> {
    const { transitions, transitionsSinceMs } = this.#recent
    if (neededFrom >= transitionsSinceMs) return distinct(transitions, range)
    const older = { from: roundedDown(range.from, hourMs), to: Math.min(range.to, transitionsSinceMs) }
    const reading = this.#olderTransitions.get(`${older.from} ${older.to}`, () =>
      this.#stored.transitions(older),
    )
    const stored = await this.#unlessDown(reading, range)
    return distinct([...(stored ?? []), ...transitions], range)
  }

  /** The alert transitions held in memory, oldest first. */
  get recentTransitions(): readonly AlertRecord[] {
    return this.#recent.transitions
  }

  /** The broker samples held in memory, oldest first. */
  get recentBrokers(): readonly BrokersRecord[] {
    return this.#recent.brokers
  }

  /** Alerts that began to fire or ended in that time, newest first. */
  async alerts(range: TimeRange): Promise<AlertRecord[]> {
    return (await this.transitions(range)).filter(isAnnounced).reverse()
  }

  brokers(range: TimeRange, options = { needsTraffic: false }): Promise<Samples<BrokersRecord>> {
    return this.#samples(range, {
      recent: options.needsTraffic ? this.#recent.brokersWithTraffic : this.#recent.brokers,
      read: (older, stepMs) => this.#stored.brokers(older, stepMs, options),
      pick: samples => [samples.find(({ traffic }) => traffic !== undefined) ?? samples[0]!],
    })
  }

  #servers(range: TimeRange): Promise<Samples<MetricsRecord>> {
    return this.#samples(range, {
      recent: this.#recent.servers,
      read: (older, stepMs) => this.#stored.servers(older, stepMs),
      pick: samples => Array.from(Map.groupBy(samples, ({ server }) => server).values(), ([first]) => first!),
    })
  }

  group(id: string, range: TimeRange): Promise<PastGroup> {
    return this.#stored.group(id, range)
  }

  /** Returns the chart data for a time range. Rates are computed from the counters of consecutive samples. */
  async charts(range: TimeRange): Promise<PastCharts> {
    const [servers, { samples: brokers }] = await Promise.all([this.#servers(range), this.brokers(range)])
    const before = new Map<string, MetricsRecord>()
    const samples = servers.samples.map(record => {
      const sample = sampleOf(record, before.get(record.server) ?? null)
      before.set(record.server, record)
      return sample
    })
    const throughput = brokers
      .slice(1)
      .flatMap((sample, index) => throughputOf(sample, brokers[index]!) ?? [])
    return {
      stepMs: servers.stepMs,
      samples: inRange(samples, range),
      throughput: inRange(throughput, range),
    }
  }

  /**
   * Returns alerts, restarts and elections, oldest first. If no range is given, returns the last hour's
   * events from memory. `open` are the open alerts, whose transitions may be unreadable during an outage.
   */
  async events(
    asked: TimeRange,
    open: readonly AlertRecord[] = [],
    user: User = everybody,
  ): Promise<ClusterEvent[]> {
    const recent = this.#recent
    const range = asked.to === 0 ? { from: Date.now() - hourMs, to: Date.now() + hourMs } : asked
    const [transitions, servers, brokers] =
      asked.to === 0
        ? [distinct(recent.transitions, range), recent.servers, recent.brokers]
        : await Promise.all([
            this.transitions(range),
            this.#servers(range).then(({ samples }) => finest(samples, recent.servers)),
            this.brokers(range).then(({ samples }) => finest(samples, recent.brokers)),
          ])
    const context = { alerts: [...transitions, ...open], stepMs: asked.to === 0 ? 0 : stepOf(range) }
    const events = [
      ...alertEvents(visibleTo(user, transitions)),
      ...serverEvents(servers, context),
      ...brokerEvents(withVisibleChanges(user, brokers), context),
    ]
    return inRange(events, range).sort((a, b) => a.ts - b.ts)
  }

  async #samples<T extends { ts: number }>(
    range: TimeRange,
    { recent, read, pick }: SampleSource<T>,
  ): Promise<Samples<T>> {
    const stepMs = stepOf(range)
    const memorySinceMs =
      recent.findLast(({ ts }, at) => at === 0 || Math.abs(ts - recent[at - 1]!.ts) > gapMs)?.ts ??
      Number.POSITIVE_INFINITY
    const older = { from: range.from, to: Math.min(range.to, memorySinceMs) }
    const stored = range.from < memorySinceMs ? await this.#unlessDown(read(older, stepMs), range) : null
    // Include samples just before the range, which are needed to compute the rates of the first point.
    const all = inRange([...(stored ?? []), ...recent], { from: range.from - 2 * stepMs, to: range.to })
    all.sort((a, b) => a.ts - b.ts)
    const steps = [...Map.groupBy(all, ({ ts }) => roundedDown(ts, stepMs)).values()]
    // A newly started cluster has too little history to fill `minSteps` chart points. In that case, plot
    // every sample instead of one per `stepMs`.
    const isYoung = steps.length < minSteps && (all[0]?.ts ?? 0) >= memorySinceMs
    if (isYoung) return { stepMs: recentStepMs, samples: inRange(recent, range) }
    return { stepMs, samples: steps.flatMap(pick) }
  }

  /**
   * Awaits a read from Kafka. If Kafka is impaired and memory covers part of the range, a failed or slow read
   * yields null instead of an error.
   */
  async #unlessDown<T>(reading: Promise<T>, { to }: TimeRange): Promise<T | null> {
    const oldest = this.#recent.servers[0] ?? this.#recent.brokers[0]
    if (oldest === undefined || oldest.ts > to) return reading
    const unlessImpaired = reading.catch(error => (this.#isKafkaImpaired() ? null : Promise.reject(error)))
    if (!this.#isKafkaImpaired()) return unlessImpaired
    return (await within(this.#clock, impairedTimeoutMs, unlessImpaired)) ?? null
  }
}

function roundedDown(ms: number, stepMs: number): number {
  return ms - (ms % stepMs)
}

function inRange<T extends { ts: number }>(all: readonly T[], { from, to }: TimeRange): T[] {
  return all.filter(({ ts }) => ts >= from && ts <= to)
}

function distinct(transitions: readonly AlertRecord[], range: TimeRange): AlertRecord[] {
  const byId = new Map(inRange(transitions, range).map(alert => [alert.id, alert]))
  return [...byId.values()].sort((a, b) => a.ts - b.ts)
}

/**
 * Merges stored and in-memory samples. Where they overlap, the in-memory samples win, because their full
 * resolution shows even short outages.
 */
function finest<T extends { ts: number }>(stored: readonly T[], recent: readonly T[]): T[] {
  return [...stored.filter(({ ts }) => ts < (recent[0]?.ts ?? Number.POSITIVE_INFINITY)), ...recent]
}
