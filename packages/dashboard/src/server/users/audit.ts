import { Admin, type Cluster, KafkaError, Producer, readTopics } from '@vivarium/kafka-client'
import { DeliveryTimeoutError } from '@vivarium/kafka-client/internal'
import { type Disk, type Log, sleep } from '@vivarium/platform'
import { keepNewest, reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import { maxAuditEntries } from '../../api/limits.ts'
import type { AuditEntry } from '../../api/users.ts'
import { readable } from '../brokers/broker-pings.ts'
import { RequestError } from '../http.ts'
import { auditTopic } from './user.ts'

const dayMs = 24 * 3_600_000
const keptMs = 365 * dayMs
const replicas = 3
/** Most searches end within this many of the newest entries, so those are read first. */
const recent = 5_000
/** The same refusal of a polled request is noted once in this time. */
const repeatMs = 3_600_000
const maxRemembered = 1_000
/** A longer action takes several records, so that each fits the brokers' default size limit. */
const maxActionLength = 100_000
/** This many entries wait for Kafka in an outage. Older ones are only in the file and in the dashboard's own log. */
const maxUnstored = 1_000
const retryMs = 5_000

/** Records who did what with the dashboard: as a JSON line in a file, and as a record in a topic. */
export class Audit {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #producer: Producer
  readonly #disk: Disk
  readonly #log: Log
  readonly #file: string | null
  /** When each refusal of a polled request was last noted. */
  readonly #notedMs = new Map<string, number>()
  /** The entries that the topic lacks so far, the oldest first. */
  readonly #unstored = new Set<AuditEntry>()
  readonly #closing = new AbortController()
  #hasTopic = false
  #writing: Promise<unknown> = Promise.resolve()
  #publishing: Promise<unknown> = Promise.resolve()

  /** `file`: null for none. */
  constructor(cluster: Cluster, file: string | null, { disk, log }: { disk: Disk; log: Log }) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#file = file
    this.#disk = disk
    this.#log = log
    this.#producer = new Producer(cluster, { deliveryTimeoutMs: 10_000 })
  }

  /** Stores an entry without delaying the request that it is about. */
  note(entry: AuditEntry, { isPolled = false } = {}): void {
    if (isPolled && this.#isRepeated(entry)) return
    const line = JSON.stringify(entry)
    const complain = (error: Error) => {
      reportIfBug(error)
      this.#log.error(`An entry of the audit log could not be stored: ${error.message} ${line}`)
    }
    this.#writing = this.#writing.then(() => this.#append(line)).catch(complain)
    // While no broker answers, the file is still written.
    const published = this.#store(partsOf(entry), complain)
    this.#publishing = this.#publishing.then(() => published)
  }

  /** Publishes the parts of an entry, and retries until an outage is over. Reports only the first failure. */
  async #store(parts: readonly AuditEntry[], complain: (error: Error) => void): Promise<void> {
    const { signal } = this.#closing
    for (const part of parts) this.#unstored.add(part)
    keepNewest(this.#unstored, maxUnstored)
    for (let attempt = 1; this.#unstored.has(parts.at(-1)!); attempt++)
      try {
        await this.#publish(parts)
        for (const part of parts) this.#unstored.delete(part)
      } catch (error) {
        const mayPass =
          error instanceof DeliveryTimeoutError || (error instanceof KafkaError && error.isRetriable)
        if (attempt === 1 || !mayPass) complain(error as Error)
        if (!mayPass) return
        await sleep(this.#cluster.clock, retryMs, signal)
        if (signal.aborted) return
      }
  }

  #isRepeated({ ts, ...entry }: AuditEntry): boolean {
    const key = JSON.stringify(entry)
    if (ts < (this.#notedMs.get(key) ?? Number.NEGATIVE_INFINITY) + repeatMs) return true
    this.#notedMs.set(key, ts)
    keepNewest(this.#notedMs, maxRemembered)
    return false
  }

  /** The newest entries of the whole log that contain all words, newest first. They include those that wait for Kafka. */
  async newest(search: string): Promise<AuditEntry[]> {
    const words = search.toLowerCase().split(/\s+/)
    const waiting = [...this.#unstored].filter(entry => hasAll(words, JSON.stringify(entry)))
    const stored = await this.#read(words).catch(error => {
      if (!(error instanceof KafkaError)) throw error
      const file = this.#file === null ? '' : ` All entries are in ${this.#file}.`
      throw new RequestError(
        503,
        `The newest entries are missing here, because Kafka fails: ${error.message}.${file}`,
      )
    })
    const known = new Set(stored.map(entry => JSON.stringify(entry)))
    const missing = waiting
      .filter(entry => !known.has(JSON.stringify(entry)))
      .map(entry => (this.#unstored.has(entry) ? { ...entry, isUnstored: true as const } : entry))
    // An entry that has waited reaches the topic after later ones.
    return [...stored, ...missing]
      .sort((a, b) => a.ts - b.ts)
      .slice(-maxAuditEntries)
      .reverse()
  }

  async #read(words: readonly string[]): Promise<AuditEntry[]> {
    if ((await this.#cluster.refresh([auditTopic])).length === 0) return []
    // Fail at once, because the page shows its old entries for as long as a reader retries.
    if ((await readable(this.#cluster, [{ topic: auditTopic, partition: 0 }])).length === 0)
      throw new KafkaError(`the leader of ${auditTopic} does not respond`)
    const found = await this.#search(words, recent)
    return found.length === maxAuditEntries ? found : this.#search(words, Number.MAX_SAFE_INTEGER)
  }

  async #search(words: readonly string[], last: number): Promise<AuditEntry[]> {
    let found: AuditEntry[] = []
    for await (const records of readTopics(this.#cluster, [{ topic: auditTopic, last }], {
      untilEnd: true,
    })) {
      for (const { value } of records) {
        const text = value?.toString() ?? ''
        if (hasAll(words, text)) found.push(...entriesIn(text))
      }
      found = found.slice(-maxAuditEntries)
    }
    return found
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([this.#writing, this.#publishing])
    this.#producer.stop()
  }

  /** Opens the file for each line, so that others may rotate it. */
  async #append(line: string): Promise<void> {
    if (this.#file === null) return
    const file = await this.#disk.open(this.#file, 'append-or-create')
    try {
      await file.write([Buffer.from(`${line}\n`)], await file.size())
    } finally {
      await file.close()
    }
  }

  async #publish(entries: readonly AuditEntry[]): Promise<void> {
    if (!this.#hasTopic) {
      if ((await this.#cluster.refresh([auditTopic])).length === 0) {
        const replicationFactor = Math.min(replicas, this.#cluster.brokers.size)
        // Without its own values, the topic would follow the brokers' defaults, which users of the dashboard can change.
        const configs = {
          'retention.ms': String(keptMs),
          'retention.bytes': '-1',
          'cleanup.policy': 'delete',
        }
        await this.#admin.createTopics([{ name: auditTopic, partitions: 1, replicationFactor, configs }])
      }
      this.#hasTopic = true
    }
    await this.#producer.send(
      entries.map(entry => ({ topic: auditTopic, key: null, value: JSON.stringify(entry) })),
    )
  }
}

function hasAll(words: readonly string[], text: string): boolean {
  return words.every(word => text.toLowerCase().includes(word))
}

function partsOf(entry: AuditEntry): AuditEntry[] {
  const length = Math.ceil(entry.action.length / maxActionLength)
  if (length <= 1) return [entry]
  return Array.from({ length }, (_, index) => {
    const text = entry.action.slice(index * maxActionLength, (index + 1) * maxActionLength)
    return { ...entry, action: `(part ${index + 1} of ${length}) ${text}` }
  })
}

/** The entry in a record. Other programs may have written something else into the topic. */
function entriesIn(text: string): AuditEntry[] {
  const entry = tryParseJson(text)
  return typeof entry?.ts === 'number' && typeof entry.action === 'string' ? [entry] : []
}
