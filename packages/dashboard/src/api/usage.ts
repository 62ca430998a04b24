/** A finding about a topic that deserves attention, but no alert. */
export type Remark = { topic: string } & (
  | {
      /** One partition has at least three times as many records as the others have on average. */
      kind: 'skewed'
      partition: number
      partitions: number
      /** From 0 to 1. */
      share: number
    }
  | {
      /**
       * No group has committed offsets for the topic, and the topic is empty or has had no new record for
       * seven days.
       */
      kind: 'unused'
      records: number
    }
)

export interface Remarks {
  counts: Record<Remark['kind'], number>
  /** Up to 200 of each kind. */
  remarks: Remark[]
}

export interface HotKey {
  /** Shortened text, or hexadecimal bytes after `0x`. null for records without a key. */
  key: string | null
  records: number
  /** The partition that has the most records with this key. */
  partition: number
}

/** The most frequent keys in a sample of a topic's newest records. */
export interface HotKeys {
  sampled: number
  distinct: number
  keys: HotKey[]
  /** Whether keys are replaced by `***`, because the topic has masks for this user. */
  isMasked: boolean
  /** Partitions with records that are not in the sample. */
  skippedPartitions: number
}
