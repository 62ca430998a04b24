import type { StoredProtection } from '../protection.ts'

/** The options of `vivarium up`. */
export interface UpOptions {
  /** Folder for data, logs and generated configuration. */
  dataDirectory: string
  /** Number of ZooKeeper servers. */
  servers: number
  brokers: number
  host: string
  /** First client port. The ports of quorum, AdminServer and elections are higher by 707, 1000 and 1707. */
  zookeeperPort: number
  /** First broker port. Metrics and health are on ports higher by 1000. */
  kafkaPort: number
  dashboardPort: number
  registryPort: number
  /** Port at which the monitor serves its status to the dashboard. Missing until a free one is found. */
  monitorPort?: number
  withMonitor: boolean
  withDashboard: boolean
  withRegistry: boolean
  /** Whether the dashboard refuses changes. */
  readOnly: boolean
  /** URL of a reverse proxy in front of the dashboard. */
  publicUrl?: string | undefined
  /** Whether users log in to the dashboard. */
  asksForNames: boolean
  /** TLS, users and ACLs; null for a cluster without access control. */
  protection: StoredProtection | null
  /** Whether an earlier start has protected the data. Its znodes then still belong to that protection. */
  wasProtected: boolean
  /** Whether no broker has run on the data directory yet. */
  isFirstStart: boolean
  /** Webhook URL for alerts, or null. */
  webhook: string | null
  /** URL of a schema registry that runs elsewhere, or null. */
  schemaRegistry: string | null
  kafkaConnect?: string | undefined
}

export type Role = 'server' | 'broker' | 'registry' | 'monitor' | 'dashboard'

/** A process of the cluster. */
export interface PlannedProcess {
  /** Name that is shown to users: `server-1`, `broker-0`, `registry`, `monitor` or `dashboard`. */
  name: string
  role: Role
  /** Package whose `src/main.ts` it runs. */
  package: 'zookeeper-server' | 'broker' | 'registry' | 'monitor' | 'dashboard'
  configFile: string
  logFile: string
  /** The audit log of a ZooKeeper server with `audit.enable=true`. */
  auditFile?: string
  /** Its address; null for the monitor, which does not listen. */
  address: { host: string; port: number } | null
  /** Address of its endpoints `/metrics`, `/health` and `/ready`; null if it has none. */
  pages: { host: string; port: number } | null
  ports: readonly PlannedPort[]
}

/** A port that a process listens on. */
export interface PlannedPort {
  port: number
  /** The option that sets it, such as `--kafka-port`. */
  option: string
  /** Difference between this port and the one that the option sets. */
  distance: number
}

/** Processes, and the files to write before they start, by path. */
export interface Plan {
  processes: readonly PlannedProcess[]
  files: ReadonlyMap<string, string>
}

/** Joins parts of a path below the data directory. */
export type PathBelow = (...parts: string[]) => string

/** Metrics and health of a server are served on a port higher by this. */
export const metricsPortDistance = 1000

/**
 * Plans a process that runs only once per cluster. The command-line option `--<role>-port` sets the port in
 * `address`.
 */
export function planSingle(
  role: 'registry' | 'monitor' | 'dashboard',
  address: PlannedProcess['address'],
  config: { file: string; text: string },
  at: PathBelow,
): Plan {
  const [configFile, logFile] = [at('config', config.file), at('logs', `${role}.log`)]
  const ports = address === null ? [] : [{ port: address.port, option: `--${role}-port`, distance: 0 }]
  return {
    processes: [{ name: role, role, package: role, configFile, logFile, address, pages: null, ports }],
    files: new Map([[configFile, config.text]]),
  }
}
