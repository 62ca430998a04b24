// The part of their settings that monitor and dashboard share. For Vivarium's own packages.
import { parseConnectString } from '@vivarium/zookeeper-client'
import { z } from 'zod'
import { kafkaClient, zooKeeperClient } from './client-settings.ts'
import { hasOneLog, logSettings, oneLog } from './log-settings.ts'

const bootstrapServer = z
  .string()
  .regex(/^[^,;]+:\d{1,5}$/, 'is not host:port; list each broker as a separate string')

export { followClientCertificates, followServerCertificate, pemsOf } from './certificate-files.ts'
export { clientSecurity, type KafkaClientSettings, type ZooKeeperClientSettings } from './client-settings.ts'

const server = z
  .strictObject({
    name: z.string().min(1),
    myid: z.number().int().optional(),
    /** `host:port`. */
    address: z.string().check(({ value, issues }) => {
      try {
        if (parseConnectString(value).hosts.length > 1)
          throw new Error(`"${value}" names several servers; give each its own entry`)
      } catch (error) {
        issues.push({ code: 'custom', input: value, message: (error as Error).message })
      }
    }),
    ...logSettings,
    /** The file with the server's audit log, which may be `logFile`. The monitor publishes its events to `zookeeper-audit`. */
    auditFile: z.string().optional(),
  })
  .refine(hasOneLog, oneLog)

/** The settings that describe a cluster, so that both programs accept the same lines. */
export const watchedSettings = {
  cluster: z.string().min(1).default('vivarium'),
  /** Empty for a Kafka cluster without ZooKeeper. */
  servers: z.array(server).default([]),
  /** Empty for an ensemble without Kafka. */
  bootstrapServers: z.array(bootstrapServer).default([]),
  /** How to connect to the brokers, if they require TLS or authentication. */
  client: kafkaClient.optional(),
  /** How to connect to the ZooKeeper servers, if they require TLS or authentication. The monitor needs only TLS there. */
  zookeeper: zooKeeperClient.optional(),
  /** Other brokers for the monitor's topics. Nothing is written to the watched ones then. */
  store: z
    .strictObject({
      bootstrapServers: z.array(bootstrapServer).min(1),
      client: kafkaClient.optional(),
      /** With this, `vivarium watch` runs the broker, and keeps its data there. */
      directory: z.string().optional(),
    })
    .optional(),
}

type ClusterSettings = z.infer<z.ZodObject<typeof watchedSettings>>

/** Reports a file that leaves nothing to watch, or no place for the topics. */
export function checkCluster({ value, issues }: z.core.ParsePayload<ClusterSettings>): void {
  const { servers, bootstrapServers, store } = value
  if (bootstrapServers.length > 0) return
  const refuse = (key: string, message: string) =>
    issues.push({ code: 'custom', input: value, path: [key], message })
  if (servers.length === 0)
    refuse('bootstrapServers', 'it is missing, and so is servers; give one of them or both')
  else if (store === undefined)
    refuse('bootstrapServers', 'it is missing, and so is store; the topics need brokers')
  else if (servers.some(({ logTopic }) => logTopic))
    refuse('bootstrapServers', 'it is missing, but logTopic needs it')
}

/** The brokers with the monitor's topics. */
export function storeOf(settings: ClusterSettings): Pick<ClusterSettings, 'bootstrapServers' | 'client'> {
  return settings.store ?? settings
}

/** Lets monitor and dashboard share a file: each reads the keys in its own section as if they were at the top, and skips the other's. */
export function withSection<T>(section: 'forMonitor' | 'forDashboard', schema: z.ZodType<T>): z.ZodType<T> {
  const sections = z.looseObject({
    forMonitor: z.looseObject({}).optional(),
    forDashboard: z.looseObject({}).optional(),
  })
  return sections
    .transform(({ forMonitor, forDashboard, ...shared }): unknown => ({
      ...shared,
      ...{ forMonitor, forDashboard }[section],
    }))
    .pipe(schema)
}
