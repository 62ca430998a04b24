import type {
  AlertRecord,
  BrokerStatus,
  BrokersRecord,
  GroupRecord,
  GroupVerdict,
  MetricsRecord,
  Silence,
} from '@vivarium/monitor'
import type { Part } from './parts.ts'
import type { Me } from './users.ts'

// GET /api/live sends a Snapshot as event `snapshot`, then at most two Updates per second as event `update`.
// With `brief=true`, the lists in these events stay short even in a large cluster; see Brief.

export interface ServerView {
  name: string
  address: string
  /** The newest sample of the server; null until there is one. */
  metrics: MetricsRecord | null
}

/** One point of the charts: the work of a ZooKeeper server since the previous sample. */
export interface Sample {
  ts: number
  server: string
  role: MetricsRecord['role']
  /** Mean latency of the requests since then; null if there were none. */
  latencyMs: number | null
  requestsPerSecond: number | null
  connections: number | null
}

export interface ThroughputSample {
  ts: number
  recordsPerSecond: number
}

export interface SilenceView extends Silence {
  /** The silenced alert's fingerprint, a rule's name, or `maintenance` and the name of a server or broker. */
  key: string
}

export interface BrokersView extends BrokersRecord {
  brokers: BrokerView[]
  /** The time of the last backup, as last reported by a broker. It stays known while the brokers are down. */
  lastBackupMs?: number | undefined
}

export interface BrokerView extends BrokerStatus {
  /**
   * Time since the broker's last answer to the dashboard; missing if it answers in time, or refuses
   * connections.
   */
  silentMs?: number
}

/** State that more than one page shows. */
export interface Live {
  servers: ServerView[]
  /** null until the monitor has sampled the brokers. */
  brokers: BrokersView | null
  groups: GroupRecord[]
  /** The newest state of each alert. */
  alerts: AlertRecord[]
  /** Changes of alerts, newest first. */
  history: AlertRecord[]
  silences: SilenceView[]
}

/** The dashboard of another cluster. */
export interface OtherCluster {
  name: string
  url: string
  production?: boolean | undefined
}

export interface Snapshot extends Live {
  cluster: string
  /** Both as in dashboard.json. */
  production?: boolean | undefined
  otherClusters?: OtherCluster[] | undefined
  allowsSilences?: boolean | undefined
  /** Set if the cluster runs without Kafka or without ZooKeeper, and names the missing component. */
  lacks?: Part | undefined
  hasRegistry?: boolean
  /** The `restartCommand` setting of dashboard.json. */
  restartCommand?: string | undefined
  isReadOnly: boolean
  me: Me
  /**
   * The server's current time. `lastDataMs` is when the monitor's latest record arrived, or null if no record
   * has arrived.
   */
  nowMs: number
  lastDataMs: number | null
  /**
   * The age at which data counts as stale. Defaults to 20 seconds, because the monitor writes to its topics
   * in batches.
   */
  maxAgeMs?: number
  /** Reason why the topics of the monitor cannot be read; null if they can. */
  trouble: string | null
  /**
   * Set while the monitor's topics are stale. The dashboard then fetches logs and charts directly from the
   * monitor. If that fails too, `problem` contains the reason.
   */
  bypass?: { problem: string | null }
  samples: Sample[]
  throughput: ThroughputSample[]
}

/**
 * Changes since the previous message. Samples are added to the earlier ones; all other fields replace their
 * old values.
 */
export interface Update extends Partial<Live> {
  nowMs: number
  lastDataMs: number | null
  maxAgeMs?: number
  trouble: string | null
  bypass?: { problem: string | null }
  samples?: Sample[]
  throughput?: ThroughputSample[]
}

/**
 * `Live` without its long lists, for `brief=true`. GET /api/lag, /api/history/alerts and /api/history/charts
 * have the rest.
 */
export interface Brief extends Omit<Live, 'groups'> {
  /**
   * The applications' consumer groups by status, such as `keeping-up` or `stuck`: the number of groups and
   * the first few names. `stalled` groups have stopped committing, but not yet for long enough to count as
   * `stuck`.
   */
  consumers: Partial<Record<GroupVerdict | 'stalled', BrokersRecord['offline']>>
  /**
   * The number of alerts omitted because there are many similar alerts, keyed by state and rule, such as
   * `firing GroupEmpty`.
   */
  unlisted: Record<string, number>
}

/** The snapshot has no samples: GET /api/history/charts answers with those of the last minutes. */
export type BriefSnapshot = Omit<Snapshot, keyof Live> & Brief
export type BriefUpdate = Omit<Update, keyof Live> & Partial<Brief>
