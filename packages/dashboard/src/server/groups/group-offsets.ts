import { Admin, type Cluster, KafkaError, ServerError } from '@vivarium/kafka-client'
import { type GroupPosition, groupProgress, topicsReadBy } from '@vivarium/kafka-client/internal'
import { errorCode, listGroups, offsetFetch } from '@vivarium/kafka-protocol'
import { isReplayGroup } from '@vivarium/monitor/internal'

/** The number of concurrent requests when groups are fetched individually. */
const concurrency = 16
const groupsPerRequest = 500
/** The versions of OffsetFetch that take several groups, and name topics. */
const batchVersions = [8, 9] as const

export interface GroupOffsets {
  id: string
  committed: readonly GroupPosition[]
  /** The topics in which it has committed offsets. If it has none, the topics that its members are assigned. */
  topics: readonly string[]
}

export interface AllOffsets {
  groups: GroupOffsets[]
  /** The errors of coordinators whose groups are wholly or partly missing from the result. */
  problems: string[]
}

/** The committed offsets of every group whose coordinator answers. */
export async function offsetsOfGroups(cluster: Cluster): Promise<GroupOffsets[]> {
  return (await readAllOffsets(cluster)).groups
}

export async function readAllOffsets(cluster: Cluster): Promise<AllOffsets> {
  await cluster.refresh([])
  const all: AllOffsets = { groups: [], problems: [] }
  await Promise.all(
    [...cluster.brokers.keys()].map(async broker => {
      try {
        await readCoordinator(cluster, broker, all.groups)
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        all.problems.push(`Groups of broker-${broker} may be missing: ${error.message}`)
      }
    }),
  )
  // While a coordinator changes, two brokers can list a group.
  return { ...all, groups: [...new Map(all.groups.map(group => [group.id, group])).values()] }
}

async function readCoordinator(cluster: Cluster, broker: number, found: GroupOffsets[]): Promise<void> {
  const { errorCode: code, groups: listed } = await cluster.broker(broker, listGroups, {})
  const groups = listed.filter(({ groupId }) => !isReplayGroup(groupId))
  const [, newest = 0] = (await cluster.connection(broker)).versions.get(offsetFetch.key) ?? []
  const batched = groups.filter(
    ({ groupType }) => newest >= batchVersions[0] && groupType.toLowerCase() !== 'share',
  )
  const left = new Map(groups.map(({ groupId, groupState }) => [groupId, groupState]))
  for (let at = 0; at < batched.length; at += groupsPerRequest) {
    const ids = batched.slice(at, at + groupsPerRequest).map(({ groupId }) => groupId)
    for (const { id, committed } of await fetchBatch(cluster, broker, ids)) {
      if (committed.length === 0 && left.get(id) !== 'Empty') continue
      found.push({ id, committed, topics: topicsReadBy({ committed }) })
      left.delete(id)
    }
  }
  const waiting = left.keys()
  const work = async () => {
    for (const id of waiting) found.push(await readGroup(cluster, id))
  }
  await Promise.all(Array.from({ length: concurrency }, work))
  // Check the ListGroups error only now, after the listed groups were added to `found`. If some groups have
  // no coordinator, a Vivarium broker returns an error code but still lists its own groups.
  if (code !== errorCode.NONE) throw new ServerError(code, 'listing groups')
}

/** Only its members tell what a group without commits reads. */
async function readGroup(cluster: Cluster, id: string): Promise<GroupOffsets> {
  const committed = await groupProgress(cluster, id).catch(unlessDeleted)
  const [group] =
    committed.length > 0 ? [] : await new Admin(cluster).describeConsumerGroups([id]).catch(unlessDeleted)
  return { id, committed, topics: topicsReadBy({ ...group, committed }) }
}

/** Leaves out groups with an error. */
async function fetchBatch(
  cluster: Cluster,
  broker: number,
  ids: readonly string[],
): Promise<Omit<GroupOffsets, 'topics'>[]> {
  const request = { groups: ids.map(groupId => ({ groupId, topics: null })) }
  const { groups } = await cluster.broker(broker, offsetFetch, request, { versions: batchVersions })
  return groups
    .filter(group => group.errorCode === errorCode.NONE)
    .map(({ groupId, topics }) => ({
      id: groupId,
      committed: topics.flatMap(({ name: topic, partitions }) =>
        partitions
          .filter(({ committedOffset }) => committedOffset >= 0)
          .map(({ partitionIndex, committedOffset }) => ({
            topic,
            partition: partitionIndex,
            offset: committedOffset,
          })),
      ),
    }))
}

function unlessDeleted(error: unknown): never[] {
  if (error instanceof ServerError && error.code === errorCode.GROUP_ID_NOT_FOUND) return []
  throw error
}
