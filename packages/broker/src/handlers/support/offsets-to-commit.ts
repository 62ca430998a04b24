import { errorCode, ZERO_UUID } from '@vivarium/kafka-protocol'
import type { Broker } from '../../broker.ts'
import { partitionKey } from '../../coordination/topic-partitions.ts'
import type { OffsetToCommit } from '../../groups/coordinator.ts'

interface CommittedTopic {
  readonly name: string
  readonly partitions: readonly {
    readonly partitionIndex: number
    readonly committedOffset: number
    readonly committedLeaderEpoch: number
    readonly committedMetadata: string | null
  }[]
}

/**
 * Stores the offsets in a request, and returns the response's topics. `check` returns an error code if the
 * sender may not commit, and is not called if none of the partitions exists. `store` gets the offsets that
 * can be stored, and returns the error code for all of them. `codeIfUnknown` returns the error code for an
 * offset in a partition that does not exist.
 */
export async function commitOffsets(
  broker: Broker,
  topics: readonly CommittedTopic[],
  check: () => number | Promise<number>,
  store: (offsets: readonly OffsetToCommit[]) => Promise<number>,
  codeIfUnknown: (topic: string, offset: number) => number = () => errorCode.UNKNOWN_TOPIC_OR_PARTITION,
) {
  const errors = new Map<string, number>()
  const offsets = topics.flatMap(({ name, partitions }) =>
    partitions.map(
      ({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }): OffsetToCommit => ({
        topic: name,
        topicId: broker.metadata.topic(name)?.topicId ?? ZERO_UUID,
        partition: partitionIndex,
        offset: committedOffset,
        leaderEpoch: committedLeaderEpoch,
        metadata: committedMetadata ?? '',
      }),
    ),
  )
  const refuse = (offset: OffsetToCommit, code: number) => errors.set(partitionKey(offset), code)
  const known = offsets.filter(({ topic, partition }) => broker.metadata.partition(topic, partition) !== null)
  const refused = known.length === 0 ? errorCode.NONE : await check()
  const maxMetadataBytes = broker.settings.values['offset.metadata.max.bytes']
  const accepted: OffsetToCommit[] = []
  for (const offset of known) {
    if (refused !== errorCode.NONE) refuse(offset, refused)
    else if (Buffer.byteLength(offset.metadata) > maxMetadataBytes)
      refuse(offset, errorCode.OFFSET_METADATA_TOO_LARGE)
    else accepted.push(offset)
  }
  const code = accepted.length === 0 ? errorCode.NONE : await store(accepted)
  // A topic that was deleted in the meantime counts as unknown.
  for (const offset of accepted) if (!broker.groups.isOutdated(offset)) refuse(offset, code)
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex, committedOffset }) => ({
      partitionIndex,
      errorCode:
        errors.get(partitionKey({ topic: name, partition: partitionIndex })) ??
        codeIfUnknown(name, committedOffset),
    })),
  }))
}
