import { z } from 'zod'
import type { TopicSetting } from './topics.ts'

/** A log directory of a broker. */
export interface BrokerDirectory {
  path: string
  /** Reason why the broker cannot use it; null if it can. */
  problem: string | null
  replicas: number
  bytes: number
}

export interface HeldPartition {
  topic: string
  partition: number
  isLeader: boolean
  isInSync: boolean
  /** null while the broker does not answer. */
  bytes: number | null
}

export interface BrokerDetails {
  id: number
  /** Whether it answers. Without an answer, directories and settings are empty. */
  isUp: boolean
  rack: string | null
  directories: BrokerDirectory[]
  /**
   * The number of partitions with a replica on this broker. `partitions` lists only the 200 largest of these
   * partitions.
   */
  held: number
  partitions: HeldPartition[]
  settings: BrokerConfig[]
}

/** `isOwn`: the value was set for this broker while it ran. */
export interface BrokerConfig extends TopicSetting {
  /**
   * The origin of the value: a dynamic configuration of this broker or of the whole cluster, the broker's
   * configuration file, or Kafka's default.
   */
  source: 'broker' | 'cluster' | 'file' | 'default'
  /** Changing it needs a restart. */
  isReadOnly: boolean
  /** Brokers do not reveal its value. */
  isSecret: boolean
}

export const brokerConfigChange = z.strictObject({
  name: z.string().min(1).max(500),
  /** null removes the value that was set at run time. */
  value: z.string().max(100_000).nullable(),
  /** Changes the default of all brokers instead. */
  isClusterWide: z.boolean().default(false),
  /** Whether the user accepts that the change deletes or compacts existing records. */
  isConfirmed: z.boolean().optional(),
})
export type BrokerConfigChange = z.output<typeof brokerConfigChange>
