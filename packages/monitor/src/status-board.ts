import type { Alerter } from './alerts/alerter.ts'
import { Journal } from './journal.ts'
import type { AlertRecord, BrokersRecord, MetricsRecord, MonitorStatus } from './records.ts'
import type { Sample } from './rules/engine.ts'

const maxHistory = 100

/** The latest samples and transitions, for a dashboard whose topics are stale. */
export class StatusBoard {
  readonly journal: Journal
  readonly #cluster: string
  readonly #startedMs: number
  readonly #servers = new Map<string, MetricsRecord>()
  #brokers: BrokersRecord | null = null
  history: readonly AlertRecord[] = []
  #changes = 0

  constructor(cluster: string, startedMs: number) {
    this.#cluster = cluster
    this.#startedMs = startedMs
    this.journal = new Journal(String(startedMs))
  }

  add(sample: Sample): void {
    if (sample.kind === 'server') this.#servers.set(sample.record.server, sample.record)
    if (sample.kind === 'brokers') this.#brokers = sample.record
  }

  /** Gives the status a new version, even without transitions. */
  addTransitions(transitions: readonly AlertRecord[]): void {
    for (const alert of transitions) this.journal.add('alert', alert)
    const sent = transitions.filter(({ state }) => state === 'firing' || state === 'resolved')
    this.history = [...this.history, ...sent].slice(-maxHistory)
    this.#changes++
  }

  /** Replaces the standby's alert history with the active monitor's history. */
  mirror(history: readonly AlertRecord[]): void {
    const known = new Set(this.history.map(({ id }) => id))
    this.addTransitions(history.filter(({ id }) => !known.has(id)))
    this.history = [...history]
  }

  status(now: Pick<Alerter, 'ageMs' | 'alerts' | 'notifier'>, known: string | null): MonitorStatus {
    const version = `${this.#startedMs}-${this.#changes}`
    return {
      cluster: this.#cluster,
      ageMs: now.ageMs,
      servers: [...this.#servers.values()],
      brokers: this.#brokers,
      version,
      silences: now.notifier.silencesToSave,
      ...(known !== version && { alerts: now.alerts, history: [...this.history] }),
    }
  }
}
