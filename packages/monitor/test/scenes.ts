import type { RaisedAlert } from '@vivarium/kafka-client/monitoring'
import type { Activity } from '../src/records/activity.ts'
import type {
  AlertRecord,
  BrokerCounters,
  BrokersRecord,
  GroupRecord,
  LogRecord,
  MetricsRecord,
} from '../src/records.ts'
import { RuleEngine, type Sample } from '../src/rules/engine.ts'
import { healthy, type OwnHealth } from '../src/rules/view.ts'

export const servers = ['server-1', 'server-2', 'server-3'] as const
type Server = (typeof servers)[number]

/** State of a cluster, as differences from a healthy one. */
export interface Scene {
  /** Changes to the metrics of one server, or of all. */
  metrics?: Partial<Record<Server | 'all', Partial<MetricsRecord>>>
  /** Values that grow, with their growth per second. */
  rising?: Record<string, number>
  /** Entries that server-2 logs each second. */
  logs?: readonly Partial<LogRecord>[]
  activity?: Activity
  brokers?: Partial<BrokersRecord>
  /** Counters of broker-2 that grow, with their growth per second. */
  brokerRising?: BrokerCounters
  groups?: readonly Partial<GroupRecord>[]
  /** Rebalances of these groups per second. */
  rebalancing?: number
  /** Alerts that a program raises each second. */
  raised?: readonly RaisedAlert[]
  /** Problems of the monitor itself. */
  own?: Partial<OwnHealth>
  /** Sources that send no records. */
  silent?: readonly (Server | 'brokers')[]
}

/** The time at which each story begins. */
export const startMs = 1_800_000_000_000

const none = { count: 0, names: [] }

/** Feeds the samples of a cluster to the rules. */
export class Story {
  readonly engine: RuleEngine
  readonly alerts: AlertRecord[] = []
  #nowMs = startMs
  readonly #risen = new Map<string, number>()

  constructor(state: RuleEngine['state'] | null = null) {
    this.engine = new RuleEngine('c', servers, state)
    this.#nowMs = Math.max(startMs, this.engine.state.view.nowMs)
    this.pause(0)
  }

  /** The monitor does not run for this many seconds. */
  pause(seconds: number): void {
    this.#nowMs += seconds * 1000
    this.engine.wake({ nowMs: this.#nowMs, wallMs: this.#nowMs })
  }

  /** Plays the scene for this many seconds. */
  play(seconds: number, scene: Scene = {}, stepSeconds = 1): void {
    for (let passed = 0; passed < seconds; passed += stepSeconds) {
      this.#nowMs += stepSeconds * 1000
      this.engine.advance({ nowMs: this.#nowMs, wallMs: this.#nowMs })
      for (const sample of this.#samples(scene, stepSeconds)) this.engine.observe(sample)
      const position = { partition: 0, offset: 0, timestampMs: this.#nowMs }
      if (scene.raised) this.engine.raise(scene.raised.map(alert => ({ ...position, alert })))
      this.engine.report({ ...healthy, ...scene.own })
      this.alerts.push(...(this.engine.evaluate() ?? []))
    }
  }

  /** Rules whose alerts fire now. */
  firing(): string[] {
    const newest = new Map(this.alerts.map(alert => [alert.fingerprint, alert]))
    return [...newest.values()].filter(({ state }) => state === 'firing').map(({ rule }) => rule)
  }

  *#samples(
    {
      metrics = {},
      rising = {},
      logs = [],
      activity,
      brokers,
      brokerRising = {},
      groups = [],
      rebalancing = 0,
      silent = [],
    }: Scene,
    step: number,
  ): Generator<Sample> {
    for (const [name, by] of Object.entries(rising))
      this.#risen.set(name, (this.#risen.get(name) ?? 100) + by * step)
    const ts = this.#nowMs
    if (activity !== undefined) yield { kind: 'activity', record: activity }
    for (const log of logs)
      yield {
        kind: 'log',
        record: { ts, level: 'WARN', message: '', server: 'server-2', ...log } as LogRecord,
        ageMs: 0,
      }
    for (const [index, server] of servers.entries()) {
      if (silent.includes(server)) continue
      const change = { ...metrics.all, ...metrics[server] }
      const record: MetricsRecord = {
        ts: ts + index,
        server,
        cluster: 'c',
        role: index === 1 ? 'leader' : 'follower',
        version: '3.9.3',
        scrapeMs: 1,
        ...change,
        values: {
          zxid_epoch: 1,
          zxid_counter: 50_000,
          ephemerals_count: 100,
          looking_count: 0,
          max_latency: 9,
          max_client_response_size: 900,
          open_file_descriptor_count: 10,
          max_file_descriptor_count: 100,
          ...Object.fromEntries(this.#risen),
          ...change.values,
        },
      }
      yield { kind: 'server', record }
    }
    const rebalances = (this.#risen.get('rebalances') ?? 0) + rebalancing * step
    this.#risen.set('rebalances', rebalances)
    for (const group of groups)
      yield {
        kind: 'group',
        id: group.group ?? 'g',
        record: {
          ts,
          cluster: 'c',
          group: 'g',
          state: 'Stable',
          members: 1,
          lag: 0,
          rebalances: Math.floor(rebalances),
          verdict: 'keeping-up',
          ...group,
        },
      }
    for (const [name, by] of Object.entries(brokerRising))
      this.#risen.set(name, (this.#risen.get(name) ?? 100) + by * step)
    if (silent.includes('brokers')) return
    const record = { ...healthyBrokers(ts), ...brokers }
    const counters = { ...this.#counters(), ...record.brokers[2]?.counters }
    record.brokers = record.brokers.map(one => (one.id === 2 ? { ...one, counters } : one))
    yield { kind: 'brokers', record }
  }

  #counters(): BrokerCounters {
    const names = [
      'uncleanElections',
      'isrShrinks',
      'zookeeperExpires',
      'writes',
      'failedWrites',
      'reads',
      'failedReads',
    ]
    return Object.fromEntries(names.map(name => [name, this.#risen.get(name) ?? 100]))
  }
}

export function healthyBrokers(ts: number): BrokersRecord {
  return {
    ts,
    cluster: 'c',
    brokers: [0, 1, 2].map(broker),
    topics: 1,
    partitions: 30,
    written: 0,
    offline: none,
    underReplicated: none,
    underMinIsr: none,
    notPreferred: 0,
    scrapeMs: 1,
  }
}

/** A disk of which this share is used, in percent. */
export function diskWith(used: number): { totalBytes: number; freeBytes: number } {
  return { totalBytes: 100, freeBytes: 100 - used }
}

/** A healthy broker. */
export function broker(id: number): BrokersRecord['brokers'][number] {
  return {
    id,
    address: `h:${9092 + id}`,
    isUp: true,
    isController: id === 0,
    leads: 10,
    holds: 30,
    disk: diskWith(50),
    produceMs: 4,
    lostLogs: 0,
    offlineLogDirs: 0,
  }
}
