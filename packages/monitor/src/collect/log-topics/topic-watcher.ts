import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { sleep } from '@vivarium/platform'
import type { LogRecord } from '../../records.ts'
import type { Position } from '../log-files/log-follower.ts'
import { isParsed } from '../log-files/log-reader.ts'
import { entriesIn, type LogTopic } from './topic-logs.ts'

/** The number of existing records per partition that are read when there is no saved position. */
const maxBacklogRecords = 5_000
const retryMs = 2_000

/** Reads a shipper's topic for the alert rules, and tracks whether the topic's lines can be parsed. */
export class TopicWatcher {
  readonly #topic: LogTopic
  readonly #cluster: Cluster
  /** For each partition, the position of the last entry passed to the alert rules, keyed by `source.file`. */
  readonly #positions: Map<string, Position>
  /** Errors that affect an individual log rather than the whole topic, keyed by log name. */
  #logProblems: ReadonlyMap<string, string> = new Map()
  /** Why the topic cannot be read. */
  #problem: string | null = null

  constructor(topic: LogTopic, cluster: Cluster, earlier: ReadonlyMap<string, Position>) {
    this.#topic = topic
    this.#cluster = cluster
    this.#positions = new Map([...earlier].filter(([key]) => key.startsWith(`kafka://${topic.name}/`)))
  }

  get positions(): [string, Position][] {
    return [...this.#positions]
  }

  /** The name and error of each log that cannot be read. */
  get problems(): [string, string][] {
    const { name: topic, logs } = this.#topic
    return logs.flatMap(({ name }): [string, string][] => {
      const problem = this.#problem ?? this.#logProblems.get(name) ?? null
      return problem === null ? [] : [[name, `topic ${topic}: ${problem}`]]
    })
  }

  async run(onEntry: (record: LogRecord, ageMs: number) => void, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(this.#cluster.clock, retryMs, signal))
      try {
        const exists = (await this.#cluster.refresh([this.#topic.name])).length > 0
        this.#problem = exists ? null : 'it does not exist, or the monitor may not describe it'
        if (exists) await this.#read(onEntry, signal)
      } catch (error) {
        if (!(error instanceof KafkaError) && !signal.aborted) throw error
        // Ignore retriable errors, because separate alerts report unavailable brokers.
        if (error instanceof KafkaError && !error.isRetriable) this.#problem = error.message
      }
  }

  async #read(onEntry: (record: LogRecord, ageMs: number) => void, signal: AbortSignal): Promise<void> {
    const offsets = new Map(
      this.#positions.values().map(({ file, offset }) => [Number(file.split('/').at(-1)), offset + 1]),
    )
    const start = { offsets, last: maxBacklogRecords, signal }
    for await (const { entries, problems } of entriesIn(this.#cluster, this.#topic, start)) {
      this.#problem = null
      this.#logProblems = problems
      for (const { record, ageMs } of entries) {
        const { source } = record
        this.#positions.set(source.file, { file: source.file, offset: source.offset })
        if (isParsed(record)) onEntry(record, ageMs)
      }
    }
  }
}
