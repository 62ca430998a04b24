import { type Cluster, readTopics } from '@vivarium/kafka-client'
import { within } from '@vivarium/platform/internal/base'
import { holdMs, type ShippedEntry, type ShippedLog, TopicLines } from './topic-lines.ts'

/** A topic to which log shippers write raw lines, and the monitored logs in that topic. */
export interface LogTopic {
  name: string
  logs: readonly ShippedLog[]
}

/**
 * Yields batches of log entries from a shipper's topic, along with each log's current error, until the signal
 * is aborted. Reading resumes at `offsets`. Partitions without an offset start `last` records before their
 * end.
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
    isReadCommitted: false,
    signal: AbortSignal.any([signal, ended.signal]),
    fetchMaxWaitMs: 5_000,
  })
  // Return errors as values to avoid an unhandled rejection, because the promise may be awaited much later.
  const fetchNext = () => records.next().catch((error: Error) => error)
  try {
    for (let next = fetchNext(); ; ) {
      const fetched = await (lines.isEmpty ? next : within(clock, holdMs / 2, next))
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
