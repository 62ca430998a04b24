import { Cluster, type ReceivedRecord, readTopics } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import type { MonitorConfig } from './config.ts'
import { objectIn } from './publish/connection.ts'
import type { AlertRecord, BrokersRecord, GroupRecord, LogRecord, MetricsRecord } from './records.ts'
import { RuleEngine, type Sample } from './rules/engine.ts'
import type { Rule } from './rules/rule.ts'
import { stepForward, stepMs } from './rules/steps.ts'
import { topics } from './topic-names.ts'
import { clientSecurity, storeOf } from './watched-settings.ts'

const sources = [topics.logs, topics.brokerLogs, topics.metrics, topics.brokers, topics.groups]

/**
 * The topics contain a sample every few seconds. A longer gap than this means that the monitor was not
 * running, or that its clock was changed.
 */
const gapMs = 20_000

/**
 * Runs the rules on the records that the monitor's topics have received since `sinceMs`. Yields the alerts
 * that would have fired or resolved.
 */
export async function* replay(
  config: MonitorConfig,
  rules: readonly Rule[],
  sinceMs: number,
): AsyncGenerator<AlertRecord> {
  const { bootstrapServers, client } = storeOf(config)
  await using cluster = new Cluster({
    bootstrapServers,
    ...clientSecurity(client),
    clientId: 'vivarium-replay',
  })
  const names = config.servers.map(({ name }) => name)
  const engine = new RuleEngine(config.cluster, names)
  engine.rules = rules
  engine.state.view.expectsBrokers = config.bootstrapServers.length > 0
  const streams = await Promise.all(
    sources.map(async topic => {
      const [found] = await offsetsOf(cluster, [{ topic, partition: 0 }], sinceMs)
      const offsets = new Map([[0, found!.offset]])
      return readTopics(cluster, [{ topic, offsets }], { isReadCommitted: false, untilEnd: true })
    }),
  )
  const maxGapMs = Math.max(gapMs, 2 * config.scrapeIntervalMs)
  const now = { nowMs: sinceMs, wallMs: Number.NEGATIVE_INFINITY }
  for await (const record of inOrder(streams)) {
    const sample = sampleIn(record)
    if (sample === null) continue
    const passedMs = record.timestampMs - now.wallMs
    // A log entry may have been published long after it was written, so only the other samples advance the
    // clock.
    if (Math.abs(passedMs) > maxGapMs && sample.kind !== 'log') {
      now.nowMs = Math.max(now.nowMs + 1, record.timestampMs)
      now.wallMs = record.timestampMs
      engine.wake(now)
    }
    while (passedMs <= maxGapMs && record.timestampMs - now.wallMs >= stepMs) yield* stepForward(engine, now)
    engine.observe(sample)
  }
}

/** null for a record that the monitor has not written. */
function sampleIn(received: ReceivedRecord): Sample | null {
  const { topic, key, value, timestampMs } = received
  if (topic === topics.groups && value === null) return { kind: 'group', id: String(key), record: null }
  const record = objectIn<{ ts: number }>(received)
  if (typeof record?.ts !== 'number') return null
  if (topic === topics.groups) return { kind: 'group', id: String(key), record: record as GroupRecord }
  if (topic === topics.metrics) return { kind: 'server', record: record as MetricsRecord }
  if (topic === topics.brokers) return { kind: 'brokers', record: record as BrokersRecord }
  return { kind: 'log', record: record as LogRecord, ageMs: Math.max(0, timestampMs - record.ts) }
}

/** Merges the records of several topics by time. Keeps one batch of each in memory. */
export async function* inOrder(
  streams: readonly AsyncGenerator<ReceivedRecord[]>[],
): AsyncGenerator<ReceivedRecord> {
  const heads = await Promise.all(streams.map(async stream => ({ stream, ...(await nextBatch(stream)) })))
  for (;;) {
    const open = heads.filter(({ records }) => records.length > 0)
    if (open.length === 0) return
    const first = open.reduce((a, b) => (b.records[b.at]!.timestampMs < a.records[a.at]!.timestampMs ? b : a))
    yield first.records[first.at++]!
    if (first.at === first.records.length) Object.assign(first, await nextBatch(first.stream))
  }
}

async function nextBatch(
  stream: AsyncGenerator<ReceivedRecord[]>,
): Promise<{ records: readonly ReceivedRecord[]; at: number }> {
  const { value, done } = await stream.next()
  return { records: done === true ? [] : value, at: 0 }
}
