// For Vivarium's own packages. Not part of the public API.

export {
  alterKeptTopic,
  describeKeptTopics,
  pauseCommits,
  reserveTopicName,
  restoreOffsets,
  restoreRecords,
  verifySegments,
} from './backup-extensions.ts'
export {
  checkReplicas,
  describeDisks,
  peerHeartbeat,
  readReplica,
  rebalance,
  resignReplicas,
  skipDamaged,
  traceProducers,
} from './broker-extensions.ts'
export { lz4, MissingCodecError } from './compression/codecs.ts'
export { reusedContext, type Transform } from './compression/reused-context.ts'
export { zstdFrameEnd } from './compression/zstd.ts'
export {
  commandToGoOnWithout,
  type DescribedMinIsr,
  derivedMinIsr,
  partitionMinIsr,
  safeReplication,
} from './default-replication.ts'
export { EncodedItems } from './encoded-items.ts'
export { describeFetchTimes } from './extensions.ts'
export { describeQuorum } from './messages/55-describe-quorum.ts'
export {
  alterMirror,
  claimMirrorLogs,
  describeMirror,
  mirrorOffsets,
  mirrorRecords,
} from './mirror-extensions.ts'
export { describeShareJobs, skipShareJob } from './queue-extensions.ts'
export { writeInt64 } from './record-batch/batch.ts'
export { headerAt, sealBatch } from './record-batch/header.ts'
export { retiredProducerIds } from './retired-producers.ts'
export { DeferredMetadata, deferLargeMetadata, encodeMetadataContents } from './sliced-metadata.ts'
export { byTopic, partitionKey, partitionName, type TopicPartition } from './topic-partition.ts'
export { commonUuidText } from './uuid.ts'
