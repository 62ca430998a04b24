import type { Clock, Disk, Network, Random } from '@vivarium/platform'
import { z } from 'zod'
import { clusterSettings, readSettings, timeZone } from './cluster-settings.ts'
import type { PublishedLog } from './collect/log-reader.ts'
import { receiver } from './receiver-settings.ts'
import { topics } from './records.ts'

const schema = z.strictObject({
  ...clusterSettings,
  /** Logs and metrics of brokers, where the monitor can read them. */
  brokers: z
    .array(
      z.strictObject({
        /** `broker-<id>` */
        name: z.string().min(1),
        logFile: z.string().optional(),
        timeZone,
        /** URL of its Prometheus metrics: `http://host:port/metrics`. The monitor reads them with the certificates of `client`. */
        metrics: z.url().optional(),
      }),
    )
    .default([]),
  stateDirectory: z.string(),
  /** Interval between two probes of a ZooKeeper server. */
  scrapeIntervalMs: z.number().int().min(100).max(3_600_000).default(1000),
  /** Grace period of planned restarts for all rules, unless `alertsFile` overrides it for a rule. */
  restartSeconds: z.number().min(0).optional(),
  /**
   * Where to serve /status for the dashboard, /health and /ready. With `tls` (PEM strings), clients need a certificate signed
   * by `ca`.
   */
  http: z
    .strictObject({
      host: z.string().default('127.0.0.1'),
      port: z.number().int().min(1).max(65_535),
      tls: z.strictObject({ certificate: z.string(), key: z.string(), ca: z.string().optional() }).optional(),
    })
    .optional(),
  /** Receivers of alerts. `alertsFile` can name more. */
  receivers: z.array(receiver).optional(),
  /** An older name for a list with one receiver. */
  webhook: receiver.optional(),
  /** Thresholds and more receivers; reloaded whenever it changes. */
  alertsFile: z.string().optional(),
})

/** Settings of a monitor. It knows the servers only by address and log file, so they can be Apache's. */
export type MonitorConfig = z.infer<typeof schema>

/** Reads `monitor.json`. Rejects with ConfigError naming file, key, problem and fix. */
export function readConfig(disk: Disk, path: string): Promise<MonitorConfig> {
  return readSettings(disk, path, schema, 'docs/operations.md')
}

/** The options `tls` and `sasl` of a Kafka client. */
export function clientSecurity({ kerberos, ...others }: MonitorConfig['client'] = {}) {
  return {
    ...others,
    sasl: kerberos === undefined ? others.sasl : { mechanism: 'GSSAPI' as const, ...kerberos },
  }
}

/** Options for a Kafka client of the monitor. It logs nothing: the rules report what is unreachable. */
export function clientOptions(
  { bootstrapServers, client }: MonitorConfig,
  { clock, network, random }: { clock: Clock; network: Network; random?: Random },
  clientId: string,
) {
  return {
    bootstrapServers,
    ...clientSecurity(client),
    clientId,
    logger: false as const,
    clock,
    network,
    ...(random !== undefined && { random }),
  }
}

/** The logs that the monitor reads. */
export function logSources({ cluster, servers, brokers }: MonitorConfig): PublishedLog[] {
  const source = (path: string | undefined, rest: Omit<PublishedLog, 'cluster' | 'path'>) =>
    path === undefined ? [] : [{ cluster, path, ...rest }]
  return [
    ...servers.flatMap(({ name, logFile, auditFile, timeZone: zone }) => [
      ...source(logFile, { name, timeZone: zone, topic: topics.logs, skipsAudit: auditFile === logFile }),
      ...source(auditFile, {
        name: `${name}-audit`,
        timeZone: zone,
        topic: topics.audit,
        audit: { server: name, isShared: auditFile === logFile },
      }),
    ]),
    ...brokers.flatMap(({ name, logFile, timeZone: zone }) =>
      source(logFile, { name, timeZone: zone, topic: topics.brokerLogs }),
    ),
  ]
}
