import { probeSessionTimeoutMs } from '../../records/servers.ts'
import type { LogRecord, Severity } from '../../records.ts'
import type { Relations } from '../relations.ts'
import { harm, onceFiring, remark, slow } from '../relations.ts'
import { type Finding, howOften, type Rule } from '../rule.ts'
import { maxTimes, type View } from '../view.ts'
import { activityOf, blamed, creatorBelow, expiredWithin, ownersOf } from '../zookeeper/culprits.ts'
import {
  costlyExpiries,
  noticeable,
  stormExpiries,
  supersededWithin,
  unrecovered,
} from '../zookeeper/expiries.ts'
import { remedyFor } from './fatal-reasons.ts'
import { afterAnyPrefix } from './phrases.ts'
import { statementsOf } from './statements.ts'

/** Raises an alert when a server logs many entries of one kind within a time window. */
export interface LogPattern extends Relations, Pick<Rule, 'followsSuspension'> {
  /** Describes the entries that match, for the documentation. */
  entry: string
  severity: Severity
  /** How long that must hold; zero if missing. */
  forSeconds?: number
  /**
   * The rule fires at `atLeast` matching entries within `withinSeconds`. The default is one entry within a
   * minute.
   */
  atLeast?: number
  withinSeconds?: number
  /** Entries of a process that has exited do not count. */
  isAboutThisRun?: boolean
  matches(record: LogRecord): boolean
  /** Completes a sentence that begins with the server's name. `last` is the newest message. */
  summarize(count: number, last: string): string
  advice: string
  /** Returns more specific advice for the newest message, if there is any. */
  adviceFor?(last: string): string | undefined
  /** Completes the documented condition, if `isHarmless` narrows it. */
  unless?: string
  /** Whether the entries at these times are everyday untidiness, which starts no alert. */
  isHarmless?(
    times: readonly number[],
    view: View,
    limits: { atLeast: number; withinSeconds: number },
    last: string,
    server: string,
  ): boolean
  /** Adds the client or the znode that is to blame. */
  blame?(finding: Finding, last: string, view: View): Finding
}

/** The expressions of all built-in patterns. */
const expressions: RegExp[] = []

function message(expression: RegExp): (record: LogRecord) => boolean {
  expressions.push(expression)
  const matches = afterAnyPrefix(expression)
  return record => mayMatch(record) && statementsOf(record).some(matches)
}

/** Memoizes the result for the latest log entry, because every rule checks the same entry in turn. */
let searched: LogRecord | null = null
let isFound = false
const hasAnyText = (statement: string) => anyExpression.test(statement)

/**
 * A prefilter that tests all built-in patterns with a single regular expression. Most entries match no
 * pattern, and skip the per-rule checks.
 */
function mayMatch(record: LogRecord): boolean {
  if (searched !== record) {
    searched = record
    isFound = statementsOf(record).some(hasAnyText)
  }
  return isFound
}

const isError = ({ level }: LogRecord) => level === 'ERROR' || level === 'FATAL'

const hasLengthError = message(/^(?:Exception causing close of session 0x\w+(?::| due to \S+) )?Len error/)
/** Read as a length, the first four bytes of a text protocol or of TLS give more than this. */
const maxPlausibleBytes = 128 * 2 ** 20

/** Distinguishes a ZooKeeper client's request above `jute.maxbuffer` from the bytes of another protocol. */
function isLargeRequest(record: LogRecord): boolean {
  if (!hasLengthError(record)) return false
  const text = statementsOf(record).join(' ')
  const session = /lose of session 0x(\w+)/.exec(text)?.[1]
  const length = Number(/(?:Len error|advertised length of) (-?\d+)/.exec(text)?.[1])
  return length > 0 && (session === undefined ? length < maxPlausibleBytes : session !== '0')
}

const lacksSpace = message(/No space left on device|ENOSPC|Disk quota exceeded|not enough space on the disk/i)
const onlyReserve = /has no space left except for the emergency reserve/
const hasOnlyReserve = message(onlyReserve)
const cannotUseData = message(/Severe unrecoverable error|Unable to load database|invalid snapshot/i)
const exceedsQuota = message(/quota exceeded/i)
const announcesExit = message(
  /Shutdown broker because|Fatal error during \w+ startup|Exiting Kafka|Encountered fatal fault|(?:Halting|Exiting) because|exiting abnormally/,
)

function isCorruption(record: LogRecord): boolean {
  return cannotUseData(record) && !lacksSpace(record) && !statementsOf(record).some(remedyFor)
}

function isOtherFatalError(record: LogRecord): boolean {
  if (!isError(record) || lacksSpace(record) || isCorruption(record)) return false
  // ZooKeeper repeats the error about a corrupt database when it exits.
  if (record.stack?.includes('loadDataBase') && !cannotUseData(record)) return false
  return (
    announcesExit(record) ||
    cannotUseData(record) ||
    record.stack?.startsWith('java.lang.OutOfMemoryError') === true
  )
}

const isBrokerRefusal = (text: string) => text.includes('Rejected connection from')
const minRefusals = 10
const minRefusingMs = 10_000

const announcesExpiry = message(/^Expiring session 0x/)

export function isProbeExpiry({ message: text }: LogRecord): boolean {
  return text.includes(`timeout of ${probeSessionTimeoutMs}ms`)
}

/** Blames the client whose address a message has, as in `/10.0.0.9:52114` or `/[::1]:52114`. */
function blameAddress(finding: Finding, last: string): Finding {
  const [, ...forms] =
    /\/(?:(\d+\.\d+\.\d+\.\d+)|\[([\da-f:%\w]+)\]|([\da-f]*:[\da-f:]+)(?= - max|, address))/i.exec(last) ?? []
  const client = forms.find(Boolean)
  if (client === undefined) return finding
  const summary = finding.summary.includes(client)
    ? finding.summary
    : `${finding.summary}, most recently from ${client}`
  return {
    ...finding,
    summary,
    notes: { ...finding.notes, client, detail: client, path: / for the znode (\/.*)/.exec(last)?.[1] },
  }
}

function blameOwners(finding: Finding, _: string, view: View): Finding {
  const expired = noticeable(expiredWithin(view, 70))
  const lost = unrecovered(expired)
  const owners = ownersOf(
    2 * lost.length > expired.length || expired.length <= stormExpiries ? lost : expired,
  )
  return blamed(
    { ...finding, notes: { detail: owners?.detail } },
    owners,
    logPatterns.SessionExpiryBurst!,
    view,
  )
}

/** Only a hard limit rejects writes. */
function blameQuota(finding: Finding, last: string, view: View): Finding {
  const path = /quota exceeded: (\/\S*)/i.exec(last)?.[1]
  if (path === undefined) return finding
  const [, unit, used] = /\b(count|bytes)=(\d+)/.exec(last) ?? []
  const client = creatorBelow(activityOf(view), path, unit === 'bytes' ? 'bytes' : 'znodes', Number(used))
  const summary = client === undefined ? finding.summary : `${finding.summary}, mostly written by ${client}`
  return {
    ...finding,
    summary,
    notes: { client, path, detail: /hard\w+Limit/i.test(last) ? path : undefined },
  }
}

/** Messages that deserve an alert. All but that of CertificateRejected are worded as Apache's servers write them. */
export const logPatterns: Readonly<Record<string, LogPattern>> = {
  FsyncSlow: {
    entry: '"fsync-ing the write ahead log"',
    severity: 'warning',
    matches: message(/^fsync-ing the write ahead log/),
    summarize: count => `waited over a second for its disk, ${howOften(count)} in the last minute`,
    followsSuspension: true,
    causes: ['stall', 'slow disk'],
    impact: harm(16, slow('Writes to ZooKeeper')),
    silencedBy: 'own process',
    advice:
      'An fsync took longer than fsync.warningthresholdms, and every client waited for it. Put the transaction log (dataLogDir) on a dedicated disk.',
  },
  SessionExpiryBurst: {
    entry: '"Expiring session"',
    severity: 'warning',
    atLeast: 3,
    // Wait for the servers to name the clients, and for EphemeralsDrop, which says more.
    forSeconds: 4,
    matches: record => announcesExpiry(record) && !isProbeExpiry(record),
    unless: `fewer than \`atLeast\` of these sessions had ephemeral znodes that are still missing, and at most ${stormExpiries} expired without a successor`,
    isHarmless: (times, view, { atLeast, withinSeconds }) =>
      times.length - supersededWithin(view, withinSeconds + 10) <= stormExpiries &&
      (costlyExpiries(view, withinSeconds + 10) ?? atLeast) < atLeast,
    blame: blameOwners,
    summarize: count => `expired ${count} client sessions in the last minute`,
    reports: { failure: 'sessions', depth: 51 },
    followsSuspension: true,
    causes: ['kafka', 'zookeeper', 'sessions', 'logins'],
    impact: remark(
      64,
      onceFiring((verb, { detail }) =>
        `Clients ${verb('have lost', 'lost')} their ZooKeeper sessions ${detail}`.trim(),
      ),
    ),
    silencedBy: 'own process',
    advice:
      'Clients sent no heartbeat within their session timeout. Either they are stalling (garbage collection, overload) or the network is.',
  },
  TooManyConnections: {
    entry: '"Too many connections" or "Rejected connection from"',
    severity: 'warning',
    matches: message(
      /^(?:(?:Error accepting new connection: )?Too many connections|Rejected connection from \S+ address already has)/,
    ),
    unless: `a broker has refused fewer than ${minRefusals} connections, or only within ${minRefusingMs / 1000} seconds`,
    // Kafka's clients retry every second, so an application that needs its connection is refused again and again.
    isHarmless: (times, _, __, last) =>
      isBrokerRefusal(last) &&
      (times.length < minRefusals || (times.at(-1)! - times[0]! < minRefusingMs && times.length < maxTimes)),
    adviceFor: last =>
      isBrokerRefusal(last)
        ? 'One address has as many connections as max.connections.per.ip allows. Look for an application that creates clients without closing them, or raise the limit for that address in max.connections.per.ip.overrides.'
        : undefined,
    blame: blameAddress,
    summarize: (_, last) => `refuses a client: ${last}`,
    reports: { failure: 'connections', depth: 60 },
    // A client that one server refuses tries the others.
    causes: ['connections'],
    impact: harm(
      38,
      onceFiring(
        (verb, { detail, labels }) =>
          `${labels.server} ${verb('refuses', 'refused')} new connections from ${detail || 'a client'}`,
      ),
    ),
    silencedBy: 'own process',
    advice:
      'One address has as many connections as maxClientCnxns allows. Look for a client that opens sessions without closing them, or raise the limit.',
  },
  PeerLinkDown: {
    entry: '"Cannot open channel to" or "Connection broken for id"',
    severity: 'warning',
    // Wait before firing, because the other servers also log this message while a server restarts.
    forSeconds: 60,
    withinSeconds: 30,
    matches: message(/^(Cannot open channel to|Connection broken for id)/),
    summarize: (_, last) => `cannot reach another server: ${last}`,
    followsSuspension: true,
    causes: ['zookeeper'],
    impact: null,
    silencedBy: 'any server',
    advice:
      "Servers must reach each other's election and quorum ports. Start the server that is named, or check the network between the two.",
  },
  QuorumLost: {
    entry: '"Shutdown called" for lack of followers',
    severity: 'critical',
    // When a whole ensemble is stopped, its leader logs this, too, before it exits.
    isAboutThisRun: true,
    // Wait long enough to know whether the followers were stopped deliberately.
    forSeconds: 6,
    matches: message(/^Shutdown called\..*([Nn]ot sufficient|[Nn]o quorum|quorum is lost)/),
    summarize: () => 'stepped down as leader because it lost its quorum of followers',
    reports: { failure: 'zookeeper', depth: 41 },
    followsSuspension: true,
    causes: ['zookeeper'],
    impact: remark(
      58,
      onceFiring(() => `Clients of ZooKeeper could not write until another leader was elected`),
    ),
    silencedBy: 'own process',
    advice: "Writes stopped until another leader was elected. The followers' logs say why they disconnected.",
  },
  ElectionNoise: {
    entry: '"Have smaller server identifier"',
    severity: 'info',
    atLeast: 100,
    matches: message(/^Have smaller server identifier/),
    summarize: count => `dropped an election connection ${howOften(count)} in a minute`,
    followsSuspension: true,
    causes: ['zookeeper'],
    impact: null,
    silencedBy: 'own process',
    advice:
      'A few of these are normal in every election. This many mean that two servers keep reconnecting to each other: compare their server lists.',
  },
  ClientAhead: {
    entry: '"Refusing session … as it has seen zxid"',
    severity: 'critical',
    // A server that has just started lags for a moment, and its clients move on.
    forSeconds: 60,
    atLeast: 3,
    matches: message(/^Refusing session.* as it has seen zxid/),
    blame: blameAddress,
    summarize: count =>
      `refused clients ${howOften(count)} in a minute because they have seen newer data than it has`,
    causes: [],
    impact: harm(
      39,
      onceFiring(
        (verb, { detail, labels }) =>
          `${labels.server} ${verb('refuses', 'refused')} the sessions of ${detail || 'some clients'}`,
      ),
    ),
    silencedBy: 'own process',
    advice:
      'If all servers refuse them, the ensemble has lost data: do not delete anything, and compare the newest zxid of every server. If it is only this one, it is far behind the others.',
  },
  LogTruncated: {
    entry: '"Truncating log to get in sync"',
    severity: 'info',
    withinSeconds: 300,
    matches: message(/^Truncating log to get in sync/),
    summarize: () => 'truncated transactions from its log that no quorum had accepted',
    followsSuspension: true,
    causes: ['zookeeper'],
    impact: null,
    silencedBy: 'own process',
    advice: 'Normal after a leader failed in the middle of a write. The writes were never acknowledged.',
  },
  DataUnreadable: {
    entry:
      '"Severe unrecoverable error", "Unable to load database" or "invalid snapshot", without a reason such as a full disk,',
    severity: 'critical',
    // Wait for the server to exit, so that one notification reports both the error and the exit.
    forSeconds: 2,
    withinSeconds: 300,
    matches: isCorruption,
    summarize: (_, last) => `cannot use its data: ${last}`,
    role: 'fatal error',
    causes: ['disk'],
    impact: null,
    silencedBy: 'own process',
    advice:
      'A file in dataDir is corrupt or missing. Keep a copy, then see "Data corruption" in docs/guides/disks.md.',
  },
  NoSpaceLeft: {
    entry:
      'an error with "No space left on device" or "Disk quota exceeded", or the full data disk of a ZooKeeper server that does not report its size,',
    severity: 'critical',
    forSeconds: 2,
    withinSeconds: 300,
    matches: record => isError(record) && (lacksSpace(record) || hasOnlyReserve(record)),
    // ServerDiskFull and BrokerDiskFull report a disk whose size they know.
    isHarmless: (_, view, __, last, server) =>
      onlyReserve.test(last) &&
      (!view.expected.includes(server) || view.servers[server]?.values.data_disk_total_bytes !== undefined),
    summarize: (_, last) => `has a full disk: ${last}`,
    role: 'fatal error',
    causes: ['disk'],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Find out with `du` what has filled the disk: it may be another program, or GC logs. Free space or enlarge the disk, and start the process again if it has exited. Do not delete its data files by hand.',
  },
  FatalError: {
    entry: 'a fatal error, such as "Shutdown broker because", "Exiting Kafka" or an OutOfMemoryError,',
    severity: 'critical',
    forSeconds: 2,
    withinSeconds: 300,
    matches: isOtherFatalError,
    summarize: (_, last) => `logged a fatal error: ${last}`,
    role: 'fatal error',
    causes: ['disk'],
    impact: null,
    silencedBy: 'own process',
    advice: 'The errors before this entry in the log give the reason. Fix it, and start the process again.',
    adviceFor: remedyFor,
  },
  DigestMismatch: {
    entry: '"Digests are not matching"',
    severity: 'critical',
    withinSeconds: 300,
    matches: message(/^Digests are not matching/),
    summarize: () => "has data that differs from the leader's",
    causes: [],
    impact: harm(
      46,
      onceFiring(
        (verb, { labels }) =>
          `Clients of ${labels.server} ${verb('can', 'could')} read other data than the clients of other servers`,
      ),
    ),
    silencedBy: 'own process',
    advice:
      'The replicas have diverged. Stop this server, move its dataDir aside, and start it again to resync from the leader.',
  },
  ProcessPause: {
    entry: '"Detected pause in JVM or host machine"',
    severity: 'warning',
    matches: message(/^Detected pause in JVM or host machine/),
    summarize: (_, last) => `stood still: ${last}`,
    followsSuspension: true,
    causes: ['zookeeper'],
    impact: remark(
      24,
      onceFiring((_, { labels }) => `${labels.server} did not answer its clients for a moment`),
    ),
    silencedBy: 'own process',
    advice: 'Sessions expire when a server is paused. Look for garbage collection, swapping, or a busy host.',
  },
  AuthenticationFailures: {
    entry: '"failed to SASL authenticate"',
    severity: 'warning',
    atLeast: 5,
    matches: message(/failed to SASL authenticate/),
    blame: blameAddress,
    summarize: count => `had ${count} authentication failures in the last minute`,
    // A client that cannot log in leaves its sessions to expire.
    reports: { failure: 'logins', depth: 49 },
    causes: [],
    impact: harm(
      34,
      onceFiring(
        (verb, { detail, labels }) =>
          `Logins of ${detail || 'a client'} to ${labels.server} ${verb('fail', 'failed')}`,
      ),
    ),
    silencedBy: 'own process',
    advice:
      'A client has the wrong password or ticket, or somebody is guessing passwords. The log names the address.',
  },
  QuotaExceeded: {
    entry: '"Quota exceeded"',
    severity: 'warning',
    matches: record => exceedsQuota(record) && !lacksSpace(record),
    // Wait for the servers to name the client.
    forSeconds: 3,
    blame: blameQuota,
    summarize: (_, last) => `reports an exceeded quota: ${last}`,
    causes: [],
    impact: harm(30, (verb, { detail }) =>
      detail === '' ? null : `ZooKeeper ${verb('rejects', 'rejected')} writes below ${detail}`,
    ),
    silencedBy: 'own process',
    advice:
      'A path holds more znodes or bytes than its quota allows. Delete some, or raise it with setquota in zkCli.sh.',
  },
  LargeRequests: {
    entry: '"Len error" about the request of a ZooKeeper client',
    severity: 'warning',
    matches: isLargeRequest,
    blame: blameAddress,
    summarize: (count, last) => `rejected a request above jute.maxbuffer ${howOften(count)}: ${last}`,
    causes: [],
    impact: harm(68, verb => `ZooKeeper requests above jute.maxbuffer ${verb('fail', 'failed')}`),
    silencedBy: 'own process',
    advice:
      'A client sends more than jute.maxbuffer allows, and loses its connection each time. The request may be a large znode, a large multi, or the watches that a client sets again when it reconnects. Make it smaller before you raise the limit on all servers and clients.',
  },
  ForeignBytes: {
    entry: '"Len error" about the bytes of another protocol',
    severity: 'warning',
    atLeast: 10,
    matches: record => hasLengthError(record) && !isLargeRequest(record),
    blame: blameAddress,
    summarize: count => `received ${count} messages in a minute that are not valid ZooKeeper requests`,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Something other than a ZooKeeper client is connecting to the client port, such as a port scanner or a misconfigured load balancer.',
  },
  CertificateRejected: {
    entry: '"The old certificate … stays in use"',
    severity: 'warning',
    // Servers try every ten seconds. One attempt may fall between the replacement of a key and that of its certificate.
    atLeast: 3,
    matches: message(/^The old certificates? (?:of listener \S+ )?stays? in use/),
    summarize: (_, last) => `has rejected a changed key store or trust store. ${last}`,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'The server still presents its previous certificate, and still trusts everything that it trusted before. Correct the file before the next restart. `vivarium doctor` with the configuration file checks it.',
  },
  ErrorBurst: {
    entry: 'an entry of level ERROR or FATAL',
    severity: 'warning',
    atLeast: 5,
    matches: isError,
    summarize: (count, last) => `logged ${count} errors in the last minute, the last one: ${last}`,
    followsSuspension: true,
    causes: ['kafka', 'zookeeper'],
    impact: null,
    silencedBy: 'own process',
    advice: 'The Logs page shows them grouped by kind.',
  },
}

/** Combines all built-in patterns into a single unanchored regular expression. */
const anyExpression = new RegExp(expressions.map(({ source }) => source.replace(/^\^/, '')).join('|'), 'i')
