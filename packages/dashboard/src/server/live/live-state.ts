import type {
  AlertRecord,
  BrokersRecord,
  GroupRecord,
  MetricsRecord,
  MonitorStatus,
  Silence,
} from '@vivarium/monitor'
import type { PastCharts } from '../../api/history.ts'
import { maxRecentAlertChanges } from '../../api/limits.ts'
import type {
  BrokersView,
  Live,
  Sample,
  ServerView,
  SilenceView,
  Snapshot,
  ThroughputSample,
  Update,
} from '../../api/live.ts'
import type { Answer } from '../brokers/broker-watch.ts'
import { importantChanges, isAnnounced } from '../history/alert-changes.ts'
import { sampleOf, thinned, throughputOf } from '../history/samples.ts'

/** Half an hour of samples of three servers, one per second. */
const maxSamples = 5_400
const maxThroughput = 900
/** Samples of the brokers are kept for this long, for the charts of brokers and topics. */
const recentMs = 16 * 60_000
const maxRecent = 1_000
/** Time between two points of the charts. */
const chartStepMs = 5_000

/** The monitor's HTTP status is refreshed every second, so it counts as stale after this long. */
const maxStatusAgeMs = 5_000

/**
 * Holds the live state that the pages show. Consumes the monitor's records, and returns a full snapshot or
 * the latest changes. The status from the monitor's HTTP API takes precedence over the monitor's topics,
 * because the topics are stale whenever the brokers are in trouble. Pure.
 */
export class LiveState {
  /**
   * The names of the ZooKeeper servers that identified themselves as Vivarium when they were last serving.
   */
  readonly vivariumServers: Set<string> = new Set()
  readonly #cluster: string
  readonly #isReadOnly: boolean
  readonly #servers: Map<string, ServerView>
  readonly #groups = new Map<string, GroupRecord>()
  readonly #alerts = new Map<string, AlertRecord>()
  readonly #silences = new Map<string, SilenceView>()
  #brokers: BrokersRecord | null = null
  #recentBrokers: BrokersRecord[] = []
  #answers: ReadonlyMap<number, Answer> = new Map()
  #history: AlertRecord[] = []
  #samples: Sample[] = []
  #throughput: ThroughputSample[] = []
  #lastBackupMs: number | undefined
  #lastDataMs: number | null = null
  /** The monitor's last answer, until the topics have something newer. */
  #status: (MonitorStatus & { alerts: AlertRecord[] }) | null = null
  #isStatusCurrent = false
  #bypass: Update['bypass'] | null = null
  #trouble: string | null = 'The brokers have not answered yet.'
  #changed = new Set<keyof Live>()
  #newSamples: Sample[] = []
  #newThroughput: ThroughputSample[] = []

  constructor(
    cluster: string,
    servers: readonly { name: string; address: string }[],
    { isReadOnly = false }: { isReadOnly?: boolean } = {},
  ) {
    this.#cluster = cluster
    this.#isReadOnly = isReadOnly
    this.#servers = new Map(servers.map(({ name, address }) => [name, { name, address, metrics: null }]))
  }

  /** Sets the reason why the topics cannot be read, or null when they can be read again. */
  setTrouble(trouble: string | null): void {
    this.#trouble = trouble
  }

  setBypass(bypass: Update['bypass'] | null): void {
    this.#bypass = bypass
  }

  /** Whether no sample has arrived from the topics or the journal yet. */
  get isEmpty(): boolean {
    return this.#servers.size === 0 ? this.#brokers === null : this.#samples.length === 0
  }

  /**
   * The extra time to wait for a sample in a cluster without ZooKeeper. In such a cluster, the monitor
   * samples only the brokers, and the sampling interval grows by a millisecond per partition.
   */
  get sampleDelayMs(): number {
    return this.#servers.size === 0 ? 6_000 + (this.#brokers?.partitions ?? 0) : 0
  }

  /** Whether the cluster has ZooKeeper servers, and at most half of them serve. */
  get lacksQuorum(): boolean {
    const roles = this.#live()
      .servers.map(({ metrics }) => metrics?.role)
      .filter(role => role !== 'observer')
    return (
      roles.length > 0 &&
      roles.filter(role => role === 'down' || role === 'looking').length >= roles.length / 2
    )
  }

  get isAnyBrokerDown(): boolean {
    return this.#brokersNow()?.brokers.some(({ isUp }) => !isUp) === true
  }

  addMetrics(record: MetricsRecord): void {
    const server = this.#servers.get(record.server) ?? { name: record.server, address: '', metrics: null }
    const before = server.metrics
    // An earlier time is no reason to drop a record: the monitor's clock may have been set back.
    if (record.ts === before?.ts) return
    this.#noteSample(record.ts)
    if ('event_loop_heap_used' in record.values) this.vivariumServers.add(record.server)
    else if ('zxid_epoch' in record.values) this.vivariumServers.delete(record.server)
    this.#servers.set(record.server, { ...server, metrics: record })
    this.#changed.add('servers')
    const sample = sampleOf(record, before !== null && before.ts < record.ts ? before : null)
    this.#samples.push(sample)
    this.#newSamples.push(sample)
    if (this.#samples.length > maxSamples * 1.2) this.#samples = this.#samples.slice(-maxSamples)
  }

  /** The version of the alerts that the monitor has sent last. */
  get statusVersion(): string | null {
    return this.#status?.version ?? null
  }

  /** Takes an answer of the monitor; null if it has given none, or was not asked. */
  setStatus(status: MonitorStatus | null, nowMs: number): void {
    this.#isStatusCurrent = status !== null
    if (status === null) return
    const { alerts = this.#status?.alerts ?? [], history = [] } = status
    if (JSON.stringify(status.silences) !== JSON.stringify(this.#status?.silences))
      this.#changed.add('silences')
    this.#status = { ...status, alerts, history }
    this.#lastDataMs = nowMs
    this.#noteBackup(status.brokers)
    this.#changed.add('servers').add('brokers')
    if (status.alerts !== undefined) this.#changed.add('alerts').add('history')
    for (const alert of history) this.addHistory(alert)
  }

  /** When the monitor took the newest sample of its last status. */
  get #statusMs(): number {
    const { servers = [], brokers } = this.#status ?? {}
    return Math.max(servers.length === 0 ? (brokers?.ts ?? 0) : 0, ...servers.map(({ ts }) => ts))
  }

  #noteSample(ts: number): void {
    if (this.#status !== null && !this.#isStatusCurrent && ts > this.#statusMs) this.#dropStatus()
    if (this.#status === null) this.#lastDataMs = ts
  }

  #dropStatus(): void {
    this.#status = null
    this.#changed.add('brokers').add('alerts').add('silences')
  }

  setBrokers(sampled: BrokersRecord): void {
    if (this.#servers.size === 0) this.#noteSample(sampled.ts)
    const kept = this.#recentBrokers.filter(({ ts }) => ts < sampled.ts && sampled.ts - ts < recentMs)
    this.#recentBrokers = [...kept.slice(1 - maxRecent), sampled]
    // Drop the per-topic traffic, because it is large and names topics that some users may not see.
    const { traffic: _, ...record } = sampled
    const before = this.#brokers
    this.#brokers = record
    this.#noteBackup(record)
    this.#changed.add('brokers')
    if (before === null || record.ts <= before.ts) return
    const sample = throughputOf(record, before)
    if (sample === null) return
    this.#throughput = [...this.#throughput.slice(1 - maxThroughput), sample]
    this.#newThroughput.push(sample)
  }

  #noteBackup(record: BrokersRecord | null): void {
    const reported = record?.brokers?.flatMap(({ lastBackupMs }) => lastBackupMs || []) ?? []
    if (reported.length > 0) this.#lastBackupMs = Math.max(...reported)
  }

  /** The samples of the last quarter of an hour, oldest first. */
  get recentBrokers(): readonly BrokersRecord[] {
    return this.#recentBrokers
  }

  get brokerIds(): number[] {
    return (this.#status?.brokers ?? this.#brokers)?.brokers.map(({ id }) => id) ?? []
  }

  /**
   * Updates which brokers are up from the dashboard's own pings, which are newer than the monitor's sample.
   */
  setAnswers(answers: ReadonlyMap<number, Answer>): void {
    const before = JSON.stringify(this.#brokersNow())
    this.#answers = answers
    if (JSON.stringify(this.#brokersNow()) !== before) this.#changed.add('brokers')
  }

  #brokersNow(): BrokersView | null {
    const record = this.#status?.brokers ?? this.#brokers
    if (record === null || this.#answers.size === 0) return record
    const brokers = record.brokers.map(broker => {
      const { isUp, silentMs } = this.#answers.get(broker.id) ?? { isUp: broker.isUp, silentMs: 0 }
      return {
        ...broker,
        isUp: isUp && (broker.isUp || !this.#isStatusCurrent),
        ...(silentMs > 0 && { silentMs }),
      }
    })
    return { ...record, brokers }
  }

  /** Number of members of each consumer group. */
  get members(): ReadonlyMap<string, number> {
    return new Map([...this.#groups].map(([id, { members }]) => [id, members]))
  }

  /**
   * Sets a group's sample, or removes the group if `record` is null. The setters below treat null the same
   * way.
   */
  setGroup(id: string, record: GroupRecord | null): void {
    set(this.#groups, id, record)
    this.#changed.add('groups')
  }

  setAlert(fingerprint: string, alert: AlertRecord | null): void {
    set(this.#alerts, fingerprint, alert)
    this.#changed.add('alerts')
  }

  setSilence(key: string, silence: Silence | null): void {
    set(this.#silences, key, silence === null ? null : { key, ...silence })
    this.#changed.add('silences')
  }

  /** Leaves out conditions that never became an alert. */
  addHistory(alert: AlertRecord): void {
    if (!isAnnounced(alert)) return
    if (this.#history.some(known => known.id === alert.id)) return
    this.#history = importantChanges([alert, ...this.#history], maxRecentAlertChanges)
    this.#changed.add('history')
  }

  /** The newest sample of a consumer group. */
  group(id: string): GroupRecord | null {
    return this.#groups.get(id) ?? null
  }

  /** The measurements of the last minutes. */
  charts(): PastCharts {
    return {
      stepMs: chartStepMs,
      samples: thinned(this.#samples, chartStepMs),
      throughput: this.#throughput,
    }
  }

  /** The newest changes of alerts. */
  get history(): readonly AlertRecord[] {
    return this.#history
  }

  #live(): Live {
    const direct = new Map(this.#status?.servers.map(record => [record.server, record]))
    const brokers = this.#brokersNow()
    const lastBackupMs = this.#lastBackupMs
    return {
      servers: [...this.#servers.values()].map(server => ({
        ...server,
        metrics: direct.get(server.name) ?? server.metrics,
      })),
      brokers: brokers === null || lastBackupMs === undefined ? brokers : { ...brokers, lastBackupMs },
      groups: [...this.#groups.values()],
      alerts:
        this.#status?.alerts ??
        [...this.#alerts.values()].filter(({ state }) => state === 'firing' || state === 'pending'),
      history: this.#history,
      silences: this.#status?.silences?.map(([key, silence]) => ({ key, ...silence })) ?? [
        ...this.#silences.values(),
      ],
    }
  }

  snapshot(nowMs: number): Omit<Snapshot, 'me'> {
    return {
      cluster: this.#cluster,
      isReadOnly: this.#isReadOnly,
      ...this.#freshness(nowMs),
      ...this.#live(),
      samples: this.#samples.slice(-maxSamples),
      throughput: this.#throughput,
    }
  }

  /** Returns the changes since the last call. */
  takeUpdate(nowMs: number): Update {
    const live = this.#changed.size === 0 ? null : this.#live()
    const update: Update = this.#freshness(nowMs)
    for (const key of this.#changed) Object.assign(update, { [key]: live![key] })
    if (this.#newSamples.length > 0) update.samples = this.#newSamples
    if (this.#newThroughput.length > 0) update.throughput = this.#newThroughput
    this.#changed = new Set()
    this.#newSamples = []
    this.#newThroughput = []
    return update
  }

  #freshness(nowMs: number): Pick<Update, 'nowMs' | 'lastDataMs' | 'maxAgeMs' | 'trouble' | 'bypass'> {
    return {
      nowMs,
      lastDataMs: this.#lastDataMs,
      ...(this.sampleDelayMs > 0 && { maxAgeMs: 20_000 + this.sampleDelayMs }),
      ...(this.#status !== null && { maxAgeMs: maxStatusAgeMs }),
      trouble: this.#trouble,
      ...(this.#bypass != null && { bypass: this.#bypass }),
    }
  }
}

function set<T>(map: Map<string, T>, key: string, value: T | null): void {
  if (value === null) map.delete(key)
  else map.set(key, value)
}
