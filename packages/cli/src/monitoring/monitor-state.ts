// Reads the monitor's current state. Asks the monitor over HTTP first, which works even while Kafka is down,
// and falls back to reading the monitor's topics.
import { type Cluster, readTopics } from '@vivarium/kafka-client'
import type { AlertRecord, BrokersRecord, MetricsRecord, MonitorStatus, Silence } from '@vivarium/monitor'
import { topics } from '@vivarium/monitor/internal/client'
import { reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import type { Output } from '../tool/output.ts'
import type { FoundMonitor } from './find-monitor.ts'

/**
 * Asks the monitor for its status over HTTP. Returns null if that is not possible. If the monitor was
 * expected to answer, prints a notice with the reason for the failure.
 */
export async function askStatus({ client }: FoundMonitor, out: Output): Promise<MonitorStatus | null> {
  if (client === null) return null
  try {
    return await client.status(null)
  } catch (error) {
    reportIfBug(error)
    out.notice(
      `The monitor at ${client.host} does not answer (${(error as Error).message}). Using its topics instead.`,
    )
    return null
  }
}

/**
 * Returns the alerts that are pending or firing. Also returns the last ones that were resolved, and the
 * silences, indexed by their keys.
 */
export async function openAlerts(monitor: FoundMonitor, out: Output) {
  const isOpen = ({ state }: AlertRecord) => state === 'firing' || state === 'pending'
  const isResolved = ({ state }: AlertRecord) => state === 'resolved'
  const status = await askStatus(monitor, out)
  if (status !== null) {
    const { alerts = [], history = [], silences } = status
    return {
      alerts: alerts.filter(isOpen),
      resolved: history.filter(isResolved),
      silences: new Map(silences),
    }
  }
  await using cluster = await monitor.connect(topics.alerts)
  const alerts = await newestByKey<AlertRecord>(cluster, topics.alerts, Infinity)
  const silences = await newestByKey<Silence>(cluster, topics.silences, Infinity)
  // Also return the time of the newest sample, so that the caller can tell a dead monitor from a cluster
  // without alerts.
  const samples = await newestSamples(cluster)
  const newestMs = Math.max(0, ...[...samples.servers, ...samples.brokers].map(({ ts }) => ts))
  const history = await newestByKey<AlertRecord>(cluster, topics.history, recentTransitions)
  const resolved = [...history.values()].filter(isResolved)
  return { alerts: [...alerts.values()].filter(isOpen), resolved, silences, newestMs }
}

/** The names of the ZooKeeper servers and brokers that the monitor watches, including those that are down. */
export async function watchedNames(monitor: FoundMonitor, status: MonitorStatus | null): Promise<string[]> {
  const { config } = monitor
  const configured = config === null ? [] : [...config.servers, ...config.brokers].map(({ name }) => name)
  let samples: Samples
  if (status !== null)
    samples = { servers: status.servers, brokers: status.brokers === null ? [] : [status.brokers] }
  else {
    await using cluster = await monitor.connect(topics.silences)
    samples = await newestSamples(cluster)
    configured.push(...[...cluster.brokers.keys()].flatMap(id => (config === null ? [`broker-${id}`] : [])))
  }
  const servers = samples.servers.map(({ server }) => server)
  const brokers = samples.brokers.flatMap(record => record.brokers).map(({ id }) => `broker-${id}`)
  return [...new Set([...configured, ...servers, ...brokers])]
}

interface Samples {
  servers: readonly MetricsRecord[]
  brokers: readonly BrokersRecord[]
}

/**
 * The number of recent sample records to read. The monitor samples each server once a second, so these
 * records include every server.
 */
const recentSamples = 200
const recentTransitions = 100

async function newestSamples(cluster: Cluster): Promise<Samples> {
  const servers = await newestByKey<MetricsRecord>(cluster, topics.metrics, recentSamples)
  const brokers = await newestByKey<BrokersRecord>(cluster, topics.brokers, 1)
  return { servers: [...servers.values()], brokers: [...brokers.values()] }
}

/**
 * The newest value of each key among the last records of a topic. A tombstone, or a value that is not JSON,
 * removes its key.
 */
async function newestByKey<T>(cluster: Cluster, topic: string, last: number): Promise<Map<string, T>> {
  const values = new Map<string, T>()
  if ((await cluster.refresh([topic])).length === 0) return values
  for await (const records of readTopics(cluster, [{ topic, last }], {
    isReadCommitted: false,
    untilEnd: true,
  }))
    for (const { key, value } of records) {
      const parsed: T | null = value === null ? null : tryParseJson(value.toString())
      if (parsed == null) values.delete(`${key}`)
      else values.set(`${key}`, parsed)
    }
  return values
}
