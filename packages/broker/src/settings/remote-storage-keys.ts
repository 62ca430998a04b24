import {
  boolean,
  double,
  int,
  live,
  long,
  longest,
  moot,
  password,
  string,
  withoutEffect,
} from './declare.ts'

/** Java class names of the two storage backends. */
export const storeClasses = {
  s3: 'io.aiven.kafka.tieredstorage.storage.s3.S3Storage',
  directory: 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
} as const

const managerClass = 'io.aiven.kafka.tieredstorage.RemoteStorageManager'
const metadataClass = 'org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager'

/**
 * The settings of tiered storage (KIP-405). The `rsm.config.` settings have the same names as in Aiven's
 * plugin for Apache's brokers, so that both kinds of brokers can share a `server.properties` and a bucket.
 */
// biome-ignore format: one line for each key
export const remoteStorageKeys = {
  'remote.log.storage.system.enable': boolean(false, 'Whether to enable tiered storage, which lets topics with remote.storage.enable=true keep old segments in remote storage.'),
  'rsm.config.storage.backend.class': string(null, 'Remote storage backend: S3Storage or FileSystemStorage, by their class names in Aiven’s plugin.', { oneOf: Object.values(storeClasses) }),
  'rsm.config.storage.s3.bucket.name': string(null, 'Bucket in S3 or an S3-compatible service.'),
  'rsm.config.storage.s3.region': string(null, 'Region of the S3 bucket; default: from the standard AWS configuration.'),
  'rsm.config.storage.s3.endpoint.url': string(null, 'Endpoint URL of an S3-compatible service, such as https://s3.example.org:9000.'),
  'rsm.config.storage.s3.path.style.access.enabled': boolean(false, 'Whether to use path-style access, with the bucket name in the path rather than the host name. Many S3-compatible services require it.'),
  'rsm.config.storage.s3.storage.class': string(null, 'S3 storage class of new objects, such as STANDARD_IA; default: the bucket’s.'),
  'rsm.config.storage.aws.access.key.id': string(null, 'S3 access key id; default: from the standard AWS credential chain.'),
  'rsm.config.storage.aws.secret.access.key': password(null, 'S3 secret access key.'),
  'rsm.config.storage.root': string(null, 'Root directory of FileSystemStorage. It must exist and be shared by all brokers, for example over NFS.'),
  'rsm.config.key.prefix': string('', 'Prefix of all object keys in remote storage, such as kafka/.'),
  'rsm.config.encryption.enabled': boolean(false, 'Whether Aiven’s plugin encrypts segments. Not supported: with true, a broker with tiered storage does not start.'),
  'rsm.config.chunk.size': int(4194304, 'Maximum bytes of a remote segment that one request reads.', { min: 65536, max: 1073741823 }),
  'rsm.config.fetch.chunk.cache.size': long(134217728, 'Memory for caching and prefetching remote reads. The partitions that are being read share it; with many, requests get smaller.', { min: 0 }),
  'rlmm.config.remote.log.metadata.topic.num.partitions': int(50, 'Number of partitions of __remote_log_metadata when it is created.', { min: 1 }),
  'rlmm.config.remote.log.metadata.topic.replication.factor': int(3, 'Replication factor of __remote_log_metadata. If it is not set, the topic grows with the cluster, to three replicas.', { min: 1 }),
  'log.local.retention.ms': long(-2, 'Local retention time: how long segments stay on local disk once they are in remote storage; -2: log.retention.ms.', { min: -2, ...live }),
  'log.local.retention.bytes': long(-2, 'Local retention size: the size of a partition on local disk above which segments are kept only in remote storage; -2: log.retention.bytes.', { min: -2, ...live }),
  'remote.log.manager.task.interval.ms': long(30000, 'How often to check for segments to copy to remote storage or delete from it.', { min: 1 }),
  'remote.log.manager.thread.pool.size': int(10, 'How many partitions are copied to remote storage concurrently, if remote.log.manager.copier.thread.pool.size is -1.', { min: 1 }),
  'remote.log.manager.copier.thread.pool.size': int(-1, 'How many partitions are copied to remote storage concurrently.', { min: -1 }),
  'remote.log.manager.copy.max.bytes.per.second': long(longest, 'Maximum bytes per second that this broker copies to remote storage.', { min: 1, ...live }),
  'remote.log.reader.threads': int(10, 'Maximum number of concurrent reads from remote storage.', { min: 1 }),
  'remote.log.manager.fetch.max.bytes.per.second': long(longest, 'Maximum bytes per second that this broker reads from remote storage.', { min: 1, ...live }),
  'remote.fetch.max.wait.ms': int(500, 'How long a Fetch request may wait for remote storage. After that, the consumer retries.', { min: 1, ...live }),
  ...moot('built in; the class name is ignored', {
    'remote.log.storage.manager.class.name': string(null, 'Java class of the RemoteStorageManager.', { oneOf: [managerClass] }),
    'remote.log.metadata.manager.class.name': string(metadataClass, 'Java class of the RemoteLogMetadataManager.', { oneOf: [metadataClass] }),
    'remote.log.storage.manager.impl.prefix': string('rsm.config.', 'Prefix of settings for remote.log.storage.manager.class.name.', { oneOf: ['rsm.config.'] }),
    'remote.log.metadata.manager.impl.prefix': string('rlmm.config.', 'Prefix of settings for remote.log.metadata.manager.class.name.', { oneOf: ['rlmm.config.'] }),
  }),
  ...withoutEffect('this broker cannot compress remote segments', {
    'rsm.config.compression.enabled': boolean(false, 'Whether Aiven’s plugin compresses segments. Brokers that share a bucket need false.'),
  }),
  ...withoutEffect('this broker loads no Java classes', {
    'remote.log.storage.manager.class.path': string(null, 'Java class path of remote.log.storage.manager.class.name.'),
    'remote.log.metadata.manager.class.path': string(null, 'Java class path of remote.log.metadata.manager.class.name.'),
    'remote.log.metadata.custom.metadata.max.bytes': int(128, 'Maximum size of the custom metadata that the RemoteStorageManager can attach to a segment.', { min: 0 }),
  }),
  ...withoutEffect('this broker reaches the others through inter.broker.listener.name', {
    'remote.log.metadata.manager.listener.name': string(null, 'Listener through which remote log metadata is read and written.'),
  }),
  ...moot('this broker has no such threads, queues or buffers', {
    'remote.log.reader.max.pending.tasks': int(100, 'Maximum number of queued reads from remote storage.', { min: 1 }),
    'remote.log.index.file.cache.total.size.bytes': long(1073741824, 'Disk space for the cache of remote indexes.', { min: 1, ...live }),
    'remote.log.manager.expiration.thread.pool.size': int(-1, 'Number of threads that delete old segments from remote storage.'),
    'remote.log.manager.copy.quota.window.num': int(11, 'Number of samples from which the rate of copies to remote storage is computed.', { min: 1 }),
    'remote.log.manager.copy.quota.window.size.seconds': int(1, 'Length of each sample for the quota on copies to remote storage.', { min: 1 }),
    'remote.log.manager.fetch.quota.window.num': int(11, 'Number of samples from which the rate of reads from remote storage is computed.', { min: 1 }),
    'remote.log.manager.fetch.quota.window.size.seconds': int(1, 'Length of each sample for the quota on reads from remote storage.', { min: 1 }),
    'remote.log.manager.task.retry.backoff.max.ms': long(30000, 'Maximum backoff after remote storage failed.', { min: 1 }),
    'remote.log.manager.task.retry.backoff.ms': long(500, 'Initial backoff after remote storage failed. It grows with each failure.', { min: 1 }),
    'remote.log.manager.task.retry.jitter': double(0.2, 'Jitter of the backoff after remote storage failed; 0.2 is up to 20%.', { min: 0, max: 0.5 }),
  }),
} as const
