import { boolean, double, int, live, long, longest, password, string, withoutEffect } from './declare.ts'

/** Names that Apache's settings give to the two kinds of stores. */
export const storeClasses = {
  s3: 'io.aiven.kafka.tieredstorage.storage.s3.S3Storage',
  directory: 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
} as const

const managerClass = 'io.aiven.kafka.tieredstorage.RemoteStorageManager'
const metadataClass = 'org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager'

/**
 * Settings of tiered storage (KIP-405). Those that begin with `rsm.config.` have the names of Aiven's plugin for Apache's brokers, so
 * that both kinds of brokers can share a `server.properties`, and a bucket.
 */
// biome-ignore format: one line for each key
export const remoteStorageKeys = {
  'remote.log.storage.system.enable': boolean(false, 'Whether topics may keep old segments in remote storage (tiered storage). They need remote.storage.enable=true.'),
  'rsm.config.storage.backend.class': string(null, 'Kind of remote storage: S3Storage or FileSystemStorage, with the names that Aiven’s plugin has for them.', { oneOf: Object.values(storeClasses) }),
  'rsm.config.storage.s3.bucket.name': string(null, 'Bucket of S3, or of a compatible service.'),
  'rsm.config.storage.s3.region': string(null, 'Region of the bucket; default: where AWS tools look for it.'),
  'rsm.config.storage.s3.endpoint.url': string(null, 'Address of a service other than AWS, such as https://s3.example.org:9000.'),
  'rsm.config.storage.s3.path.style.access.enabled': boolean(false, 'Whether the bucket’s name stands in the path, not in the host name. Many services other than AWS need it.'),
  'rsm.config.storage.s3.storage.class': string(null, 'Storage class of new objects, such as STANDARD_IA; default: that of the bucket.'),
  'rsm.config.storage.aws.access.key.id': string(null, 'Access key; default: where AWS tools look for it.'),
  'rsm.config.storage.aws.secret.access.key': password(null, 'Secret of the access key.'),
  'rsm.config.storage.root': string(null, 'Folder for FileSystemStorage. It must exist, and all brokers must reach it, for example over NFS.'),
  'rsm.config.key.prefix': string('', 'Beginning of all object names, such as kafka/.'),
  'rsm.config.encryption.enabled': boolean(false, 'Whether Aiven’s plugin encrypts segments. Not supported: with true, a broker with tiered storage does not start.'),
  'rsm.config.chunk.size': int(4194304, 'Maximum bytes of a segment that one request reads.', { min: 65536, max: 1073741823 }),
  'rsm.config.fetch.chunk.cache.size': long(134217728, 'Memory for what was read from remote storage, and read ahead. The partitions that are being read share it; with many, requests get smaller.', { min: 0 }),
  'rlmm.config.remote.log.metadata.topic.num.partitions': int(50, 'Partitions of __remote_log_metadata when it is created.', { min: 1 }),
  'rlmm.config.remote.log.metadata.topic.replication.factor': int(3, 'Replicas of __remote_log_metadata when it is created.', { min: 1 }),
  'log.local.retention.ms': long(-2, 'How long segments stay on the disk that are in remote storage as well; -2: as long as log.retention.ms.', { min: -2, ...live }),
  'log.local.retention.bytes': long(-2, 'Size of a partition on the disk above which segments are kept only in remote storage; -2: that of log.retention.bytes.', { min: -2, ...live }),
  'remote.log.manager.task.interval.ms': long(30000, 'How often to check for segments to copy to remote storage, or to delete there.', { min: 1 }),
  'remote.log.manager.thread.pool.size': int(10, 'How many partitions are copied at the same time, if remote.log.manager.copier.thread.pool.size is -1.', { min: 1 }),
  'remote.log.manager.copier.thread.pool.size': int(-1, 'How many partitions are copied at the same time.', { min: -1 }),
  'remote.log.manager.copy.max.bytes.per.second': long(longest, 'Maximum bytes per second that this broker copies to remote storage.', { min: 1, ...live }),
  'remote.log.reader.threads': int(10, 'Maximum requests for records that this broker sends to remote storage at the same time.', { min: 1 }),
  'remote.log.manager.fetch.max.bytes.per.second': long(longest, 'Maximum bytes per second that this broker reads from remote storage.', { min: 1, ...live }),
  'remote.fetch.max.wait.ms': int(500, 'How long a Fetch request may wait for remote storage. After that, the consumer asks again.', { min: 1, ...live }),
  ...withoutEffect('built in; the class name is ignored', {
    'remote.log.storage.manager.class.name': string(null, 'Java class that stores segments remotely.', { oneOf: [managerClass] }),
    'remote.log.metadata.manager.class.name': string(metadataClass, 'Java class that stores the list of remote segments.', { oneOf: [metadataClass] }),
    'remote.log.storage.manager.impl.prefix': string('rsm.config.', 'Prefix of settings for remote.log.storage.manager.class.name.', { oneOf: ['rsm.config.'] }),
    'remote.log.metadata.manager.impl.prefix': string('rlmm.config.', 'Prefix of settings for remote.log.metadata.manager.class.name.', { oneOf: ['rlmm.config.'] }),
  }),
  ...withoutEffect('this broker cannot compress remote segments', {
    'rsm.config.compression.enabled': boolean(false, 'Whether Aiven’s plugin compresses segments. Brokers that share a bucket need false.'),
  }),
  ...withoutEffect('this broker loads no Java classes', {
    'remote.log.storage.manager.class.path': string(null, 'Java class path of remote.log.storage.manager.class.name.'),
    'remote.log.metadata.manager.class.path': string(null, 'Java class path of remote.log.metadata.manager.class.name.'),
    'remote.log.metadata.custom.metadata.max.bytes': int(128, 'Maximum bytes that the storage class can note for each segment.', { min: 0 }),
  }),
  ...withoutEffect('this broker reaches the other ones through inter.broker.listener.name', {
    'remote.log.metadata.manager.listener.name': string(null, 'Listener through which the list of remote segments is read and written.'),
  }),
  ...withoutEffect('this broker has no such threads, queues or buffers', {
    'remote.log.reader.max.pending.tasks': int(100, 'Maximum reads that wait for remote storage.', { min: 1 }),
    'remote.log.index.file.cache.total.size.bytes': long(1073741824, 'Disk space for copies of remote indexes.', { min: 1, ...live }),
    'remote.log.manager.expiration.thread.pool.size': int(-1, 'Threads that delete old segments from remote storage.'),
    'remote.log.manager.copy.quota.window.num': int(11, 'Samples from which the rate of copies to remote storage is computed.', { min: 1 }),
    'remote.log.manager.copy.quota.window.size.seconds': int(1, 'Time that one sample covers.', { min: 1 }),
    'remote.log.manager.fetch.quota.window.num': int(11, 'Samples from which the rate of reads from remote storage is computed.', { min: 1 }),
    'remote.log.manager.fetch.quota.window.size.seconds': int(1, 'Time that one sample covers.', { min: 1 }),
    'remote.log.manager.task.retry.backoff.max.ms': long(30000, 'Maximum backoff after remote storage failed.', { min: 1 }),
    'remote.log.manager.task.retry.backoff.ms': long(500, 'Initial backoff after remote storage failed. It grows with each failure.', { min: 1 }),
    'remote.log.manager.task.retry.jitter': double(0.2, 'Random part of the backoff; 0.2 is up to 20%.', { min: 0, max: 0.5 }),
  }),
} as const
