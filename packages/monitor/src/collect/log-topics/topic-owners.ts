import type { ShippedText } from './shipper-formats.ts'

/** A server or broker whose lines a shipper writes to a topic. */
export interface ShippedLog {
  cluster: string
  name: string
  timeZone?: string | undefined
  logPattern?: string | undefined
  /** The topic to which the log's entries are published. */
  topic: string
  /** The host names that the shipper may report for the server's machine. */
  hosts: readonly string[]
  /** A substring of the file path, systemd unit or container name that the shipper reports for this log. */
  source?: string | undefined
}

/** The log to which a record belongs, or the reason why that log cannot be determined. */
export type Ownership =
  | { owner: ShippedLog }
  /** `candidates` lists the logs that the problem affects. If it is missing, the problem affects all logs. */
  | { candidates?: readonly ShippedLog[]; problem: string }
  /**
   * The record comes from a monitored machine, but its file matches no log's `source` setting. `neighbours`
   * lists the monitored logs on that machine.
   */
  | { neighbours: readonly ShippedLog[] }

/** Determines which monitored log a shipper's record belongs to. Pure. */
export function ownershipOf(
  logs: readonly ShippedLog[],
  { hosts, sources }: Pick<ShippedText, 'hosts' | 'sources'>,
  key: Buffer | null,
): Ownership {
  const named = hosts.length > 0 || key === null ? hosts : [key.toString()]
  const onHost = logs.filter(log => log.hosts.some(own => named.some(host => isSameHost(own, host))))
  // If the record has a host field that matches no log, the record is from an unmonitored machine. A key that
  // matches no log may not be a host name at all, so in that case every log remains a candidate.
  const possible = onHost.length > 0 || hosts.length > 0 ? onHost : logs
  // Skip the `source` check for records without a file name, which Fluent Bit sends by default. Otherwise
  // every line would be dropped.
  const matching = possible.filter(
    ({ source }) =>
      source === undefined || sources.length === 0 || sources.some(reported => reported.includes(source)),
  )
  if (matching.length === 0) return { neighbours: possible }
  if (matching.length === 1 || (onHost.length > 0 && sources.length > 0)) return { owner: matching[0]! }
  if (onHost.length === 0)
    return { problem: "its records name no host; add a field `host`, or make the host name the record's key" }
  const problem =
    'its records name no file, so `source` cannot tell the logs of one machine apart; add a field `path` (Fluent Bit: `Path_Key path`)'
  return { candidates: matching, problem }
}

/** Whether two names refer to the same host. A short host name matches its fully qualified name. */
export function isSameHost(host: string, other: string): boolean {
  const [a, b] = [`${host.toLowerCase()}.`, `${other.toLowerCase()}.`]
  return a.startsWith(b) || b.startsWith(a)
}
