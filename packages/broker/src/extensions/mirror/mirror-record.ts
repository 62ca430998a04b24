import { parseObject } from '../../metadata/zookeeper-layout.ts'

/** The znode with the mirror record. Its children are the mirror's notes, which brokers do not interpret. */
export const mirrorPath = '/admin/mirror'

/** The progress that the active mirror reports with each heartbeat. */
export interface MirrorProgress {
  readonly topics: number
  readonly partitions: number
  /** The bytes that the active mirror has copied since it took over. */
  readonly copiedBytes: number
  readonly lagRecords: number
  /** The partitions whose first copy is not complete yet. */
  readonly unfinishedPartitions: number
  /** All other partitions have every record that the source had at this time. */
  readonly caughtUpMs: number
  /** The report knows the partitions that the source had at this time. */
  readonly comparedMs?: number
  /** The age of `caughtUpMs` at the time of the report. */
  readonly lagMs: number
  /** The number of topics that are not copied until an operator acts. */
  readonly stoppedCount: number
  /** The first few of those topics. */
  readonly stopped: readonly { readonly topic: string; readonly reason: string }[]
  /** The first few values of --topic that select no topic. */
  readonly unmatched?: readonly string[]
  /** Describes the first few hanging transactions at the source. Earlier mirrors do not report them. */
  readonly hanging?: readonly string[]
  /** The tasks that have failed and are being retried, such as copying the offsets of groups. */
  readonly failing: readonly { readonly task: string; readonly reason: string }[]
}

export interface MirrorRecord<Settings = unknown> {
  /** The fencing token. It increases whenever a process takes the lease. */
  readonly epoch: number
  /** The process that holds the lease; null if the lease is free. */
  readonly holder: string | null
  /** Null if the cluster has no mirror. */
  readonly sourceClusterId: string | null
  readonly isPromoted: boolean
  readonly settings: Settings | null
  readonly progress: MirrorProgress | null
}

export const noMirror: MirrorRecord<never> = {
  epoch: 0,
  holder: null,
  sourceClusterId: null,
  isPromoted: false,
  settings: null,
  progress: null,
}

export function readMirrorRecord<Settings>(data: Buffer | null): MirrorRecord<Settings> {
  return data === null || data.length === 0 ? noMirror : { ...noMirror, ...parseObject(mirrorPath, data) }
}
