import { errorCode } from '@vivarium/kafka-protocol'
import { mirrorOffsets } from '@vivarium/kafka-protocol/internal'
import type { Broker } from '../../broker.ts'
import type { OffsetToCommit } from '../../groups/coordinator.ts'
import { handler } from '../../requests/handler.ts'
import { forOwnTools } from '../own-tool-requests.ts'
import { fenced } from './mirrored-logs.ts'

export { permission } from '../own-tool-requests.ts'

type Offsets = readonly OffsetToCommit[]

/** Copies a group's offsets from the source. The checks and the write happen without a pause between them. */
export default forOwnTools(
  handler(mirrorOffsets, [0, 0], async (request, _context, broker) => {
    const { mirror, metadata } = broker
    await mirror.read()
    if (mirror.isFenced(request.mirrorEpoch)) return fenced
    const offsets = request.offsets.map(offset => ({
      ...offset,
      topic: metadata.topicName(offset.topicId) ?? '',
      leaderEpoch: -1,
    }))
    if (offsets.length === 0 || offsets.some(({ offset }) => offset < 0))
      return { errorCode: errorCode.INVALID_REQUEST }
    if (offsets.some(({ topic, partition }) => metadata.partition(topic, partition) === null))
      return { errorCode: errorCode.UNKNOWN_TOPIC_ID }
    const store = request.isShareGroup ? setStartOffsets : commit
    return { errorCode: await store(broker, request.groupId, offsets) }
  }),
)

async function commit({ groups }: Broker, groupId: string, offsets: Offsets): Promise<number> {
  const group = groups.getOrCreateGroup(groupId)
  if (typeof group === 'number') return group
  if (group.type === 'share') return errorCode.INCONSISTENT_GROUP_PROTOCOL
  return group.state === 'Empty' ? groups.commit(groupId, offsets) : errorCode.NON_EMPTY_GROUP
}

async function setStartOffsets({ groups }: Broker, groupId: string, offsets: Offsets): Promise<number> {
  const group = groups.kinds.share(groupId, true)
  if (typeof group === 'number') return group
  if (group.state !== 'Empty') return errorCode.NON_EMPTY_GROUP
  const topics = Array.from(
    Map.groupBy(offsets, ({ topicId }) => topicId),
    ([topicId, list]) => {
      const starts = new Map(list.map(({ partition, offset }) => [partition, offset]))
      return [topicId, { name: list[0]!.topic, partitions: new Set(starts.keys()), offsets: starts }] as const
    },
  )
  return group.move(new Map(topics))
}
