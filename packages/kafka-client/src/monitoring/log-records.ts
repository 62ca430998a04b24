/**
 * One log entry of a ZooKeeper server or a broker. It is written to `zookeeper-logs` or `kafka-logs`, keyed
 * by the name of the server or broker.
 */
export interface LogRecord {
  /** When the entry was logged: milliseconds since the Unix epoch. */
  ts: number
  /** The name of the server or broker, such as `server-1` or `broker-0`. */
  server: string
  /** The server's `myid`; null where the line leaves it empty. */
  myid: number | null
  cluster: string
  /** Such as `INFO`, `WARN` or `ERROR`. */
  level: string
  thread: string
  /** The class that has logged the entry, and the line in its source. */
  class: string
  line: number
  message: string
  /** Continuation lines, such as a stack trace. */
  stack?: string
  /** Hash of the message without its numbers, addresses and paths: equal for messages of one kind. */
  template: string
  /** Parts that the template leaves out, in order. */
  params: string[]
  /**
   * The entry's position in its source, which consumers can use to detect duplicates. For an entry from a
   * shipper's topic, `file` is `kafka://topic/partition` and `offset` is the Kafka offset. `line` is the
   * 1-based line number within a multi-line record.
   */
  source: { kind: 'file'; file: string; offset: number; line?: number }
  /** The entry was longer than 64 KiB and was truncated. */
  truncated?: true
  /**
   * Set if the parser had to guess where the message begins. `message` may then begin with header fields that
   * were not recognised.
   */
  guessed?: true
}

/** One event of a ZooKeeper server's audit log. Topic `zookeeper-audit`, for servers with `auditFile`. */
export interface AuditRecord {
  /** Milliseconds since the Unix epoch. */
  ts: number
  server: string
  cluster: string
  /** All identities of the client, separated by commas; or the server's own user. */
  user: string
  /** Such as `create`, `delete`, `setData`, `setAcl` or `serverStart`. */
  operation: string
  /** `success`, `failure`, or `invoked` if the outcome is not known. */
  result: string
  session?: string
  ip?: string
  znode?: string
  /** Such as `persistent` or `ephemeral_sequential`. */
  znodeType?: string
  /** The new ACL, with `x` in place of password hashes. */
  acl?: string
  source: LogRecord['source']
}
