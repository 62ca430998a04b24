/** A partition as the planner sees it. */
export interface PartitionLoad {
  topic: string
  partition: number
  replicas: readonly number[]
  /** Needed only to remove replicas. */
  leader?: number
  isr?: readonly number[]
  bytes: number
  /** null if it was not measured. */
  bytesPerSecond: number | null
  /** The disk of each replica, by broker id. A broker that is not in `replicas` is already giving up its replica. */
  disks?: ReadonlyMap<number, DiskLoad>
}

/** A broker that may get replicas. */
export interface Target {
  id: number
  rack: string | null
  /** Missing or empty if the broker's space is unknown. The broker then has no limit. */
  disks?: readonly DiskLoad[]
}

/** A file system. Log directories and brokers that share a file system refer to the same object. */
export interface DiskLoad {
  /** The space that replicas use or could use. The files of other programs do not count. */
  readonly capacityBytes: number
  /** No plan makes the replicas on this disk exceed this size. */
  readonly limitBytes: number
  /** The size of the replicas on this disk once they have all caught up. */
  readonly usedBytes: number
}

/** The reassignment of one partition. */
export interface Move {
  topic: string
  partition: number
  from: number[]
  to: number[]
  /** The bytes that the new replicas copy together. */
  bytes: number
}
