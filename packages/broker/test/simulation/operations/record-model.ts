/**
 * Models the records of a topic, and judges what a `read_committed` consumer has read from a partition.
 *
 * The model knows only what producers have sent and what the brokers have answered. Every record has a
 * unique serial number and is sent once. If a response is lost, the record may or may not be in the log. As
 * soon as any reader sees such a record, the record and its whole transaction count as committed.
 *
 * A read must satisfy these rules:
 * - Every record was written to this partition, has its acknowledged offset, and was not aborted.
 * - Every record that was committed before the read is present, unless retention or compaction may remove it.
 * - The last record of a key is not older than a committed update or tombstone of that key.
 */

/** The fate of a transaction, or of a batch outside any transaction. All its writes share this object. */
export interface Commit {
  state: 'open' | 'requested' | 'committed' | 'aborted'
  /** The time at which the commit became known; infinite until then. */
  committedMs: number
}

export interface Write {
  readonly serial: number
  readonly partition: number
  readonly key: string
  /** Null for a tombstone. */
  readonly value: string | null
  readonly isTransactional: boolean
  readonly commit: Commit
  /** Null until a broker has acknowledged the record, or a reader has seen it. */
  offset: number | null
}

export interface ReadRecord {
  serial: number
  offset: number
  key: string
  value: string | null
}

/** The result of reading one partition from its log start offset. */
export interface PartitionRead {
  partition: number
  startedMs: number
  endedMs: number
  startOffset: number
  /** The last stable offset. Infinite if the read must contain every committed record. */
  endOffset: number
  records: readonly ReadRecord[]
}

/** The kinds of cleanup that the operator has allowed for a topic at any time. */
export interface Cleanup {
  mayCompact: boolean
  mayExpire: boolean
}

export class RecordModel {
  readonly cleanup: Cleanup
  /** All writes, by serial number. */
  readonly writes = new Map<number, Write>()

  constructor(cleanup: Cleanup) {
    this.cleanup = cleanup
  }

  /** Returns the writes that are known to have been committed before a time. */
  committedBefore(timeMs: number): Write[] {
    return [...this.writes.values()].filter(
      ({ commit, offset }) => offset !== null && commit.committedMs < timeMs,
    )
  }

  /** Reports the records that must not be in a read, and learns the fate of all other records in it. */
  observe({ partition, records, endedMs }: PartitionRead): string[] {
    const problems: string[] = []
    for (const { serial, offset, key, value } of records) {
      const write = this.writes.get(serial)
      const subject = `record ${serial} at offset ${offset}`
      if (write?.partition !== partition) problems.push(`${subject} does not belong to this partition`)
      else if (write.key !== key || write.value !== value) problems.push(`${subject} has changed`)
      else if ((write.offset ?? offset) !== offset)
        problems.push(`${subject} had offset ${write.offset} before`)
      else if (write.commit.state === 'open' || write.commit.state === 'aborted')
        problems.push(`${subject} is visible, although its transaction is ${write.commit.state}`)
      else {
        write.offset = offset
        markCommitted(write.commit, endedMs)
      }
    }
    return problems
  }

  /** Reports the committed records that a read lacks without a reason. */
  lostRecords(read: PartitionRead): string[] {
    const present = new Set(read.records.map(({ serial }) => serial))
    return this.#expectedIn(read)
      .filter(write => !present.has(write.serial) && !this.#mayBeRemoved(write, read.startOffset))
      .map(({ serial, offset }) => `the committed record ${serial} at offset ${offset} is lost`)
  }

  /** Reports the keys for which a read ends with a value that was deleted or overwritten. */
  resurrectedKeys(read: PartitionRead): string[] {
    const latest = new Map(read.records.map(record => [record.key, record]))
    return this.#expectedIn(read).flatMap(({ key, value, offset }) => {
      const found = latest.get(key)
      if (found === undefined || found.value === null || found.offset >= offset!) return []
      const change = value === null ? 'deleted' : 'overwritten'
      return `${key} has its value of offset ${found.offset}, although it was ${change} at offset ${offset}`
    })
  }

  /**
   * Returns the model of a backup that has just finished. A write that was committed before the backup
   * started must be in the backup, whatever end offsets the backup has chosen. For later writes the end
   * offsets decide, except that a transaction may still have been open at the cut.
   *
   * @param commits Maps each commit to its fate in the backup. All topics of a backup share this map.
   */
  atCut(startedMs: number, endOffsets: readonly number[], commits: Map<Commit, Commit>): RecordModel {
    const saved = new RecordModel({ ...this.cleanup })
    for (const write of this.writes.values()) {
      const commit = commits.get(write.commit) ?? fateInBackup(write.commit, startedMs)
      commits.set(write.commit, commit)
      if (write.offset !== null && commit.state === 'requested') {
        if (write.offset >= (endOffsets[write.partition] ?? 0)) commit.state = 'aborted'
        else if (!write.isTransactional) markCommitted(commit, startedMs)
      }
      saved.writes.set(write.serial, { ...write, commit })
    }
    return saved
  }

  /** Returns the model of a topic that begins with the same records. */
  copy(): RecordModel {
    const copy = new RecordModel(this.cleanup)
    for (const [serial, write] of this.writes) copy.writes.set(serial, write)
    return copy
  }

  #expectedIn({ partition, startedMs, endOffset }: PartitionRead): Write[] {
    return this.committedBefore(startedMs).filter(
      write => write.partition === partition && write.offset! < endOffset,
    )
  }

  #mayBeRemoved(write: Write, startOffset: number): boolean {
    if (this.cleanup.mayExpire && write.offset! < startOffset) return true
    if (!this.cleanup.mayCompact) return false
    const maySupersede = ({ key, offset, commit }: Write) =>
      key === write.key &&
      (offset === null || offset > write.offset!) &&
      (commit.state === 'committed' || commit.state === 'requested')
    return write.value === null || this.writes.values().some(maySupersede)
  }
}

export function newCommit(state: Exclude<Commit['state'], 'committed'>): Commit {
  return { state, committedMs: Number.POSITIVE_INFINITY }
}

export function markCommitted(commit: Commit, nowMs: number): void {
  commit.state = 'committed'
  commit.committedMs = Math.min(commit.committedMs, nowMs)
}

function fateInBackup(commit: Commit, startedMs: number): Commit {
  if (commit.committedMs < startedMs) return { ...commit }
  return newCommit(commit.state === 'open' || commit.state === 'aborted' ? 'aborted' : 'requested')
}
