import type { Clock, Log } from '@vivarium/platform'
import type { AlertRecord } from '../records.ts'
import { resolutionOf } from '../rules/lifecycle.ts'
import { topics } from '../topic-names.ts'
import { type Connection, type Outgoing, objectIn } from './connection.ts'
import { RecordBuffer } from './record-buffer.ts'

const maxBytes = 16 * 2 ** 20
/**
 * The maximum number of unpublished alert transitions that are saved. At startup, the monitor reads this many
 * records from the end of the history topic, to find out which of the saved transitions have already been
 * written.
 */
const maxUnpublished = 2_000

/** Writes the transitions of alerts into their topics, in order and exactly once each. */
export class AlertLog {
  readonly #connection: Connection
  readonly #buffer: RecordBuffer
  /** Transitions that wait until the history has been read; null after that. */
  #early: AlertRecord[] | null
  /** The summary of each firing alert in the topic, by fingerprint. */
  readonly #summaries = new Map<string, string>()

  /** `unpublished`: transitions of an earlier run that may not have reached the topics. */
  constructor(
    connection: Connection,
    world: { clock: Clock; log: Log },
    unpublished: readonly AlertRecord[],
  ) {
    this.#connection = connection
    this.#buffer = new RecordBuffer(topics.alerts, connection, world, maxBytes)
    this.#early = [...unpublished]
  }

  get unpublished(): AlertRecord[] {
    const buffered = this.#buffer.records
      .filter(({ topic }) => topic === topics.history)
      .slice(-maxUnpublished)
    return this.#early?.slice(-maxUnpublished) ?? buffered.map(({ value }) => JSON.parse(value!))
  }

  /**
   * Waits until the brokers are reachable. Resolves to the alerts that the `alerts` topic lists as open. An
   * alert is left out if this monitor has a newer transition for that alert.
   */
  async open(): Promise<AlertRecord[]> {
    const connection = this.#connection
    const read = async () => {
      const written = new Set<string | undefined>()
      for await (const records of connection.tail(topics.history, maxUnpublished))
        for (const record of records) written.add(objectIn<AlertRecord>(record)?.id)
      return { written, newest: await this.#readNewest() }
    }
    const found = await connection.retry('read the reported alerts', read)
    if (found === null) return []
    const early = this.#early!
    this.#early = null
    for (const alert of early) {
      if (!found.written.has(alert.id)) this.#buffer.add(recordOf(topics.history, alert))
      this.#buffer.add(recordOf(topics.alerts, alert))
      found.newest.delete(alert.fingerprint)
    }
    void this.#buffer.flush()
    return [...found.newest.values()].filter(isOpen)
  }

  /**
   * Corrects the alert records that the peer wrote while both monitors were active. `now` returns this
   * monitor's open alerts and the wall-clock time.
   */
  async reconcile(now: () => { alerts: readonly AlertRecord[]; wallMs: number }): Promise<void> {
    const newest = await this.#connection.retry('read the reported alerts', () => this.#readNewest())
    if (newest === null) return
    const { alerts, wallMs } = now()
    const open = new Set(alerts.map(({ fingerprint }) => fingerprint))
    const ended = [...newest.values()].filter(isOpen).filter(({ fingerprint }) => !open.has(fingerprint))
    const overwritten = alerts.filter(({ fingerprint, id }) => newest.get(fingerprint)?.id !== id)
    for (const alert of [...ended.map(alert => resolutionOf(alert, wallMs)), ...overwritten])
      this.#buffer.add(recordOf(topics.alerts, alert))
    await this.#buffer.flush()
  }

  add(transitions: readonly AlertRecord[]): void {
    for (const alert of transitions) {
      if (alert.state === 'firing') this.#summaries.set(alert.fingerprint, alert.annotations.summary)
      else this.#summaries.delete(alert.fingerprint)
      if (this.#early !== null) this.#early.push(alert)
      else for (const topic of [topics.history, topics.alerts]) this.#buffer.add(recordOf(topic, alert))
    }
    this.#early?.splice(0, this.#early.length - 10 * maxUnpublished)
    void this.#buffer.flush()
  }

  /** Writes the newest summaries of firing alerts, for example the current lag of a group. */
  refresh(firing: readonly AlertRecord[]): void {
    if (this.#early !== null || this.#buffer.stalledMs > 0) return
    for (const alert of firing) {
      if (this.#summaries.get(alert.fingerprint) === alert.annotations.summary) continue
      this.#summaries.set(alert.fingerprint, alert.annotations.summary)
      this.#buffer.add(recordOf(topics.alerts, alert))
    }
    void this.#buffer.flush()
  }

  flush(): Promise<void> {
    return this.#buffer.flush()
  }

  /** The newest record of each alert, by fingerprint. */
  async #readNewest(): Promise<Map<string, Partial<AlertRecord> | null>> {
    const newest = new Map<string, Partial<AlertRecord> | null>()
    for await (const records of this.#connection.tail(topics.alerts, Number.POSITIVE_INFINITY))
      for (const record of records) newest.set(String(record.key), objectIn(record))
    return newest
  }
}

function isOpen(alert: Partial<AlertRecord> | null): alert is AlertRecord {
  const isWhole =
    typeof alert?.rule === 'string' &&
    alert.labels != null &&
    alert.annotations != null &&
    Number.isFinite(alert.startsAt)
  return isWhole && (alert.state === 'firing' || alert.state === 'pending')
}

function recordOf(topic: string, alert: AlertRecord): Outgoing {
  return { topic, key: alert.fingerprint, value: JSON.stringify(alert), timestampMs: alert.ts }
}
