import { type Cluster, type OutgoingRecord, type Producer, readTopics } from '@vivarium/kafka-client'
import type { Process, Program } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import type { App } from '../../src/index.ts'

/** `exact`: no result is missing or doubled. `complete`: none is missing or too low. */
export type Demand = 'exact' | 'complete'

/** An application to simulate, with its input and the check of its results. */
export interface Workload {
  readonly topics: readonly { name: string; partitions: number }[]
  /** Builds the application, which calls `check` as it would call another service. */
  readonly build: (check: (() => Promise<void>) | null, circuitBreaker: boolean) => App
  /** Writes a backlog before the application starts. */
  readonly filling?: Program
  readonly writing: Program
  readonly reading: Program
  readonly acknowledged: number
  /** Whether records are dated in the future. After a jump of the calendar, nothing would tell them from the others. */
  readonly hasWrongClocks?: boolean
  /** Whether a long pause closes windows for which the writer will still send records. */
  readonly closesWhenIdle?: boolean
  /** Whether the application runs to the end of the backlog. */
  readonly untilEnd?: boolean
  mistakes(demand: Demand): string[]
}

export type Results = ReadonlyMap<string, { key: string; value: number }[]>

/** Returns a program that adds the committed records of each topic in `results` to the topic's list. */
export function readingInto(results: Results): Program {
  return async process => {
    await using cluster = process.connect()
    const end = new AbortController()
    void process.stopping.then(() => end.abort())
    const from = Array.from(results.keys(), topic => ({ topic, last: Number.POSITIVE_INFINITY }))
    for await (const records of readTopics(cluster, from, { isReadCommitted: true, signal: end.signal }))
      for (const { topic, key, value } of records)
        results.get(topic)!.push({ key: `${key}`, value: Number(`${value}`) })
  }
}

export const writerAddress = '10.0.5.2'

/** The sites whose writers pause. */
export const closedSites = new WeakSet<BrokerSite>()

/** Returns a function that writes records, however long the faults last. */
export function senderOf(process: Process, cluster: Cluster, producer: Producer) {
  // Metadata that is out of date could not be read again during a long fault.
  return async (records: readonly OutgoingRecord[]): Promise<void> => {
    while (closedSites.has(process.site)) await process.pause(100)
    while (!(await Promise.allSettled(records.map(({ topic }) => cluster.topic(topic)))).every(isFulfilled))
      await process.pause(100)
    await producer.send(records)
  }
}

function isFulfilled({ status }: PromiseSettledResult<unknown>): boolean {
  return status === 'fulfilled'
}
