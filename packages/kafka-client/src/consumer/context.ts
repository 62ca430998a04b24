import type { Cluster } from '../cluster/cluster.ts'
import type { TopicWatch } from '../cluster/topic-watch.ts'
import type { Condition } from '../common/condition.ts'
import type { Membership } from '../common/records.ts'
import type { TimeSlicer } from '../common/time-slicer.ts'
import type { ConsumerSettings } from './consumer-options.ts'
import type { GroupEvents } from './group-events.ts'
import type { PollWatchdog } from './poll-watchdog.ts'
import type { Positions } from './progress/positions.ts'

/** The state that the parts of one `GroupConsumer` share. */
export interface ConsumerContext {
  readonly cluster: Cluster
  readonly options: ConsumerSettings
  readonly events: GroupEvents
  readonly positions: Positions
  readonly topics: TopicWatch
  readonly watchdog: PollWatchdog
  readonly timeSlicer: TimeSlicer
  /**
   * Notified when a partition's state or the group membership changes, when a handler finishes or hangs, and
   * when the consumer closes.
   */
  readonly changes: Condition
  /**
   * Whether the consumer reads only committed records. Enabled by the consumer's options, or automatically
   * when exactly-once processing starts.
   */
  isReadCommitted: boolean
  /** Whether partitions that are assigned later start paused. */
  isAllPaused: boolean
  isClosing: boolean
  /** Returns the consumer's current group membership, or null while the group is rebalancing. */
  membership(): Membership | null
  /**
   * Reports an error from a background task. The error is thrown to the application when it next asks for
   * records.
   */
  fail(error: Error): void
}
