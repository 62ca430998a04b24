import type { Compact, Inspect } from '@vivarium/log-storage'
import type { Clock, Disk, Log, Random } from '@vivarium/platform'
import type { BackgroundTasks } from '../background-tasks.ts'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import type { EntityConfigs } from '../metadata/entity-configs.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { ZooKeeperSession } from '../metadata/zookeeper-session.ts'
import type { BrokerMetrics } from '../metrics/broker-metrics.ts'
import type { EarlyRequests } from '../requests/early-requests.ts'
import type { BrokerSettings } from '../settings.ts'
import type { OrphanHost } from './orphan-logs.ts'
import type { Partition } from './partition.ts'

/** The parts of its broker that replication uses. */
export interface ReplicationHost {
  readonly tasks: BackgroundTasks
  readonly id: number
  readonly clusterId: string
  /** The broker epoch; changes with each registration. */
  readonly epoch: number
  readonly settings: BrokerSettings
  readonly configs: EntityConfigs
  readonly metadata: MetadataCache
  readonly features: {
    readonly replacesSilentBrokers: boolean
    readonly derivesMinIsr: boolean
    isOutdated(broker: number, epoch: number): boolean
    surveysReplicas(controllerId: number): Promise<boolean>
  }
  readonly earlyRequests: EarlyRequests
  readonly metrics: BrokerMetrics
  readonly zookeeper: ZooKeeperSession
  readonly keptTopics: OrphanHost['keptTopics'] & {
    isKept(topicId: string): Promise<boolean>
    readonly strayLogs: { replicaDeleted(topic: string, partition: number): Promise<void> }
    readonly transactions: {
      load(topicId: string): Promise<void>
      writeMissedMarkers(partition: Partition): void
    }
  }
  readonly channels: BrokerChannels
  readonly controlChannels: BrokerChannels
  readonly clock: Clock
  readonly disk: Disk
  readonly random: Random
  readonly log: Log
  readonly compact: Compact | undefined
  readonly inspect: Inspect | undefined
}
