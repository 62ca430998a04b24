/**
 * Visits the servers of an ensemble to try a write and to learn who does what.
 *
 * Each visit costs the ensemble two transactions, so ordinarily one server is visited every five seconds. All
 * are visited at once when an alert may be near: when a probe waits, sessions expire, a quota is exceeded,
 * or a large reply is sent.
 */

import { parseConnectString, type ZooKeeper } from '@vivarium/zookeeper-client'
import type { MonitorConfig } from '../../config.ts'
import type { Activity } from '../../records/activity.ts'
import type { LogRecord, MetricsRecord } from '../../records.ts'
import { isProbeExpiry } from '../../rules/logs/log-patterns.ts'
import { isServing } from '../../rules/view.ts'
import { CommandActivity } from './command-activity.ts'
import { EndedSessions } from './ended-sessions.ts'
import { mergeActivity } from './merge-activity.ts'
import { lacksCounts, readEnds } from './read-activity.ts'
import { type ProbeWorld, WriteProbe } from './write-probe.ts'

const visitMs = 5_000
const hurriedVisitMs = 1_000
/** Expiries come a tick apart, and the counters of different servers are scraped at different times. */
const hurryMs = 4_000
const maxExpiries = 1_000
/** These pages hold all the ends that a server keeps. */
const maxPagesOfEnds = 16
const probeIsOff = 'Paths are known only with the probe: set "zookeeperProbe" in monitor.json.'

interface Visited {
  readonly name: string
  readonly probe: WriteProbe | null
  readonly commands: CommandActivity
  sample: MetricsRecord | null
  visitedMs: number
  isVisiting: boolean
  visits: number
  /** Unset before the first visit, and until `cons` has given two counts to subtract. */
  hasRates: boolean
  /** Set if another server has reported a loss whose client only this server may know. */
  isBehind: boolean
  report: { activity: Activity; atMs: number } | null
  /** Successful probes since the server's zxid last changed. */
  probesAtZxid: number
}

const takesVisits = (sample: MetricsRecord | null) =>
  isServing(sample ?? undefined) && sample!.role !== 'read-only'

export class EnsembleVisitor {
  readonly ends: EndedSessions
  readonly #servers: ReadonlyMap<string, Visited>
  readonly #world: Pick<ProbeWorld, 'clock' | 'log'>
  /** Recent expiries, according to the logs and to the counters. */
  readonly #expiries = { logged: [] as number[], counted: [] as number[] }
  #hurryUntilMs = 0
  #nextVisitMs = 0

  constructor(
    config: Pick<MonitorConfig, 'servers' | 'zookeeper' | 'store' | 'zookeeperProbe'>,
    world: Omit<ProbeWorld, 'access' | 'writesZnode'>,
    endsHandedThrough?: string,
  ) {
    // A separate store means that the monitor is not meant to write to the cluster, as in `vivarium watch`.
    const {
      zookeeper: access,
      store,
      zookeeperProbe: mode = store === undefined ? 'session' : 'off',
    } = config
    const { clock, network } = world
    this.#world = world
    this.ends = new EndedSessions(endsHandedThrough, clock.wallMs())
    this.#servers = new Map(
      config.servers.map(({ name, address }) => [
        name,
        {
          name,
          probe:
            mode === 'off'
              ? null
              : new WriteProbe(address, { ...world, access, writesZnode: mode === 'znode' }),
          commands: new CommandActivity(parseConnectString(address).hosts[0]!, {
            clock,
            network,
            tls: access?.tls,
          }),
          sample: null,
          visitedMs: Number.NEGATIVE_INFINITY,
          isVisiting: false,
          visits: 0,
          hasRates: false,
          isBehind: false,
          report: null,
          probesAtZxid: 0,
        },
      ]),
    )
  }

  get problems(): [string, string][] {
    const problem = this.#probes.find(probe => probe.problem !== null)?.problem
    return problem ? [['probe', problem]] : []
  }

  get #probes(): WriteProbe[] {
    return [...this.#servers.values()].flatMap(({ probe }) => probe ?? [])
  }

  noteLogEntry(record: LogRecord, ageMs: number): void {
    const isExpiry = record.message.includes('Expiring session 0x') && !isProbeExpiry(record)
    if (ageMs >= visitMs) return
    if (isExpiry) this.#noteExpiries('logged', 1)
    else if (record.message.includes('Quota exceeded')) this.#hurry()
  }

  /** Takes note of a server's sample, and returns the sample with the state of the probe. */
  withProbe(record: MetricsRecord): MetricsRecord {
    const server = this.#servers.get(record.server)!
    const { probe, sample: before } = server
    server.sample = record
    const rise = (name: string) =>
      (record.values[name] ?? 0) - (before?.values[name] ?? Number.POSITIVE_INFINITY)
    if (rise('stale_sessions_expired') > 0) this.#noteExpiries('counted', rise('stale_sessions_expired'))
    if (rise('max_client_response_size') > 0 && record.values.max_client_response_size! > 2 ** 19)
      this.#hurry()
    if (rise('zxid_counter') !== 0) server.probesAtZxid = 0
    if (probe === null) return record
    if (!isServing(record) || record.role === 'read-only') {
      probe.reset()
      return record
    }
    // One sample may have been taken just before a probe's write, but not the samples around two probes.
    if (server.probesAtZxid >= 2 && 'zxid_counter' in record.values) probe.hasLocalSessions = true
    const total = (name: 'requests' | 'abandoned') =>
      this.#probes.reduce((sum, other) => sum + other[name], 0)
    const values = {
      ...record.values,
      probe_waiting_ms: Math.round(probe.waitingMs),
      probe_requests: total('requests'),
      probe_sessions_abandoned: total('abandoned'),
    }
    return { ...record, values }
  }

  /** Begins the visits that are due. Each of the returned promises yields the activity of the ensemble. */
  visit(signal: AbortSignal): Promise<Activity>[] {
    const nowMs = this.#world.clock.monotonicMs()
    const free = [...this.#servers.values()]
      .filter(({ sample, isVisiting }) => !isVisiting && takesVisits(sample))
      .sort((a, b) => Math.sign(a.visitedMs - b.visitedMs) || 0)
    const isHurried =
      nowMs < this.#hurryUntilMs || this.#probes.some(({ waitingMs }) => waitingMs > hurriedVisitMs)
    const due = free.filter(
      ({ visitedMs, isBehind }, index) =>
        isBehind ||
        visitedMs === Number.NEGATIVE_INFINITY ||
        (isHurried ? nowMs - visitedMs >= hurriedVisitMs : index === 0 && nowMs >= this.#nextVisitMs),
    )
    if (due.length > 0) this.#nextVisitMs = nowMs + visitMs
    return due.map(server => this.#visit(server, signal))
  }

  async #visit(server: Visited, signal: AbortSignal): Promise<Activity> {
    const { clock } = this.#world
    const { probe, commands, isBehind: isCatchingUp } = server
    server.isBehind = false
    server.isVisiting = true
    server.visitedMs = clock.monotonicMs()
    const report = await probe?.attempt(signal, session => this.#readEnds(server, session))
    if (report !== undefined) server.probesAtZxid++
    const gap = probe === null ? probeIsOff : report === null ? lacksCounts : probe.refusal
    if (report) server.report = { activity: report, atMs: clock.monotonicMs() }
    else if (gap !== null && !signal.aborted) {
      const listed = await commands.read(sinceMs => this.#expiredSince(sinceMs))
      server.report = {
        activity: { ...listed, missing: [...listed.missing, gap] },
        atMs: clock.monotonicMs(),
      }
    }
    server.isVisiting = false
    server.hasRates = ++server.visits > 1 || Boolean(report)
    const nowMs = clock.monotonicMs()
    const maxAgeMs = 60_000 + visitMs * this.#servers.size
    const reports = [...this.#servers]
      .flatMap(([name, { report }]) =>
        report !== null && nowMs - report.atMs < maxAgeMs ? { name, ...report } : [],
      )
      .sort((a, b) => b.atMs - a.atMs)
    const merged = mergeActivity(
      reports.map(({ name, activity, atMs }) => ({
        ...activity,
        withheldReplies: activity.withheldReplies.map(row => ({ ...row, server: name })),
        ended: activity.ended.map(end => ({ ...end, agoMs: end.agoMs + nowMs - atMs })),
        lockouts: activity.lockouts.map(row => ({
          ...row,
          sinceMs: row.sinceMs + nowMs - atMs,
          agoMs: row.agoMs + nowMs - atMs,
        })),
      })),
    )
    if (!isCatchingUp) this.#askAboutLosses(merged, nowMs)
    const lacksRates = this.#servers
      .values()
      .some(({ sample, hasRates }) => !hasRates && (sample === null || takesVisits(sample)))
    return {
      ...merged,
      ...(lacksRates && { lacksRates }),
      clientsOf: Object.fromEntries(reports.map(({ name, activity }) => [name, activity.clients])),
    }
  }

  async #readEnds({ name, probe }: Visited, session: ZooKeeper): Promise<void> {
    for (let pages = 0; pages < maxPagesOfEnds; pages++) {
      const cursor = this.ends.cursorOf(name)
      probe!.requests++
      const page = await readEnds(session, cursor)
      if (page === null) return
      if (page.hasGap && cursor > 0n)
        this.#world.log.warn(
          `${name} has forgotten some ended sessions, so zookeeper-clients may count too few`,
        )
      this.ends.add(name, page, this.#world.clock.monotonicMs())
      if (!page.hasMore) return
    }
  }

  /** Only the server to which a client was connected knows its address, and an alert should not fire without it. */
  #askAboutLosses({ ended }: Activity, nowMs: number): void {
    const loss = ended.find(
      ({ isExpired, ephemerals, client }) => isExpired && ephemerals > 0 && client === null,
    )
    if (loss === undefined || loss.agoMs > 2 * visitMs) return
    for (const server of this.#servers.values())
      server.isBehind ||= !server.isVisiting && server.visitedMs < nowMs - loss.agoMs
  }

  #noteExpiries(source: 'logged' | 'counted', count: number): void {
    const times = this.#expiries[source]
    times.push(...Array<number>(Math.min(count, maxExpiries)).fill(this.#world.clock.monotonicMs()))
    times.splice(0, Math.max(0, times.length - maxExpiries))
    this.#hurry()
  }

  #expiredSince(sinceMs: number): number {
    return Math.max(
      ...Object.values(this.#expiries).map(times => times.filter(ms => ms > sinceMs - hurryMs).length),
    )
  }

  #hurry(): void {
    const nowMs = this.#world.clock.monotonicMs()
    // Where sessions expire all the time, hurrying must not become the rule.
    if (nowMs > this.#hurryUntilMs + visitMs) this.#hurryUntilMs = nowMs + hurryMs
  }
}
