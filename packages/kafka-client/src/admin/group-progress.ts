import { errorCode } from '@vivarium/kafka-protocol'
import { describeShareJobs, partitionKey } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { committedOffsets } from '../cluster/group-offsets.ts'
import { KafkaError } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'
import { describeGroup } from './groups.ts'
import {
  countJobs,
  type GroupPosition,
  type JobRange,
  type QueueJobs,
  type QueueState,
} from './queue-state.ts'
import { shareGroupProgress } from './share-groups.ts'

/** A leader that takes longer is left out, so that it does not delay the other partitions. */
const leaderTimeoutMs = 5_000
const stateNames: Readonly<Record<number, JobRange['state']>> = { 0: 'available', 1: 'held', 3: 'archiving' }

/** Returns the position of a group of any type in each partition in which it has one. */
export async function groupProgress(cluster: Cluster, groupId: string): Promise<GroupPosition[]> {
  const { type } = await describeGroup(cluster, groupId)
  return type === 'share'
    ? queueProgress(cluster, groupId)
    : committedOffsets(cluster, groupId, null, { awaitsTransactions: false })
}

/** Returns the state of a share group in each partition that it has begun to read. */
export async function queueProgress(
  cluster: Cluster,
  groupId: string,
): Promise<(GroupPosition & { queue: QueueState })[]> {
  const all = await shareGroupProgress(cluster, groupId)
  // The progress may outlive its topic.
  const topics = await cluster.refresh([...new Set(all.map(({ topic }) => topic))])
  const existing = new Set(topics.map(({ name }) => name))
  const begun = all.filter(({ topic, offset }) => existing.has(topic) && offset >= 0)
  const byLeader = Map.groupBy(begun, ({ topic, partition }) => cluster.leaderOf(topic, partition))
  const answers = await Promise.all(
    Array.from(byLeader, ([leader, led]) =>
      leader === null ? [] : askLeader(cluster, leader, groupId, led),
    ),
  )
  const known = new Map(answers.flat())
  return begun.map(({ topic, partition, offset, lag }) => {
    const jobs = known.get(partitionKey({ topic, partition }))
    if (jobs === undefined) return { topic, partition, offset, queue: { unfinished: lag, jobs: null } }
    const unfinished = countJobs(jobs.ranges, jobs.logStart, jobs.end)
    return { topic, partition, offset: jobs.ranges[0]?.firstOffset ?? jobs.end, queue: { unfinished, jobs } }
  })
}

/** Returns the jobs by `partitionKey`. It leaves out the partitions about which the broker cannot tell. */
async function askLeader(
  cluster: Cluster,
  leader: number,
  groupId: string,
  led: readonly TopicPartition[],
): Promise<[string, QueueJobs][]> {
  try {
    if (!(await cluster.connection(leader)).versions.has(describeShareJobs.key)) return []
    const request = { groupId, partitions: led.map(({ topic, partition }) => ({ topic, partition })) }
    const answer = await cluster.broker(leader, describeShareJobs, request, { timeoutMs: leaderTimeoutMs })
    return answer.partitions
      .filter(part => part.errorCode === errorCode.NONE)
      .map(part => [
        partitionKey(part),
        {
          logStart: part.logStartOffset,
          end: part.endOffset,
          workedEnd: part.workedEndOffset,
          hasDeliveryLimit: answer.hasDeliveryLimit,
          ranges: part.unfinished.map(({ firstOffset, lastOffset, deliveryCount, deliveryState }) => ({
            firstOffset,
            lastOffset,
            deliveries: deliveryCount,
            state: stateNames[deliveryState]!,
          })),
        },
      ])
  } catch (error) {
    if (error instanceof KafkaError) return []
    throw error
  }
}
