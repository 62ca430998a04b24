import type { Cluster } from '../cluster/cluster.ts'
import type { Refusals } from '../cluster/refusals.ts'
import type { TopicWatch } from '../cluster/topic-watch.ts'
import type { Callbacks } from '../common/callbacks.ts'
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
  readonly callbacks: Callbacks
  readonly refusals: Refusals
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
  /** Whether the consumer has stopped for good, so that it waits for no callback any more. */
  isStopped: boolean
  /** Returns the consumer's current group membership, or null while the group is rebalancing. */
  membership(): Membership | null
  /**
   * Reports an error from a background task. The error is thrown to the application when it next asks for
   * records. A refusal is thrown once, and the consumer goes on. After any other error, it leaves its group.
   */
  fail(error: Error): void
}
