import type { RecordModel } from './record-model.ts'

/** One attempt to delete, undelete or purge a topic. Attempts may overlap. */
export interface Attempt {
  readonly startedMs: number
  /** Infinite while the attempt runs, and if a request without a response may still take effect. */
  endedMs: number
  hasSucceeded: boolean
}

/** The offset that a consumer group has committed in partition 0. A lost response leaves a range. */
export interface GroupOffset {
  readonly groupId: string
  acknowledged: number
  requested: number
}

/** Models one topic id from its creation to its purge. Several topics may have the same name in turn. */
export class TopicModel {
  readonly name: string
  readonly topicId: string
  readonly records: RecordModel
  readonly group: GroupOffset
  readonly deletions: Attempt[] = []
  readonly undeletions: Attempt[] = []
  readonly purges: Attempt[] = []
  /** The keys that producers may still update or delete, with their partitions. */
  readonly liveKeys = new Map<string, number>()
  /** Producers leave a topic alone if a consumer has created it, or while it is being restored. */
  hasProducers = false
  isBeingRestored = false

  constructor(name: string, topicId: string, records: RecordModel, group?: GroupOffset) {
    this.name = name
    this.topicId = topicId
    this.records = records
    this.group = group ?? { groupId: `readers-${topicId}`, acknowledged: -1, requested: -1 }
  }

  /** Returns the model of a new topic into which this topic of a backup is being restored. */
  restoredAs(name: string, topicId: string): TopicModel {
    const restored = new TopicModel(name, topicId, this.records.copy(), { ...this.group })
    restored.isBeingRestored = true
    return restored
  }

  toString(): string {
    return `${this.name} (${this.topicId})`
  }

  /** An undelete may replace a topic of the same name, but only if that topic never had a record. */
  get hasRecords(): boolean {
    return this.records.writes.values().some(({ offset }) => offset !== null)
  }

  /** Whether no deletion can be in effect. */
  get mustExist(): boolean {
    return this.deletions.length === 0 || hasSucceededAfter(this.undeletions, this.deletions)
  }

  get mustNotExist(): boolean {
    return this.isPurged || hasSucceededAfter(this.deletions, this.undeletions)
  }

  get isPurged(): boolean {
    return this.purges.some(({ hasSucceeded }) => hasSucceeded)
  }
}

export function beginAttempt(attempts: Attempt[], startedMs: number): Attempt {
  const attempt = { startedMs, endedMs: Number.POSITIVE_INFINITY, hasSucceeded: false }
  attempts.push(attempt)
  return attempt
}

/** Whether a successful attempt has started after all opposing attempts had ended. */
function hasSucceededAfter(attempts: readonly Attempt[], opposing: readonly Attempt[]): boolean {
  return attempts.some(
    ({ hasSucceeded, startedMs }) => hasSucceeded && opposing.every(({ endedMs }) => endedMs <= startedMs),
  )
}
