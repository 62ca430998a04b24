import { type Cluster, readTopics } from '@vivarium/kafka-client'
import { sleep } from '@vivarium/platform'
import { holdMs, type ShippedEntry, type ShippedLog, TopicLines } from './topic-lines.ts'

/** A topic to which shippers write raw lines, and the logs in it that the monitor wants. */
export interface LogTopic {
  name: string
  logs: readonly ShippedLog[]
}

/**
 * Yields the log entries in a shipper's topic until the signal is aborted, each time with the problems of its logs by name. Starts at
 * `offsets`, and in other partitions at the `last` records.
 */
export async function* entriesIn(
  cluster: Cluster,
  { name, logs }: LogTopic,
  { signal, ...start }: { offsets: ReadonlyMap<number, number>; last: number; signal: AbortSignal },
): AsyncGenerator<{ entries: ShippedEntry[]; problems: ReadonlyMap<string, string> }> {
  const { clock } = cluster
  const lines = new TopicLines(name, logs)
  const ended = new AbortController()
  const records = readTopics(cluster, [{ topic: name, ...start }], {
    signal: AbortSignal.any([signal, ended.signal]),
    fetchMaxWaitMs: 5_000,
  })
  // A failure is thrown where the result is used, which may be much later.
  const fetchNext = () => records.next().catch((error: Error) => error)
  try {
    for (let next = fetchNext(); ; ) {
      const fetched = await (lines.isEmpty ? next : Promise.race([next, sleep(clock, holdMs / 2)]))
      if (fetched instanceof Error) throw fetched
      if (fetched?.done === true) return
      if (fetched !== undefined) {
        for (const record of fetched.value) lines.add(record, clock.monotonicMs())
        next = fetchNext()
      }
      yield { entries: lines.takeDue(clock.monotonicMs(), clock.wallMs()), problems: lines.problems }
    }
  } finally {
    ended.abort()
  }
}
