export type ServerRole = 'leader' | 'follower' | 'observer' | 'standalone' | 'read-only' | 'looking' | 'down'

/** One sample of one server. Topic `zookeeper-metrics`, key: the server's name. */
export interface MetricsRecord {
  /** When the scrape began: milliseconds since the Unix epoch. */
  ts: number
  server: string
  cluster: string
  /** `looking`: it responds but serves no clients; `down`: it does not respond. */
  role: ServerRole
  /**
   * The `mntr` metrics, without their `zk_` prefix. Empty when the server is down. The monitor adds:
   * - `zxid_epoch` and `zxid_counter`,
   * - `cnt_latency` and `sum_latency`, over all requests,
   * - `probe_waiting_ms`, `probe_requests` and `probe_sessions_abandoned`, if it probes writes,
   * - `certificate_ends_ms`, if the server uses TLS,
   * - `disk_total_bytes` and `disk_free_bytes`, if the server runs on the monitor's machine,
   * - `data_disk_total_bytes` and `data_disk_free_bytes` in that case too, unless the server reports them itself.
   */
  values: Record<string, number>
  /** The disk with the server's log, if the server is down and on this machine. */
  disk?: { totalBytes: number; freeBytes: number }
  /** The server's version, such as `3.9.3`. */
  version?: string
  /** Missing if the server does not allow `conf`. */
  settings?: ServerSettings
  /** How long the server took to respond, in milliseconds. */
  scrapeMs: number
  /** Why the response is missing or incomplete. */
  error?: string
}

/** Settings that all ZooKeeper servers of an ensemble should share. */
export interface ServerSettings {
  /** In milliseconds. */
  tickTime: number
  /** Ids of the voting members, in order. Empty for a standalone server. */
  voters: number[]
  /** The directories of the snapshots and of the transaction log, which may differ. */
  dataDir?: string | undefined
  dataLogDir?: string | undefined
  /** Ids of the observers, if there are any. */
  observers?: number[] | undefined
  /** The limit on the connections from one address, if there is one. */
  maxClientCnxns?: number | undefined
}

/** The load that one address puts on the whole ensemble. A count is null unless every server reports it. */
export interface ClientRecord {
  /** Milliseconds since the Unix epoch. All records of one sample have the same time. */
  ts: number
  cluster: string
  /** The client's IP address. It is `unknown` for ended sessions whose address no running server knows. */
  client: string
  /** Open connections. Each session has one. */
  connections: number
  requestsPerSecond: number
  /** Only Vivarium's servers count bytes, errors and watches. */
  bytesPerSecond: number | null
  errorsPerSecond: number | null
  watches: number | null
  /** Ephemeral znodes. Apache's servers tell them only if they allow the command `dump`. */
  ephemerals: number | null
  /** The sessions that have ended since the previous sample. Only Vivarium's servers tell them. */
  expiredSessions?: number
  closedSessions?: number
  /** Up to 20 of those sessions, the expired ones first. One sample describes at most 1,000. */
  endedSessions?: {
    /** The time of the end. */
    ts: number
    isExpired: boolean
    timeoutMs: number
    /** The number of ephemeral znodes that were deleted with it. */
    ephemerals: number
    /** Null if the client has not logged in, or if the monitor has not. */
    user: string | null
  }[]
}
