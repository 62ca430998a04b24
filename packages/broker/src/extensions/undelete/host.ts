import type { BackgroundTasks } from '../../background-tasks.ts'
import type { ReplicaManager } from '../../replication/replica-manager.ts'
import type { ReplicationHost } from '../../replication/replication-host.ts'

/** The parts of its broker that the code in this directory uses. */
export interface UndeleteHost
  extends Pick<
    ReplicationHost,
    'id' | 'epoch' | 'settings' | 'zookeeper' | 'metadata' | 'channels' | 'clock' | 'log'
  > {
  readonly replicas: ReplicaManager
  readonly controller: { readonly isActive: boolean }
  readonly tasks: BackgroundTasks
}

/** How long this broker keeps deleted topics; 0 if it does not keep them. */
export function retentionMsOf({ settings }: UndeleteHost): number {
  return settings.values['vivarium.deleted.topic.retention.ms']
}
