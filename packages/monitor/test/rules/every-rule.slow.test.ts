import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { startCluster } from '@vivarium/testing'
import { parseConnectString } from '@vivarium/zookeeper-client'
import { scrape } from '../../src/collect/zookeeper/scraper.ts'
import type { LogRecord } from '../../src/records.ts'
import { logPatterns } from '../../src/rules/logs/log-patterns.ts'
import { rules } from '../../src/rules/rules.ts'
import { changes, failure } from '../changes.ts'
import { recordedEntry, recordedLines } from '../log-lines.ts'
import { broker, diskWith, type Scene, Story, servers, startMs } from '../scenes.ts'

const down = { role: 'down', values: {}, error: 'refused' } as const
const values = (of: Record<string, number>): Scene => ({ metrics: { 'server-2': { values: of } } })
/** An entry that Apache's server really logged, repeated every second. */
const logged = (pattern: string): Scene => ({ logs: [recordedEntry(pattern)] })
const dayMs = 24 * 60 * 60_000
const mirror = {
  silentSeconds: 1,
  lagSeconds: 0.3,
  topics: 2,
  stoppedCount: 0,
  stopped: [],
  failingTasks: [],
}
const trouble = { count: 7, names: ['a-0', 'a-1', 'a-2', 'a-3', 'a-4', 'a-5', 'a-6'] }
const brokers = (change: Partial<ReturnType<typeof broker>>): Scene => ({
  brokers: { brokers: [broker(0), broker(1), { ...broker(2), ...change }] },
})
const quorumWith = (voter: { lag: number; silentMs: number }): Scene => ({
  brokers: { quorum: { leaderId: 1, epoch: 2, voters: [{ id: 2, ...voter }] } },
})
const group = (verdict: 'stuck' | 'falling-behind' | 'empty' | 'keeping-up', lag: number): Scene => ({
  groups: [{ verdict, lag, members: verdict === 'empty' ? 0 : 1 }],
})

const logSources = (kind: 'topic') =>
  Object.fromEntries([...servers, 'broker-0', 'broker-1', 'broker-2'].map(name => [name, kind]))

/** For each rule, a scene in which it fires. */
const scenes: Record<string, Scene> = {
  NoData: { silent: ['server-3'] },
  RaisedAlertRefused: { raised: [{ name: 'ServerDown', severity: 'info', summary: '' }] },
  ServerDown: { metrics: { 'server-3': down } },
  LeaderChanged: { metrics: { 'server-1': { role: 'leader' }, 'server-2': down } },
  NoLeader: { metrics: { all: { role: 'looking' } } },
  EnsembleStalled: { metrics: { all: { values: { txn_log_stall_ms: 4_000 } } } },
  TwoLeaders: { metrics: { 'server-1': { role: 'leader' } } },
  QuorumAtRisk: { metrics: { 'server-3': down } },
  ElectionStorm: { rising: { cnt_election_time: 1 } },
  FollowerBehind: { metrics: { 'server-3': { values: { zxid_counter: 10 } } } },
  Unusual: { rising: { packets_received: 5_000 } },
  FollowerLeft: { metrics: { 'server-3': { values: { looking_count: 1 } } } },
  SettingsDiffer: {
    metrics: {
      all: { settings: { tickTime: 2_000, voters: [1, 2, 3] } },
      'server-3': { settings: { tickTime: 2_000, voters: [1, 2, 3, 4] } },
    },
  },
  NewError: { logs: [{ level: 'ERROR', template: 'new', message: 'Out of luck' }] },
  VersionsDiffer: { metrics: { 'server-3': { version: '3.8.4' } } },
  ReadOnlyServer: { metrics: { 'server-3': { role: 'read-only' } } },
  OutstandingRequests: values({ outstanding_requests: 11 }),
  LatencyHigh: { rising: { cnt_latency: 10, sum_latency: 1_500 } },
  LatencyPeak: { rising: { max_latency: 100 } },
  DiskSlow: { rising: { cnt_fsynctime: 10, sum_fsynctime: 300 } },
  SnapshotSlow: values({ avg_snapshottime: 12_000 }),
  LeaderUnavailable: { rising: { sum_unavailable_time: 900 } },
  PendingSyncs: values({ pending_syncs: 11 }),
  ConnectionsHigh: values({ num_alive_connections: 10_001 }),
  ConnectionsRejected: { rising: { connection_rejected: 1 } },
  SessionsExpired: { rising: { stale_sessions_expired: 2 } },
  LoginFailures: { rising: { auth_failed_count: 1 } },
  FileDescriptors: values({ open_file_descriptor_count: 90 }),
  ZnodeCount: values({ znode_count: 1_000_001 }),
  DataSize: values({ approximate_data_size: 2 ** 30 }),
  WatchCount: values({ watch_count: 100_001 }),
  EphemeralsDrop: { metrics: { all: { values: { ephemerals_count: 70 } } } },
  LargeAnswers: { rising: { max_client_response_size: 20_000 } },
  ReplicaDiffers: { rising: { digest_mismatches_count: 1 } },
  UnrecoverableError: values({ unrecoverable_error_count: 1 }),
  ZxidRollover: values({ zxid_counter: 2 ** 32 - 5 }),
  ServerDiskFull: values({ disk_total_bytes: 100, disk_free_bytes: 5 }),
  ...Object.fromEntries(Object.keys(recordedLines).map(name => [name, logged(name)])),
  ElectionNoise: { logs: Array(10).fill(recordedEntry('ElectionNoise')) },
  CertificateRejected: { logs: [{ level: 'ERROR', message: 'The old certificates stay in use: no key' }] },
  LogLevelQuiet: { logs: [{ level: 'WARN', message: 'The log level hides INFO lines from a monitor' }] },
  LargeRequests: { rising: { large_requests_rejected: 1 } },
  TopicWritesFail: { brokers: { clientFailures: [failure({})] } },
  AccessDenied: {
    brokers: {
      changes: changes.deletedAcl('READ'),
      clientFailures: [failure({ kind: 'denied', resource: 'Topic:orders', reason: 'Read' })],
    },
  },
  ClientLoginsFail: { brokers: { clientFailures: [failure({ kind: 'login' })] } },
  ClientsThrottled: {
    brokers: {
      changes: changes.quota('checkout'),
      clientFailures: [failure({ kind: 'throttled', reason: 'producer_byte_rate' })],
    },
  },
  ProducersStalled: {
    brokers: {
      ...brokers({ isUp: false }).brokers,
      trafficDrops: [{ topic: 'orders', sinceMs: startMs + 70_000, usualPerSecond: 55, perSecond: 5 }],
    },
  },
  UnreadRecordsDeleted: {
    groups: [{ belowStart: 5, lost: { records: 5, topics: ['a'], ts: startMs, waitedMs: 0 } }],
  },
  LateRecordsDropped: { groups: [{ late: [{ step: 'hourly', records: 5, maxLateMs: 9e6, ts: startMs }] }] },
  JobsDropped: { groups: [{ dropped: { records: 5, topics: ['a'], ts: startMs } }] },
  NewDeadLetters: { brokers: { deadLetters: [{ topic: 'failed', source: 'a', ts: startMs }] } },
  UnreadRecordsExpiring: {
    groups: [{ expiry: { topic: 'a', setting: 'retention.ms', share: 0.9, leftMs: 1e5, waitedMs: 9e5 } }],
  },
  OffsetBeyondEnd: { groups: [{ beyondEnd: { topic: 'a', partition: 0, offset: 9, end: 2 } }] },
  BackupNeverSucceeded: brokers({ faults: [{ kind: 'backup-never-succeeded', labels: {} }] }),
  RegistryDown: { brokers: { registry: { address: 'r:8081', error: 'ECONNREFUSED' } } },
  ConnectDown: {
    brokers: { connect: { address: 'c:8083', error: 'ECONNREFUSED', connectors: 0, failed: [] } },
  },
  ConnectorFailed: {
    brokers: {
      connect: {
        address: 'c:8083',
        connectors: 1,
        failed: [
          {
            name: 's3',
            type: 'sink',
            state: 'RUNNING',
            worker: 'c:8083',
            tasks: 1,
            runningTasks: 0,
            failedTasks: [0],
            error: 'no bucket',
          },
        ],
      },
    },
  },
  BrokerDown: brokers({ isUp: false }),
  NoController: { brokers: { brokers: [{ ...broker(0), isController: false }] } },
  ControllerQuorumLost: {
    brokers: { quorum: { leaderId: null, epoch: 2, voters: [], error: 'no response' } },
  },
  ControllerDown: quorumWith({ lag: 140, silentMs: 70_000 }),
  ControllerBehind: quorumWith({ lag: 5_000, silentMs: 200 }),
  CanarySlow: brokers({ canaryMs: 2_500 }),
  OfflinePartitions: { brokers: { offline: trouble } },
  UnderMinIsr: { brokers: { underMinIsr: trouble } },
  UnderReplicated: { brokers: { underReplicated: trouble } },
  LeadersNotPreferred: { brokers: { notPreferred: 4 } },
  LeadersUneven: brokers({ leads: 40 }),
  OfflineLogDir: brokers({ offlineLogDirs: 1 }),
  RecordsLost: brokers({ lostLogs: 2 }),
  RemoteStorageStalled: brokers({ remoteStalledSeconds: 400 }),
  SlowWrites: brokers({ produceMs: 900 }),
  SlowReads: brokers({ fetchMs: 900 }),
  BrokerDiskFull: brokers({ disk: { totalBytes: 100, freeBytes: 10 } }),
  UncleanElection: { brokerRising: { uncleanElections: 1 } },
  IsrShrinks: { brokerRising: { isrShrinks: 1 } },
  BrokerBusy: brokers({ counters: { idleRatio: 0.1 } }),
  WritesFail: { brokerRising: { writes: 100, failedWrites: 3 } },
  ReadsFail: { brokerRising: { reads: 100, failedReads: 3 } },
  LogCleanerStuck: brokers({ counters: { uncleanable: 1 } }),
  TransactionStuck: brokers({ counters: { lateTransactions: 2 } }),
  HangingTransaction: brokers({
    faults: [
      {
        kind: 'hanging-transaction',
        labels: { topic: 'a', partition: '0', producer_id: '7', start_offset: '3' },
      },
    ],
  }),
  SessionLost: { brokerRising: { zookeeperExpires: 1 } },
  ConsumerStuck: group('stuck', 5),
  ConsumerFallingBehind: group('falling-behind', 5),
  ConsumerLag: group('keeping-up', 10_001),
  GroupEmpty: group('empty', 1),
  OffsetRewound: { groups: [{ written: 100, lag: 40 }] },
  SingleCopy: { brokers: { singleCopy: trouble } },
  NoSpareReplica: { brokers: { needAll: trouble } },
  DisksUneven: {
    brokers: { brokers: [20, 20, 80].map((used, id) => ({ ...broker(id), disk: diskWith(used) })) },
  },
  LogCleanerDead: brokers({ counters: { deadCleaners: 1 } }),
  CompactionBehind: brokers({ counters: { dirtyPercent: 95 } }),
  TwoControllers: {
    brokers: { brokers: [0, 1, 2].map(id => ({ ...broker(id), counters: { isController: (id % 2) ^ 1 } })) },
  },
  TopicSilent: { brokers: { silentTopics: { count: 1, names: ['orders'] } } },
  RequestsWait: brokers({ queuedMs: 800 }),
  RebalanceStorm: { groups: [{}], rebalancing: 0.1 },
  FollowerNotSynced: values({ quorum_size: 3, synced_followers: 1 }),
  MirrorSilent: brokers({ mirror: { ...mirror, silentSeconds: 90 } }),
  MirrorLags: brokers({ mirror: { ...mirror, lagSeconds: 90 } }),
  MirrorTopicStopped: brokers({
    mirror: { ...mirror, stoppedCount: 1, stopped: [{ topic: 'orders', reason: 'the source has diverged' }] },
  }),
  MirrorTaskFails: brokers({ mirror: { ...mirror, failingTasks: ['groups'] } }),
  BackupTooOld: brokers({ lastBackupMs: startMs - 2 * dayMs }),
  CertificateExpires: values({ certificate_ends_ms: startMs + 20 * dayMs }),
  CertificateExpiresSoon: brokers({ certificateEndsMs: startMs + 3 * dayMs }),
  MemoryHigh: values({ event_loop_heap_used: 90, event_loop_heap_limit: 100 }),
  DiskFills: { rising: { disk_total_bytes: 0, disk_free_bytes: -0.003 } },
  NotificationRefused: {
    own: {
      receivers: {
        'hooks.slack.com': { refused: 2, isUnreachable: false, reason: 'it returned status 404' },
      },
    },
  },
  ReceiverAway: {
    own: { receivers: { 'hooks.slack.com': { refused: 0, isUnreachable: true, reason: 'ECONNREFUSED' } } },
  },
  LogUnreadable: { own: { logs: { 'server-1': '/logs/zk.log does not exist' } } },
  LogSilent: { own: { logSources: logSources('topic') } },
  LogsNotCollected: { own: { logSources: { 'server-1': 'file' } } },
  LogEntriesLost: { own: { logLosses: { 'server-1': { count: 2, last: 'rotated away', atMs: startMs } } } },
  StandbyUnavailable: { own: { standby: 'connect ECONNREFUSED 10.0.0.2:9183' } },
  PublishingStalled: { own: { publishing: { stalledMs: 61_000, reason: 'NOT_ENOUGH_REPLICAS' } } },
  MonitorDegraded: { own: { problems: { state: 'state.json cannot be written' } } },
  BrokersUnreachable: { brokers: { brokers: [], error: 'connect ECONNREFUSED 10.0.0.1:9092' } },
  WritesStalled: { brokers: { stalled: trouble } },
  RemoteStorageReadsFailing: brokers({ remoteReadFailingSeconds: 90 }),
  JobKeepsFailing: {
    groups: [{ lag: 1, failing: [{ topic: 'jobs', partition: 0, offset: 7, deliveries: 10, count: 1 }] }],
  },
  DeadLettersFailing: brokers({ faults: [{ kind: 'dead-letters-failing', labels: { group: 'workers' } }] }),
  DiskReserveReached: brokers({ faults: [{ kind: 'disk-full', labels: { path: '/kafka' } }] }),
  BackgroundTaskFailed: brokers({ faults: [{ kind: 'task-failed', labels: { task: 'Scrubbing' } }] }),
  RebalanceWaiting: brokers({ faults: [{ kind: 'rebalance-waiting', labels: {} }] }),
  DiskHung: brokers({ faults: [{ kind: 'disk-hung', labels: { path: '/kafka' } }] }),
  LogDamaged: brokers({ faults: [{ kind: 'log-damaged', labels: { state: 'repaired' } }] }),
  RecordsTruncated: brokers({ faults: [{ kind: 'records-truncated', labels: {} }] }),
  RecordsDamaged: brokers({
    faults: [{ kind: 'log-unrepairable', labels: { topic: 'orders', partition: '0', offsets: '51-53' } }],
  }),
  RemoteSegmentsOrphaned: brokers({ orphanedSegments: [{ topic: 'orders', count: 12 }] }),
}

const calm: Scene = { groups: [{ lag: 0, written: 100 }] }
/** Rules that first learn the usual values. */
const usual: Record<string, Scene> = {
  Unusual: { ...calm, rising: { packets_received: 10 } },
  NewError: { ...calm, logs: [{ level: 'INFO', template: 'old', message: 'As always' }] },
}
/** Seconds for which a scene must last if the rule needs more than `forSeconds` to see it. */
const lasts: Record<string, number> = { DiskFills: 4 * 3_600, LogSilent: 900 }
/** Seconds for which an alert stays if nothing shows that its cause is gone. */
const lingers: Record<string, number> = { LargeAnswers: 3_610 }
/** Longer than any rule's lookback window. */
const calmSeconds = 920

test('every rule has a test scenario in this file', () => {
  assert.deepEqual(
    rules.map(({ name }) => name).filter(name => scenes[name] === undefined),
    [],
  )
})

/** Messages in which Vivarium's servers differ from Apache's. */
const ownWords: Record<string, string> = {
  TooManyConnections: 'Too many connections from /10.0.0.9 - max is 60',
  CertificateRejected: 'The old certificate of listener SSL stays in use: the key does not match',
  DigestMismatch: 'Digests are not matching. Value is Zxid. 0x2',
  QuotaExceeded: 'Quota exceeded: /a [current count=5, softCountLimit=4]',
  ForeignBytes: 'Len error. A message from /10.0.0.9:80 with advertised length of 1195725856 is either …',
  FsyncSlow: 'fsync-ing the write ahead log in SyncThread took 1500ms which will adversely effect …',
  DataUnreadable: 'Severe unrecoverable error, exiting',
}

test('log patterns match the messages of Vivarium’s servers, and Apache’s rate-limited messages', () => {
  for (const [name, message] of Object.entries(ownWords)) {
    assert.ok(logPatterns[name]!.matches({ message } as LogRecord), name)
    const heldBack = `[5 times] Message: ${message} Last value: null`
    assert.ok(logPatterns[name]!.matches({ message: heldBack } as LogRecord), name)
  }
})

test('the servers of an ensemble report every metric that a rule uses', async () => {
  await using cluster = await startCluster({ servers: 3, brokers: 1 })
  const world = { cluster: 'c', network: nodeNetwork, clock: nodeClock, timeoutMs: 5_000 }
  const looks = await Promise.all(
    cluster.servers.map(({ address }) =>
      scrape({ name: '', address: parseConnectString(address).hosts[0]! }, world),
    ),
  )
  const said = new Set(looks.flatMap(({ values: numbers }) => Object.keys(numbers)))
  const wanted = Object.values(scenes).flatMap(({ metrics, rising }) =>
    Object.keys({ ...metrics?.['server-2']?.values, ...rising }),
  )
  assert.ok(wanted.includes('pending_syncs'))
  assert.deepEqual(
    wanted.filter(name => !said.has(name)),
    // The monitor measures these itself.
    ['disk_total_bytes', 'disk_free_bytes', 'certificate_ends_ms', 'disk_total_bytes', 'disk_free_bytes'],
  )
})

for (const { name, forSeconds, keepSeconds = 0, advice } of rules) {
  test(`${name} fires after ${forSeconds} s, names the cause, and resolves when the cause is gone`, () => {
    const story = new Story()
    const seconds = lasts[name] ?? forSeconds + 70
    const step = seconds > 370 ? 10 : 1
    story.play(70, calm)
    if (usual[name] !== undefined) {
      story.play(25 * 3_600, usual[name], 60)
    }
    assert.deepEqual(story.firing(), [])
    story.play(seconds, scenes[name], step)
    const fired = story.alerts.find(({ rule, state }) => rule === name && state === 'firing')
    assert.ok(fired, `only ${story.firing()} fire`)
    assert.ok(fired.firedAt! - fired.startsAt >= forSeconds * 1000)
    assert.doesNotMatch(fired.annotations.summary, /undefined|NaN|null/)
    assert.equal(fired.annotations.advice, advice)
    story.play(Math.max(calmSeconds + keepSeconds, seconds / 4, lingers[name] ?? 0), calm, 10)
    assert.deepEqual(story.firing(), [])
  })
}
