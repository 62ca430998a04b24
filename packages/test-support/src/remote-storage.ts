/**
 * Settings of a single broker that keeps old segments in a folder, and runs its tiering tasks at short
 * intervals.
 */
export function remoteStorageIn(folder: string): string[] {
  return [
    'remote.log.storage.system.enable=true',
    'rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
    `rsm.config.storage.root=${folder}`,
    'rlmm.config.remote.log.metadata.topic.replication.factor=1',
    'rlmm.config.remote.log.metadata.topic.num.partitions=1',
    'remote.log.manager.task.interval.ms=100',
    'log.retention.check.interval.ms=100',
    'log.initial.task.delay.ms=100',
  ]
}
