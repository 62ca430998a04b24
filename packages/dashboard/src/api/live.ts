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
  /** Mean duration of the fsyncs of the transaction log since then. Missing if there were none. */
  fsyncMs?: number | undefined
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
  /**
   * The time of the last backup, as most recently reported by a broker. The value is kept while the brokers
   * are down.
   */
  lastBackupMs?: number | undefined
}

export interface BrokerView extends BrokerStatus {
  /**
   * The time since the broker last responded to the dashboard. Missing if the broker responds in time, or if
   * it refuses connections.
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
  hasAudit?: boolean
  hasRegistry?: boolean
  hasConnect?: boolean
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
   * The age at which data counts as stale. The default is 20 seconds, which leaves time for the monitor to
   * batch the writes to its topics.
   */
  maxAgeMs?: number
  /** Reason why the topics of the monitor cannot be read; null if they can. */
  trouble: string | null
  /**
   * Set while the monitor's topics are stale. The dashboard then fetches logs and charts directly from the
   * monitor. If these direct requests fail too, `problem` contains the reason.
   */
  bypass?: { problem: string | null }
  /** Why the dashboard has rejected its users file, and keeps the previous users. Only administrators get it. */
  usersFileProblem?: string | undefined
  samples: Sample[]
  throughput: ThroughputSample[]
}

/**
 * The changes since the previous message. New samples are appended to the earlier samples. Every other field
 * replaces its previous value.
 */
export interface Update extends Partial<Live> {
  nowMs: number
  lastDataMs: number | null
  maxAgeMs?: number
  trouble: string | null
  bypass?: { problem: string | null }
  usersFileProblem?: string | undefined
  samples?: Sample[]
  throughput?: ThroughputSample[]
}

/**
 * `Live` without its long lists, as sent for `brief=true`. The omitted data is available from GET /api/lag,
 * /api/history/alerts and /api/history/charts.
 */
export interface Brief extends Omit<Live, 'groups'> {
  /**
   * For each status, such as `keeping-up` or `stuck`, the number of application consumer groups and the first
   * few group names. `stalled` groups have stopped committing, but not yet for long enough to count as
   * `stuck`.
   */
  consumers: Partial<
    Record<
      GroupVerdict | 'stalled' | 'lost-records' | 'beyond-end' | 'unknown-position',
      BrokersRecord['offline']
    >
  >
  /**
   * The number of alerts that were omitted because there are many similar alerts. The key is a state and a
   * rule name, such as `firing GroupEmpty`.
   */
  unlisted: Record<string, number>
}

/** The snapshot has no samples: GET /api/history/charts answers with those of the last minutes. */
export type BriefSnapshot = Omit<Snapshot, keyof Live> & Brief
export type BriefUpdate = Omit<Update, keyof Live> & Partial<Brief>
