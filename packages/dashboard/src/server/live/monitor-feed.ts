import { type Cluster, type ReceivedRecord, readTopics } from '@vivarium/kafka-client'
import type { JournalPage } from '@vivarium/monitor/internal'
import type { MonitorClient } from '@vivarium/monitor/internal/client'
import { type Clock, type Log, sleep } from '@vivarium/platform'
import { reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import type { RecentHistory } from '../history/recent-history.ts'
import type { LiveState } from './live-state.ts'
import { sources } from './monitor-topics.ts'

const retryMs = 1_000
/** A fetch returns as soon as records arrive, so a long wait adds no latency and saves requests. */
const fetchMaxWaitMs = 5_000
const statusMs = 1_000
/** Without a record for this long, the topics count as stale. */
const staleMs = 15_000
/**
 * At startup, wait this long before reading the monitor's journal, so that the monitor's topics are loaded
 * first. The topics hold a longer history than the journal.
 */
const headStartMs = 5_000

type Source = 'topic' | 'journal'

export interface FeedOptions {
  cluster: Cluster
  /** The client for the monitor's HTTP API; null if `monitor` is not set in dashboard.json. */
  monitor: MonitorClient | null
  state: LiveState
  recent: RecentHistory
  clock: Clock
  log: Log
  signal: AbortSignal
}

/**
 * Updates the live state and the recent history from two sources: the monitor's Kafka topics, and the
 * monitor's HTTP API, which works while Kafka is down.
 */
export class MonitorFeed {
  readonly #options: FeedOptions
  /** The newest sample of each server and of the brokers. */
  readonly #newest = new Map<string, { ts: number; source: Source }>()
  /** When the last sample arrived in a topic, on the monotonic clock. */
  #lastSampleMs: number
  #cursor = ''

  constructor(options: FeedOptions) {
    this.#options = options
    this.#lastSampleMs = options.clock.monotonicMs()
  }

  get areTopicsStale(): boolean {
    const { clock, state } = this.#options
    return clock.monotonicMs() - this.#lastSampleMs > staleMs + state.sampleDelayMs
  }

  async followTopics(): Promise<void> {
    const { cluster, state, clock, signal } = this.#options
    while (!signal.aborted) {
      try {
        for await (const records of readTopics(cluster, sources, {
          isReadCommitted: false,
          signal,
          fetchMaxWaitMs,
        })) {
          state.setTrouble(null)
          for (const record of records) this.#takeRecord(record)
        }
      } catch (error) {
        reportIfBug(error)
        // The monitor creates the topics, so they may not exist yet.
        state.setTrouble(`The monitor's topics cannot be read: ${(error as Error).message}`)
      }
      await sleep(clock, retryMs, signal)
    }
  }

  /**
   * Polls the monitor over HTTP while a browser has the dashboard open, while the monitor's topics are stale,
   * or while a broker is down. In the last case, another failure could make the topics unavailable just
   * before the on-call engineer opens the incident page.
   */
  async followMonitor(isPageOpen: () => boolean): Promise<void> {
    const { monitor, state, clock, log, signal } = this.#options
    const startedMs = clock.monotonicMs()
    let failingSinceMs: number | null = null
    while (monitor !== null && !signal.aborted) {
      const nowMs = clock.monotonicMs()
      const isWanted = isPageOpen() || this.areTopicsStale || state.isEmpty || state.isAnyBrokerDown
      const status = isWanted
        ? await monitor.status(state.statusVersion).catch((error: Error) => error)
        : null
      if (status instanceof Error) reportIfBug(status)
      state.setStatus(status instanceof Error ? null : status, clock.wallMs())
      failingSinceMs = status instanceof Error ? (failingSinceMs ?? nowMs) : null
      if (status instanceof Error && nowMs - failingSinceMs! > staleMs) {
        log.warn(`The monitor does not answer at ${monitor.host}: ${status.message}`)
        // Logged once.
        failingSinceMs = Number.POSITIVE_INFINITY
      }
      const isAnswering = status !== null && !(status instanceof Error)
      const problem = isAnswering && nowMs - startedMs > headStartMs ? await this.#readJournal(monitor) : null
      state.setBypass(isAnswering && this.areTopicsStale ? { problem } : null)
      await sleep(clock, statusMs, signal)
    }
  }

  /** Reads new entries from the monitor's journal. Returns an error message, or null on success. */
  async #readJournal(monitor: MonitorClient): Promise<string | null> {
    try {
      // Limit the journal pages per poll, so that a long backlog does not delay status updates.
      for (let pages = 0, hasMore = true; hasMore && pages < 8; pages++) {
        const page = await monitor.journal(this.#cursor)
        for (const entry of page.entries) this.#take(entry, 'journal')
        this.#cursor = page.cursor
        hasMore = page.hasMore
      }
      return null
    } catch (error) {
      reportIfBug(error)
      return (error as Error).message
    }
  }

  #takeRecord({ topic, key: keyBytes, value }: ReceivedRecord): void {
    const { state, clock } = this.#options
    const key = keyBytes?.toString() ?? ''
    // null for a tombstone, undefined for a foreign record that is not JSON.
    const record = value && tryParseJson(value.toString())
    if (record === undefined) return
    const take = (kind: JournalPage['entries'][number]['kind']) =>
      record === null ? undefined : this.#take({ kind, record }, 'topic')
    switch (topic as (typeof sources)[number]['topic']) {
      case 'alerts':
        return state.setAlert(key, record)
      case 'consumer-lag':
        return state.setGroup(key, record)
      case 'alert-silences':
        return state.setSilence(key, record)
      case 'zookeeper-logs':
      case 'kafka-logs':
        return take('log')
      case 'zookeeper-metrics':
        this.#lastSampleMs = clock.monotonicMs()
        return take('server')
      case 'kafka-metrics':
        this.#lastSampleMs = clock.monotonicMs()
        return take('brokers')
      case 'alerts-history':
        return take('alert')
    }
  }

  #take({ kind, record }: JournalPage['entries'][number], source: Source): void {
    const { state, recent } = this.#options
    if (kind === 'log') recent.addLog(record)
    else if (kind === 'alert') {
      state.addHistory(record)
      recent.addTransition(record)
    } else if (kind === 'server' && this.#isNew(record.server, record.ts, source)) {
      state.addMetrics(record)
      recent.addServer(record)
    } else if (kind === 'brokers' && this.#isNew('', record.ts, source)) {
      state.setBrokers(record)
      recent.addBrokers(record)
    }
  }

  /**
   * Returns false for a duplicate sample. Samples arrive from two sources: a Kafka topic and the monitor's
   * HTTP API. A sample is a duplicate if the other source has already delivered a sample that is at least as
   * recent. If the timestamps within one source go backwards, the monitor's clock was set back, and the
   * sample counts as new.
   */
  #isNew(key: string, ts: number, source: Source): boolean {
    const newest = this.#newest.get(key)
    if (newest !== undefined && newest.source !== source && ts <= newest.ts) return false
    this.#newest.set(key, { ts, source })
    return true
  }
}
