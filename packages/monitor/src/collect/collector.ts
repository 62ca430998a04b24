import { background, sleep } from '@vivarium/platform'
import { lastMultipleMs, untilNextMultipleMs } from '@vivarium/platform/internal/base'
import type { MonitorConfig } from '../config.ts'
import type { Activity } from '../records/activity.ts'
import type { BrokersRecord, LogRecord } from '../records.ts'
import type { Sample } from '../rules/engine.ts'
import type { View } from '../rules/view.ts'
import type { CollectorWorld } from './collector-world.ts'
import { KafkaSampler } from './kafka-sampler.ts'
import type { Position } from './log-files/log-follower.ts'
import { LogWatcher } from './log-files/log-watcher.ts'
import { RemoteLog } from './log-files/remote-log.ts'
import type { FollowedLog } from './log-sources.ts'
import { TopicWatcher } from './log-topics/topic-watcher.ts'
import { isAuditEntry } from './zookeeper/audit-event.ts'
import type { EndedSessions } from './zookeeper/ended-sessions.ts'
import { EnsembleVisitor } from './zookeeper/ensemble-visitor.ts'
import { ServerScraper } from './zookeeper/server-scraper.ts'

/** Every fifth probe of a ZooKeeper server is a scrape of all its metrics. */
const probesPerScrape = 5
const logsEveryMs = 250
const visitsEveryMs = 500

export interface CollectorEvents {
  /**
   * Reports a sample. `startedMs` is when the sample was requested, on the monotonic clock. `isNew` is false
   * if a probe has only confirmed the previous sample.
   */
  sample(sample: Sample, about: { startedMs: number; isNew: boolean }): void
  /** The log of this server or broker has new entries. */
  logGrew(name: string): void
  /** The monitor has begun to follow the log of a broker that it found in the cluster's metadata. */
  logDiscovered(source: FollowedLog): void
  /** Called on an internal error. */
  fail(error: Error): void
}

/**
 * Samples servers, brokers, consumer groups and logs. Each source has its own loop, so a source that hangs
 * does not delay the other sources.
 */
export class Collector {
  readonly #config: MonitorConfig
  readonly #world: CollectorWorld
  readonly #events: CollectorEvents
  readonly #stopping = new AbortController()
  readonly #logs = new Map<FollowedLog, LogWatcher>()
  /**
   * How far each log has already been read. A new log watcher resumes at this position, so that the alert
   * rules see no entry twice.
   */
  readonly #earlierPositions: Map<string, Position>
  /** The Kafka sampler; null if only a ZooKeeper ensemble is monitored. */
  readonly #kafka: KafkaSampler | null
  readonly #visitor: EnsembleVisitor
  readonly #topics: readonly TopicWatcher[]
  /** The positions at the time of `stop`. Reads that are in progress continue, but their entries are discarded. */
  #finalPositions: [string, Position][] | null = null

  /** `earlier`: what the last run of the monitor knew. */
  constructor(
    config: MonitorConfig,
    world: CollectorWorld,
    events: CollectorEvents,
    earlier: Pick<View, 'brokers' | 'groups'> & {
      positions: ReadonlyMap<string, Position>
      endsHandedThrough?: string | undefined
    },
  ) {
    this.#config = config
    this.#world = world
    this.#events = events
    this.#earlierPositions = new Map(earlier.positions)
    for (const source of world.logs.followed) this.#addWatcher(source)
    this.#kafka = config.bootstrapServers.length === 0 ? null : new KafkaSampler(config, world, earlier)
    this.#visitor = new EnsembleVisitor(config, world, earlier.endsHandedThrough)
    this.#topics = world.logs.topics.map(
      topic => new TopicWatcher(topic, this.#kafka!.cluster, earlier.positions),
    )
  }

  get endedSessions(): EndedSessions {
    return this.#visitor.ends
  }

  /** The position up to which the rules have read each log. */
  get positions(): [string, Position][] {
    if (this.#finalPositions !== null) return this.#finalPositions
    return [
      ...this.#logs
        .values()
        .flatMap(({ source, position }): [string, Position][] =>
          position === null ? [] : [[source.name, position]],
        ),
      ...this.#topics.flatMap(({ positions }) => positions),
    ]
  }

  /** The errors of unreadable logs, by the name of their server or broker. */
  get logProblems(): [string, string][] {
    return [
      ...this.#logs
        .values()
        .flatMap(({ source, problem }): [string, string][] =>
          problem === null ? [] : [[source.name, problem]],
        ),
      ...this.#topics.flatMap(({ problems }) => problems),
    ]
  }

  /** Other things that cannot be sampled, although their brokers are up. */
  get problems(): [string, string][] {
    return [...(this.#kafka?.problems ?? []), ...this.#visitor.problems]
  }

  start(): void {
    const { signal } = this.#stopping
    for (const source of this.#logs.keys()) this.#connect(source)
    for (const topic of this.#topics) background(topic.run(this.#emitEntry, signal), this.#events.fail)
    for (const server of this.#config.servers) this.#watchServer(server)
    if (this.#config.servers.length > 0) this.#visitServers()
    for (const [source, watcher] of this.#logs) this.#watchLog(source, watcher)
    if (this.#kafka !== null) this.#watchKafka(this.#kafka)
  }

  async stop(): Promise<void> {
    this.#finalPositions = this.positions
    this.#stopping.abort()
    await this.#kafka?.close()
  }

  /**
   * Calls `task` in a loop. The task returns an interval, and is called again at the next multiple of that
   * interval. All probes therefore start together, and the samples of one round describe the same instant.
   */
  #repeat(
    task: (startedMs: number) => Promise<number>,
    onEnd?: () => Promise<void>,
    signal = this.#stopping.signal,
  ): void {
    const { clock } = this.#world
    const loop = async () => {
      while (!signal.aborted) {
        const intervalMs = await task(clock.monotonicMs())
        await sleep(clock, untilNextMultipleMs(clock.monotonicMs(), intervalMs), signal)
      }
    }
    background(loop().finally(onEnd), this.#events.fail)
  }

  #emit = (sample: Sample, startedMs: number, isNew = true): void => {
    if (!this.#stopping.signal.aborted) this.#events.sample(sample, { startedMs, isNew })
  }

  #watchServer(server: MonitorConfig['servers'][number]): void {
    const { cluster, zookeeper, scrapeIntervalMs } = this.#config
    const scraper = new ServerScraper(server, { ...this.#world, cluster, tls: zookeeper?.tls })
    const scrapeMs = scrapeIntervalMs >= 5_000 ? scrapeIntervalMs : scrapeIntervalMs * probesPerScrape
    let previousRoundMs = -1
    this.#repeat(async startedMs => {
      const roundMs = lastMultipleMs(startedMs, scrapeMs)
      const { record, isScraped } = await scraper.sample(roundMs !== previousRoundMs)
      previousRoundMs = roundMs
      this.#emit({ kind: 'server', record: this.#visitor.withProbe(record) }, startedMs, isScraped)
      return scrapeIntervalMs
    })
  }

  #visitServers(): void {
    this.#repeat(async startedMs => {
      const emit = (record: Activity) => this.#emit({ kind: 'activity', record }, startedMs)
      for (const visit of this.#visitor.visit(this.#stopping.signal))
        background(visit.then(emit), this.#events.fail)
      return visitsEveryMs
    })
  }

  #emitEntry = (record: LogRecord, ageMs: number): void => {
    this.#visitor.noteLogEntry(record, ageMs)
    this.#kafka?.changes.noteLogEntry(record, ageMs)
    // A refused write is an ERROR in the audit log, but not a problem with the server.
    if (!isAuditEntry(record)) this.#emit({ kind: 'log', record, ageMs }, this.#world.clock.monotonicMs())
  }

  #watchKafka(kafka: KafkaSampler): void {
    const onBrokers = (sample: Sample, startedMs: number, isNew?: boolean) => {
      if (sample.kind === 'brokers') this.#discoverLogs(sample.record)
      this.#emit(sample, startedMs, isNew)
    }
    this.#repeat(startedMs => kafka.sampleBrokers(startedMs, onBrokers))
    this.#repeat(startedMs => kafka.sampleGroups(startedMs, this.#emit))
    this.#repeat(() => kafka.probeQuorum())
    this.#repeat(() => kafka.pollChanges())
    this.#repeat(() => kafka.probeServices())
    if (kafka.canary !== null) background(kafka.canary.run(this.#stopping.signal), this.#events.fail)
  }

  #discoverLogs({ brokers }: BrokersRecord): void {
    if (this.#stopping.signal.aborted) return
    for (const source of this.#world.logs.discover(brokers)) {
      this.#connect(source)
      this.#watchLog(source, this.#addWatcher(source))
      this.#events.logDiscovered(source)
    }
  }

  #addWatcher(source: FollowedLog): LogWatcher {
    const position = this.#earlierPositions.get(source.name) ?? null
    const watcher = new LogWatcher(source, { ...this.#world, files: source.files }, position)
    this.#logs.set(source, watcher)
    source.removed?.addEventListener('abort', () => {
      this.#logs.delete(source)
      if (watcher.position !== null) this.#earlierPositions.set(source.name, watcher.position)
    })
    return watcher
  }

  /** Returns a signal that is aborted when the monitor stops or the log is removed. */
  #endOf({ removed }: FollowedLog): AbortSignal {
    const { signal } = this.#stopping
    return removed === undefined ? signal : AbortSignal.any([signal, removed])
  }

  #connect(source: FollowedLog): void {
    if (source.files instanceof RemoteLog)
      background(source.files.follow(this.#endOf(source)), this.#events.fail)
  }

  #watchLog(source: FollowedLog, log: LogWatcher): void {
    const { name, audit } = source
    const read = async () => {
      await log.read(audit === undefined ? this.#emitEntry : () => {}, () => this.#events.logGrew(name))
      return logsEveryMs
    }
    this.#repeat(read, () => log.close(), this.#endOf(source))
  }
}
