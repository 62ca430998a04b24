import {
  type BatchOutcome,
  type CommitOutcome,
  type ConnectionChange,
  type DeadLetter,
  diagnostics,
  type LagReport,
  type ProcessTrace,
  type Rebalance,
  type RecordsConsumed,
  type RequestTrace,
} from '../common/diagnostics.ts'
import { type Ended, Subscriptions } from './subscriptions.ts'

type Labels = Record<string, string | number>
type MetricClass<Metric> = new (config: {
  name: string
  help: string
  labelNames: string[]
  registers: never[]
}) => Metric

interface Registry {
  removeSingleMetric(name: string): void
}

/**
 * The part of `prom-client` that this module uses. The application passes in the library, so that this
 * package needs no dependency on `prom-client`.
 */
interface PromClient {
  readonly register: Registry
  readonly Counter: MetricClass<{ inc(labels: Labels, value?: number): void }>
  readonly Gauge: MetricClass<{ set(labels: Labels, value: number): void; remove(labels: Labels): void }>
  readonly Histogram: MetricClass<{ startTimer(labels: Labels): (labels?: Labels) => number }>
}

/**
 * Adds metrics named `kafka_client_*` to a prom-client registry. The metrics cover all clients in this
 * thread. Dispose of the result to remove the metrics.
 *
 * @example instrumentWithPrometheus(await import('prom-client'))
 */
export function instrumentWithPrometheus(prom: PromClient, registry: Registry = prom.register): Disposable {
  const subscriptions = new Subscriptions()
  const metric = <Metric>(Class: MetricClass<Metric>, suffix: string, help: string, labels: string[]) => {
    const name = `kafka_client_${suffix}`
    subscriptions.defer(() => registry.removeSingleMetric(name))
    return new Class({ name, help, labelNames: ['client_id', ...labels], registers: [registry as never] })
  }
  const outcomeOf = (error: unknown) => (error === null ? 'success' : 'failure')

  const produced = metric(
    prom.Counter,
    'produced_records_total',
    'Records that were acknowledged or given up.',
    ['topic', 'outcome'],
  )
  const producedBytes = metric(
    prom.Counter,
    'produced_bytes_total',
    'Acknowledged bytes, before compression.',
    ['topic'],
  )
  subscriptions.on<BatchOutcome>(
    diagnostics.batch,
    ({ clientId: client_id, topic, records, bytes, error }) => {
      produced.inc({ client_id, topic, outcome: outcomeOf(error) }, records)
      if (error === null) producedBytes.inc({ client_id, topic }, bytes)
    },
  )

  const consumed = metric(prom.Counter, 'consumed_records_total', 'Records handed to the program.', [
    'group',
    'topic',
  ])
  subscriptions.on<RecordsConsumed>(
    diagnostics.consume,
    ({ clientId: client_id, groupId: group, topic, records }) =>
      consumed.inc({ client_id, group, topic }, records),
  )

  const deadLetters = metric(prom.Counter, 'dead_letters_total', 'Records written to a dead-letter topic.', [
    'group',
    'topic',
  ])
  subscriptions.on<DeadLetter>(diagnostics.deadLetter, ({ clientId: client_id, groupId: group, topic }) =>
    deadLetters.inc({ client_id, group, topic }),
  )

  const commits = metric(prom.Counter, 'commits_total', 'Commits of offsets.', ['group', 'outcome'])
  subscriptions.on<CommitOutcome>(diagnostics.commit, ({ clientId: client_id, groupId: group, error }) =>
    commits.inc({ client_id, group, outcome: outcomeOf(error) }),
  )

  const lag = metric(
    prom.Gauge,
    'consumer_lag',
    'Records between the last processed one and the high watermark.',
    ['group', 'topic', 'partition'],
  )
  subscriptions.on<LagReport>(diagnostics.lag, ({ clientId: client_id, groupId: group, partitions }) => {
    for (const { topic, partition, lag: records } of partitions)
      lag.set({ client_id, group, topic, partition }, records)
  })

  const rebalances = metric(
    prom.Counter,
    'rebalance_events_total',
    'Times that partitions were assigned, revoked or lost.',
    ['group', 'type'],
  )
  subscriptions.on<Rebalance>(
    diagnostics.rebalance,
    ({ clientId: client_id, groupId: group, type, partitions }) => {
      rebalances.inc({ client_id, group, type })
      if (type !== 'assigned')
        for (const { topic, partition } of partitions) lag.remove({ client_id, group, topic, partition })
    },
  )

  const connections = metric(
    prom.Counter,
    'connection_events_total',
    'Connections that were opened or closed.',
    ['broker', 'type'],
  )
  subscriptions.on<ConnectionChange>(diagnostics.connection, ({ clientId: client_id, broker, isOpen }) =>
    connections.inc({ client_id, broker, type: isOpen ? 'opened' : 'closed' }),
  )

  const timers = new WeakMap<object, (labels: Labels) => number>()
  const stopTimer = (trace: Ended<object>) =>
    timers.get(trace)?.({ outcome: 'error' in trace ? 'failure' : 'success' })
  const handlers = metric(prom.Histogram, 'process_duration_seconds', 'Calls of handlers.', [
    'group',
    'topic',
    'outcome',
  ])
  subscriptions.on<ProcessTrace>(diagnostics.process.start, trace =>
    timers.set(
      trace,
      handlers.startTimer({
        client_id: trace.clientId,
        group: trace.groupId,
        topic: trace.records[0]!.topic,
      }),
    ),
  )
  subscriptions.on(diagnostics.process.asyncEnd, stopTimer)
  const requests = metric(prom.Histogram, 'request_duration_seconds', 'Requests to brokers.', [
    'api',
    'outcome',
  ])
  subscriptions.on<RequestTrace>(diagnostics.request.start, trace =>
    timers.set(trace, requests.startTimer({ client_id: trace.clientId, api: trace.api })),
  )
  subscriptions.on(diagnostics.request.asyncEnd, stopTimer)
  return subscriptions
}
