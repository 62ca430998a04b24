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
  /** Notified when a partition's state or the membership changes, when work ends or hangs, and when the consumer closes. */
  readonly changes: Condition
  /** Set by the option, or by the first exactly-once loop. */
  isReadCommitted: boolean
  /** Whether partitions that are assigned later start paused. */
  isAllPaused: boolean
  isClosing: boolean
  /** Null while the group rebalances. */
  membership(): Membership | null
  /** Reports an error of background work to the program, which gets it instead of its next records. */
  fail(error: Error): void
}
